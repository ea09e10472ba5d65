package e2e_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/internal/test/await"
	"forebay/internal/test/testserver"

	"github.com/twmb/franz-go/pkg/kgo"
)

// store is a real server with the sinks that write into it.
type store struct {
	name string
	// sinks is their TOML. The name of each begins with the store's name.
	sinks string
	// kill ends the server by SIGKILL. boot starts it again, and waits until it serves.
	kill, boot func()
	// loseResponses lets writes reach the server without their responses, until boot. It may be nil.
	loseResponses func()
	// heavy is true if the server takes minutes to boot beside the load, on two cores.
	heavy bool
	// read returns what the server holds, as a consumer reads it.
	read func() ledger
	// deleteRow deletes a recent row, and returns the sink that wrote it. It may be nil.
	deleteRow func() (sink string)
}

// holds fails the test unless the store has exactly these records. want must be sorted.
func (st store) holds(t *testing.T, want ledger) {
	t.Helper()
	got := st.read()
	got.sort()
	if !maps.EqualFunc(want, got, slices.Equal) {
		t.Errorf("%s holds %d records, want %d:\n%s", st.name, got.count(), want.count(), lines(differences(want, got)))
	}
	t.Logf("%s holds %d of %d records", st.name, got.count(), want.count())
}

// Three nodes deliver from a real Kafka into PostgreSQL, MySQL, another Kafka and MinIO. Nodes and
// servers are killed under load. At the end each store holds every record once.
// `make soak-sinks` plays 30 kills of nodes, and 10 of each server.
func TestStoresThroughKills(t *testing.T) {
	sharedKafka(t)
	throughKills(t, 600, postgresStore(t), mysqlStore(t), kafkaStore(t), s3Store(t))
}

// The same for sinks that gather. Two cores cannot run the servers of both tests at once.
func TestTheLakeThroughKills(t *testing.T) {
	if !soak() {
		t.Skip("skipped: takes many minutes; run it with `make soak-sinks`")
	}
	sharedKafka(t)
	throughKills(t, 600, postgresStore(t).gathering(t, "postgres-counts"), s3RunsStore(t),
		hdfsStore(t, testserver.Hadoop(t)), icebergStore(t))
}

func throughKills(t *testing.T, rate int, stores ...store) {
	random := newRandom(t)
	c := newCluster(t, 181, clusterOptions{settings: func(s *settings) {
		s.batch = `interval = "500ms"`
		s.sinks += "\n[audit]\nenabled = true\nrecheck = \"30s\"\n" // more rechecks would starve the servers
		for _, st := range stores {
			s.sinks += "\n" + st.sinks
		}
	}})
	c.up()
	allowDifferences := c.forbidDifferences()
	c.awaitBalanced(time.Minute)
	c.loadOf(rate, pageView)
	c.sinksGoOn()

	nodeKills, serverKills := size(1, 30), size(1, 10)
	for round := range nodeKills {
		c.nodes[round%nodes].killSoon(random)
		if round%5 == 4 { // all at once
			for _, n := range c.nodes {
				n.kill9()
			}
		}
		c.up()
		c.sinksGoOn()
		if round%(nodeKills/serverKills) != 0 {
			continue
		}
		for _, st := range stores {
			c.awaitDelivery(st.name, random)
			st.kill()
			if st.heavy {
				c.stopLoad()
			}
			st.boot()
			if st.heavy {
				c.loadOf(rate, pageView)
			}
			c.sinksGoOn()
		}
	}

	c.stopLoad()
	c.delivered(2 * time.Minute)
	c.sinksGoOn()
	c.finish()
	t.Logf("%d kills of nodes, and %d of each server", nodeKills, serverKills)
	for _, st := range stores {
		st.holds(t, c.sorted())
	}
	allowDifferences()
	if i := slices.IndexFunc(stores, func(st store) bool { return st.deleteRow != nil }); i >= 0 {
		c.findsDeletedRow(stores[i])
	}
}

// pageView makes records of text without headers, which every store can give back whole.
func pageView(random *rand.Rand) *kgo.Record {
	return &kgo.Record{
		Key:   fmt.Appendf(nil, "page%d", random.IntN(40)),
		Value: fmt.Appendf(nil, "%d|%s", random.Int64(), strings.Repeat("x", random.IntN(400))),
	}
}

// sinksGoOn waits until every sink has delivered the batches that are cut by now.
func (c *cluster) sinksGoOn() {
	c.t.Helper()
	owed := map[string]uint64{} // by lane and sink: the cursor to reach
	var late []string
	poll := time.NewTicker(250 * time.Millisecond) // each status takes CPU time from the nodes
	defer poll.Stop()
	await.That(c.t, "all sinks to deliver", func() bool {
		<-poll.C
		late = late[:0]
		lanes := c.g.status().Lanes
		for _, lane := range lanes {
			if len(lane.Sinks) == 0 {
				late = append(late, fmt.Sprintf("lane %d shows no sink", lane.Lane))
			}
			for _, sink := range lane.Sinks {
				var number, next uint64
				_, err := fmt.Sscanf(sink.Cursor, "%d-%d", &number, &next)
				key := fmt.Sprint(lane.Lane, sink.Name)
				if _, known := owed[key]; !known && err == nil {
					owed[key] = next + sink.Behind
				}
				if err != nil || next < owed[key] {
					late = append(late, fmt.Sprintf("%+v", sink))
				}
			}
		}
		return len(lanes) == nodes && len(late) == 0
	}, func() string { return lines(late) })
}

// awaitDelivery returns at a random moment after a cut, while a store's sink is likely at work.
func (c *cluster) awaitDelivery(name string, random *rand.Rand) {
	c.t.Helper()
	await.That(c.t, name+" to get a batch", func() bool {
		for _, lane := range c.g.status().Lanes {
			for _, sink := range lane.Sinks {
				if strings.HasPrefix(sink.Name, name) && sink.Behind > 0 && sink.GathersUntil == nil {
					return true
				}
			}
		}
		return false
	}, c.show)
	select {
	case <-time.After(time.Duration(random.IntN(10_000)) * time.Microsecond):
	case <-c.t.Context().Done():
	}
}
