package resources

import (
	"testing"

	"forebay/gateway/internal/config"
	"forebay/sinks"
	"forebay/sinks/kafka"
)

// requestSettings are the settings of a sink that sends concurrent requests, as the HTTP sink does.
type requestSettings struct {
	sinks.Settings
	inFlight int
}

func (s requestSettings) RequestsAtOnce() int { return s.inFlight }

func TestPostsLeaveTheSinksTheirConnections(t *testing.T) {
	t.Parallel()
	const files, lanes = 4096, 8
	for name, c := range map[string]struct {
		sink  config.Sink
		conns int
	}{
		"concurrency": {config.Sink{Concurrency: 64}, 64},
		"speculation": {config.Sink{Concurrency: 64, Speculation: config.Speculation{Enabled: true}}, 128},
		"inFlight":    {config.Sink{Concurrency: 1, Tables: []config.Table{{Settings: requestSettings{inFlight: 64}}}}, 64},
		"brokers":     {config.Sink{Tables: []config.Table{{Settings: &kafka.Settings{Brokers: make([]string, 50)}}}}, 100},
	} {
		needed := FilesNeeded(&config.Config{
			Sinks:   map[string]config.Sink{"a": c.sink},
			Cluster: &config.Cluster{Lanes: lanes, Peers: map[string]string{"n1": ""}},
		})
		if left := files - PostConns(files, needed, 1) - HTTPConns(files); left < lanes*c.conns+leastFiles {
			t.Errorf("%s: clients leave %d files, and the sink opens %d", name, left, lanes*c.conns)
		}
	}
}
