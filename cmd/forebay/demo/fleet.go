package demo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/loopback"
)

// fleet is the gateway's processes: a single node or a cluster. All share the same destinations.
type fleet struct {
	dir   string
	nodes []*gateway
}

func (f *fleet) files() string    { return filepath.Join(f.dir, "files") }
func (f *fleet) database() string { return filepath.Join(f.dir, "popularity.db") }

// newFleet writes the configurations. They also serve as examples for users.
func newFleet(c Config, brokers []string) (*fleet, error) {
	f := &fleet{dir: c.Dir}
	var peers, taken []string
	for i := range max(c.Nodes, 1) {
		address, err := loopback.Free(taken...)
		if err != nil {
			return nil, err
		}
		taken = append(taken, address)
		g := &gateway{name: fmt.Sprintf("n%d", i+1), program: c.Program, dir: c.Dir, address: address, client: apiclient.New(address, "")}
		if g.listen, err = c.listenAddress(i, taken); err != nil {
			return nil, err
		}
		taken = append(taken, g.listen)
		if c.Nodes > 1 {
			g.dir = filepath.Join(c.Dir, g.name)
			if address, err = loopback.Free(taken...); err != nil {
				return nil, err
			}
			taken = append(taken, address)
			peers = append(peers, fmt.Sprintf("%s = %q", g.name, address))
		}
		f.nodes = append(f.nodes, g)
	}
	cluster := ""
	if len(peers) > 0 {
		cluster = fmt.Sprintf("\n[cluster]\npeers = { %s }\n", strings.Join(peers, ", "))
	}
	quoted := make([]string, len(brokers))
	for i, broker := range brokers {
		quoted[i] = fmt.Sprintf("%q", broker)
	}
	for _, g := range f.nodes {
		text := fmt.Sprintf(configuration, g.name, filepath.Join(g.dir, "data"), g.address, cluster, c.MaxRate, strings.Join(quoted, ", "), topic,
			g.listen, postedTopic, f.files(), len(peers) > 0, topic, f.database(), len(peers) > 0)
		if c.Replay {
			text += fmt.Sprintf(visitsSink, topic, f.visits(), len(peers) > 0)
		}
		if err := errors.Join(os.MkdirAll(g.dir, 0o755), os.WriteFile(g.config(), []byte(text), 0o644)); err != nil {
			return nil, err
		}
	}
	return f, nil
}

const configuration = `[node]
id      = %q
dataDir = %q
http    = %q
%s
[wal]
minFree = "64MiB"

[receiver]
maxRate = %d # records per second

[receiver.kafka]
brokers = [%s]
topics  = [%q]

# To send records over HTTP: curl --data-binary hello http://ADDRESS/topics/TOPIC
[receivers.web.http]
listen = %q
topics = [%q]
bodies = "declared" # parse each request body according to its Content-Type

[batch]
interval = "2s"

# Writes every record unchanged, with one file per batch. No file is written twice.
[sinks.files]
refused = "park" # park records that are not valid UTF-8; see forebay parked list

[sinks.files.file]
dir        = %q
encoding   = "utf8"
hideState = true # programs that read the whole directory see only batch files
shared     = %t

# Keeps a running popularity score for each page: 0.8 x clicks + 0.8 x minutes + like.
# Scores are stored as integer tenths, so that the sums do not depend on the order of the records.
[sinks.popularity]
topics = [%q]

[sinks.popularity.mapping]
columns = [
  { name = "page", value = 'split(value, "|")[0]' },
  { name = "score", value = '8 * int(split(value, "|")[1]) + 8 * int(split(value, "|")[2]) + 10 * int(split(value, "|")[3])' },
]

[sinks.popularity.sqlite]
path   = %q
table  = "popularity"
mode   = "accumulate"
key    = ["page"]
update = { score = "score + excluded.score" }
types  = { page = "TEXT", score = "INTEGER" }
shared = %t
`

// each calls do for every process, even after an error.
func (f *fleet) each(do func(*gateway) error) error {
	var errs []error
	for _, g := range f.nodes {
		errs = append(errs, do(g))
	}
	return errors.Join(errs...)
}

func (f *fleet) start() error { return f.each((*gateway).start) }
func (f *fleet) died() error  { return f.each((*gateway).died) }

func (f *fleet) kill() {
	_ = f.each(func(g *gateway) error { g.kill(); return nil })
}

// stop ends all processes gracefully and at the same time. Otherwise the last nodes of a cluster
// would have nobody to hand over to.
func (f *fleet) stop() error {
	_ = f.each(func(g *gateway) error { g.terminate(); return nil })
	return f.each((*gateway).stop)
}

// ready waits until every process is ready.
func (f *fleet) ready(ctx context.Context) error {
	for _, g := range f.nodes {
		if err := g.ready(ctx); err != nil {
			return err
		}
	}
	return f.awaitHealthy(ctx)
}

// ask asks the first process that answers.
func ask[T any](f *fleet, question func(*apiclient.Client) (T, error)) (answer T, err error) {
	for _, g := range f.nodes {
		if answer, err = question(g.client); err == nil {
			return answer, nil
		}
	}
	return answer, err
}

// status returns the status of all lanes. It fails if any lane has a problem.
func (f *fleet) status(ctx context.Context) (api.Status, error) {
	return ask(f, func(c *apiclient.Client) (api.Status, error) {
		s, err := c.Status(ctx)
		if err == nil && len(s.Lanes) == 0 {
			err = errors.New("the log is not open yet")
		}
		for _, l := range s.Lanes {
			if l.Problem != "" {
				err = errors.Join(err, fmt.Errorf("lane %d: %s", l.Lane, l.Problem))
			}
		}
		return s, err
	})
}

func (f *fleet) batches(ctx context.Context, lane uint32, before uint64, limit int) (api.BatchPage, error) {
	return ask(f, func(c *apiclient.Client) (api.BatchPage, error) { return c.Batches(ctx, lane, before, limit) })
}
