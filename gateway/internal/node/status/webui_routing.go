package status

import (
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/server/page"
)

// routingCache computes the routing once for each configuration. The web UI needs it for every
// sample, and determining the topics of one sink can require a search through all other sinks.
type routingCache struct {
	inForce *inforce.Config
	latest  atomic.Pointer[routing]
}

// routing says which topics the sinks of one configuration receive, and where they write. It never changes.
type routing struct {
	file   *config.File
	sinks  map[string]page.Sink
	topics map[string][]string
	// servers builds every sink at its first call, and has those that name their server.
	servers func() map[string]server
}

type server struct{ hosts, database string }

func serversOf(file *config.File) map[string]server {
	servers := map[string]server{}
	for name, settings := range file.Sinks {
		sink, err := sinkbuild.New(name, settings, io.Discard, slog.New(slog.DiscardHandler))
		if err == nil && sink.Diagnostics.Server != nil {
			hosts, database := sink.Diagnostics.Server.HostsAndDatabase()
			servers[name] = server{strings.Join(hosts, ","), database}
		}
	}
	return servers
}

func (c *routingCache) current() *routing {
	file := c.inForce.File()
	if r := c.latest.Load(); r != nil && r.file == file {
		return r
	}
	r := &routing{file: file, sinks: map[string]page.Sink{}, topics: map[string][]string{}}
	r.servers = sync.OnceValue(func() map[string]server { return serversOf(file) })
	for name, sink := range file.Sinks {
		r.sinks[name] = page.Sink{Gets: file.SinkGets(name), Gather: time.Duration(sink.Gathering().Time)}
		r.topics[name] = destinations.ConfiguredTopics(&file.Config, name)
	}
	c.latest.Store(r)
	return r
}
