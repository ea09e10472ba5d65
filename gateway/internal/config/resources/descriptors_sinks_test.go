package resources

import (
	"testing"

	"forebay/gateway/internal/config"
	"forebay/sinks/kafka"
)

func TestPostsLeaveTheSinksTheirConnections(t *testing.T) {
	t.Parallel()
	const files, lanes = 4096, 8
	posting, err := config.Parse("forebay.toml", []byte(`node.dataDir = "data"
receiver.kafka = { brokers = ["127.0.0.1:9092"], topics = ["clicks"] }
sinks.a.http = { url = "http://127.0.0.1:1", inFlight = 64 }`))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		sink  config.Sink
		conns int
	}{
		"concurrency": {config.Sink{Concurrency: 64}, 64},
		"speculation": {config.Sink{Concurrency: 64, Speculation: config.Speculation{Enabled: true}}, 128},
		"inFlight":    {posting.Sinks["a"], 64},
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
