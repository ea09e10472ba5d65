package e2e_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/internal/api"
	"forebay/internal/test/releaselist"
	"forebay/internal/test/testserver"
	"forebay/replicate/state"
)

// The last release makes the destinations in PostgreSQL, MySQL, Kafka and MinIO. It then takes
// turns with this version, under load, and each is killed. So each continues at marks that the
// other has written. At the end each store holds every record once.
func TestStoresOfTheLastRelease(t *testing.T) {
	sharedKafka(t)
	old := releaselist.Last().Program(t)
	older := func(cmd *exec.Cmd) { cmd.Path = old }
	stores := []store{postgresStore(t), mysqlStore(t), kafkaStore(t), s3Store(t)}
	c := newCluster(t, 183, clusterOptions{settings: func(s *settings) {
		// 0.4 reads the definition of the totals for each batch, while the other lanes wait. On
		// two busy cores, it cannot write six batches a second into MySQL.
		s.batch = `interval = "2s"`
		for _, st := range stores {
			s.sinks += "\n" + st.sinks
		}
	}})
	random := newRandom(t)
	// One node stays old until the last turn, because there is no way back after that.
	for turn, upgraded := range []int{0, nodes - 1, 0, nodes} {
		for i, n := range c.nodes {
			if turn > 0 {
				n.kill9()
			}
			n.prepare = older
			if i < upgraded {
				n.prepare = nil
			}
		}
		c.up()
		c.awaitBalanced(time.Minute)
		if turn == 0 {
			c.loadOf(300, pageView)
		}
		for _, st := range stores {
			c.sinksGoOn()
			c.awaitDelivery(st.name, random)
		}
	}
	c.stopLoad()
	c.delivered(2 * time.Minute)
	c.sinksGoOn()
	c.finish()
	for _, st := range stores {
		st.holds(t, c.sorted())
	}
}

// Three nodes of the last release are upgraded one by one under load.
func TestStoresThroughARollingUpgrade(t *testing.T) {
	sharedKafka(t)
	throughAnUpgrade(t, postgresStore(t), mysqlStore(t), sqliteStore(t), kafkaStore(t), s3Store(t))
}

// The same with sinks that gather, and with OpenSearch.
func TestGatheringStoresThroughARollingUpgrade(t *testing.T) {
	sharedKafka(t)
	search := openSearchStore(t, testserver.OpenSearch(t), "views")
	throughAnUpgrade(t, postgresStore(t), kafkaStore(t), s3RunsStore(t), icebergStore(t), search)
}

// The last release starts three backfills, which continue under each mix of versions and finish
// under this one. SQL, Kafka, gathered S3 and Iceberg sinks, with upserts, stay on the log meanwhile.
func TestBackfillsAndUpsertsThroughARollingUpgrade(t *testing.T) {
	sharedKafka(t)
	last := releaselist.Last()
	old := last.Program(t)
	history := postgresUpsertStore(t)
	history.name, history.sinks = "history", strings.ReplaceAll(history.sinks, "[sinks.postgres-", "[sinks.history-")
	b := newClusterWithShortLog(t, postgresUpsertStore(t), kafkaStore(t), s3RunsStore(t), icebergUpsertStore(t))
	for _, n := range b.nodes {
		n.prepare = func(cmd *exec.Cmd) { cmd.Path = old }
	}
	b.startBackfills(history)
	for i := range b.nodes {
		b.awaitVersion(last.Minor)
		b.awaitProgress(true)
		b.sinksGoOn()
		b.restartAs(i, nil)
	}
	b.awaitVersion(state.Newest)
	b.awaitProgress(true)
	b.catchUp()
	healthy := []string{"idle", "gathering", "delivering"}
	b.awaitLanes("every sink to be healthy", func(lane api.Lane) bool {
		return !slices.ContainsFunc(lane.Sinks, func(s api.Sink) bool { return !slices.Contains(healthy, s.State) })
	})
	b.finish("postgres-rows", "postgres-last", "history-rows", "history-last", "runs", "iceberg", "iceberg-last")
}

// throughAnUpgrade adds the file and stdout sinks. At the end each store holds every record once.
func throughAnUpgrade(t *testing.T, stores ...store) {
	last := releaselist.Last()
	old := last.Program(t)
	c := newCluster(t, 184, clusterOptions{settings: func(s *settings) {
		s.batch = `interval = "500ms"`
		s.sinks += "\n[sinks.out.stdout]\nencoding = \"base64\"\n"
		for _, st := range stores {
			s.sinks += "\n" + st.sinks
		}
	}})
	for _, n := range c.nodes {
		n.prepare = func(cmd *exec.Cmd) { cmd.Path = old }
	}
	c.up()
	c.awaitBalanced(time.Minute)
	c.loadOf(300, pageView)
	random := newRandom(t)
	for i := range c.nodes {
		c.awaitVersion(last.Minor)
		c.awaitDelivery("postgres", random)
		c.sinksGoOn()
		c.restartAs(i, nil)
	}
	c.awaitVersion(state.Newest)
	c.awaitDelivery("postgres", random)
	c.stopLoad()
	c.delivered(2 * time.Minute)
	c.sinksGoOn()
	c.finish() // checks the file sink
	for _, st := range append(stores, store{name: "stdout", read: c.printed}) {
		st.holds(t, c.sorted())
	}
}

// printed returns the records on the nodes' stdout, without repeats.
func (c *cluster) printed() ledger {
	got := ledger{}
	for _, n := range c.nodes {
		for text := range strings.Lines(n.log()) {
			if at, r, err := parseLine([]byte(text)); err == nil {
				got.add(at, entry{r.Offset, newHasher().record(r)})
			}
		}
	}
	got.sort()
	for at := range got {
		got[at] = slices.Compact(got[at])
	}
	return got
}
