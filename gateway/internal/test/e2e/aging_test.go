package e2e_test

import (
	"database/sql"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
)

const (
	// A deleted topic leaves the sinks' positions after ten minutes. Three lanes cut at most 30 batches a
	// second, so the middle third of these days is centered on the twelfth minute or later.
	agingDays, batchesPerDay = 120, 360
	// The positions name up to 100 deleted topics before they use ranges. With this many topics, that
	// happens before the last third is half over. Each has one partition in every lane.
	topicsPerDay = 3
	// daysPerTopic is how long a daily topic exists.
	daysPerTopic = 3
	daysPerField = 10
)

// A reload changes the timeouts, which reopens the sinks.
const agingSinks = `
[audit]
enabled = true
recheck = "30s"

[sinks.files]
timeout = "%[1]ds"
file    = { dir = %[2]q, shared = true }

[sinks.rows]
timeout  = "%[1]ds"
refused  = "park"
mapping  = { fields = "json" }
postgres = { dsn = %[3]q, table = "events", addColumns = true }

[sinks.latest]
timeout  = "%[1]ds"
refused  = "park"
mapping  = { fields = "json" }
postgres = { dsn = %[3]q, table = "latest", mode = "upsert", key = ["id"], absent = "keep", addColumns = true }
`

// TestAging compresses months into half an hour. Each "day" has hundreds of short batches, new topics,
// deleted topics and parked records, and some days have a reload or a new field. No node is restarted, so
// that nothing hides a leak. The test fails if one of the gauges of [aging.measure] keeps growing.
func TestAging(t *testing.T) {
	if !soak() {
		t.Skip("skipped: takes about half an hour; run it with `make soak-aging`")
	}
	days := agingDays
	if text := os.Getenv("FOREBAY_DAYS"); text != "" {
		var err error
		days, err = strconv.Atoi(text)
		must(t, err)
	}
	a := newAging(t)
	a.g.up()
	const halfABatch = 50 * time.Millisecond // so that no lane skips a batch
	whileSendingEvery(t, halfABatch, a.sendBurst, func() {
		for day := range days {
			a.replaceTopics(day)
			if day%2 == 0 {
				a.configure(day)
				a.g.reload()
			}
			a.parkRecords(day)
			a.awaitBatches()
			if day == 0 {
				a.indexByTopic()
			}
			a.measure()
		}
	})
	a.g.ask(&struct{}{}, "parked", "discard", "--all") // otherwise the drain fails
	a.g.awaitDeliveryOf(a.b.ends(a.topics...))
	t.Logf("%d days, %.0f batches and %d records\n%s", days, a.total("forebay_batch_cuts_total"), a.sent, a.trends)
	a.verify(days)
	a.g.stop()
	for _, problem := range a.trends.growing() {
		t.Error(problem)
	}
}

// aging is a cluster that consumes one permanent topic and the topics of the last days.
type aging struct {
	t        *testing.T
	b        *broker
	p        *producer
	g        *gateway
	dsn      string
	postgres *sql.DB
	trends   trends
	counters map[string]float64 // at the last measurement
	deleted  []time.Time        // of each deleted topic

	mu     sync.Mutex // guards the rest, and is held while records are sent
	topics []string   // the permanent one, and then the daily ones from the oldest on
	day    int
	sent   int // valid records, each of which has its number in the field n
}

func newAging(t *testing.T) *aging {
	t.Setenv("FOREBAY_NODES", fmt.Sprint(nodes))
	b := newBroker(t, sharedKafka(t))
	server := testserver.Postgres(t, testserver.Options{Args: []string{"-c", "shared_preload_libraries=pg_stat_statements"}})
	a := &aging{t: t, b: b, dsn: "postgres://postgres@" + server.Addr + "/postgres", counters: map[string]float64{}}
	a.postgres, a.topics = openPostgres(t, a.dsn), []string{b.topic("permanent", nodes)}
	a.p = b.producer(a.topics[0], 104)
	a.exec("CREATE EXTENSION pg_stat_statements")
	s := b.settings()
	s.kafka = fmt.Sprintf("topics = []\ntopicsPattern = '%s-.*'", b.prefix)
	s.batch, s.wal = `interval = "100ms"`, `retention = "30s"`
	a.g = newGateway(t, s)
	a.configure(-1)
	return a
}

func (a *aging) configure(day int) {
	a.g.settings.sinks = fmt.Sprintf(agingSinks, 200+day, a.g.files(), a.dsn)
	a.g.configure()
}

// indexByTopic replaces the audit's index, as the manual recommends for a table that receives many topics.
func (a *aging) indexByTopic() {
	var own string
	must(a.t, a.postgres.QueryRowContext(a.t.Context(), "SELECT indexname FROM pg_indexes WHERE tablename = 'events'").Scan(&own))
	a.exec("CREATE INDEX ON events (_topic, _partition, _offset)")
	a.exec("DROP INDEX " + own)
}

func (a *aging) exec(statement string) {
	a.t.Helper()
	_, err := a.postgres.ExecContext(a.t.Context(), statement)
	must(a.t, err)
}

func (a *aging) number(query string) (n float64) {
	a.t.Helper()
	must(a.t, a.postgres.QueryRowContext(a.t.Context(), query).Scan(&n))
	return n
}

// sendBurst sends to the permanent topic and to those of the day. It keeps each id in one partition, so the
// last record of an id is the one with the highest n.
func (a *aging) sendBurst() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range 10 {
		topic, id := a.topics[0], a.p.random.IntN(1000)
		if i%5 == 0 && a.day > 0 {
			topic, id = a.topics[len(a.topics)-1-id%10%topicsPerDay], -10*a.day-id%10
		}
		a.sent++
		value := fmt.Appendf(nil, `{"id":%d,"n":%d,"field_%d":"text"}`, id, a.sent, a.day/daysPerField)
		a.p.clients[0].Produce(a.t.Context(), &kgo.Record{Topic: topic, Key: fmt.Append(nil, id), Value: value}, a.p.ack)
	}
	a.p.flush(a.t.Context())
}

// replaceTopics creates the day's topics, and deletes the oldest ones after they have been consumed.
func (a *aging) replaceTopics(day int) {
	var created, oldest []string
	for i := range topicsPerDay {
		created = append(created, a.b.topic(fmt.Sprintf("day-%04d-%d", day, i), nodes))
	}
	a.mu.Lock()
	a.topics, a.day = append(a.topics, created...), day
	if day >= daysPerTopic {
		oldest = slices.Clone(a.topics[1 : 1+topicsPerDay])
		a.topics = slices.Delete(a.topics, 1, 1+topicsPerDay)
	}
	a.mu.Unlock()
	for _, topic := range oldest {
		a.g.awaitLogged(a.b.ends(topic))
		_, err := a.b.admin.DeleteTopic(a.t.Context(), topic)
		must(a.t, err)
		a.deleted = append(a.deleted, time.Now())
	}
}

// parkRecords sends records that both SQL sinks refuse. They stay parked for up to five days, which is longer than
// the retention, so the log has to copy them.
func (a *aging) parkRecords(day int) {
	const records, sinks, kept = 10, 2, 5
	if day%kept == 0 && day > 0 {
		a.g.ask(&struct{}{}, "parked", "discard", "--all")
	}
	a.mu.Lock()
	a.p.send(a.t.Context(), records, func(r *rand.Rand) *kgo.Record {
		return &kgo.Record{Key: fmt.Append(nil, r.Int()), Value: []byte("not JSON")}
	})
	a.mu.Unlock()
	await.That(a.t, "the records to be parked", func() bool {
		var parked []api.Parked
		a.g.ask(&parked, "parked", "list")
		return len(parked) == records*sinks*(day%kept+1)
	}, a.g.show)
}

// awaitBatches waits for the day's batches, and for the sinks to keep up with them.
func (a *aging) awaitBatches() {
	const cuts = "forebay_batch_cuts_total"
	pace := time.Tick(time.Second) // each request takes CPU time from the nodes
	await.That(a.t, "the batches of a day", func() bool {
		<-pace
		a.g.alive()
		return a.total(cuts) >= a.counters[cuts]+batchesPerDay && a.total("forebay_sink_lag_batches") < batchesPerDay/4
	}, a.g.show)
}

// verify compares the destinations with what the producer has sent.
func (a *aging) verify(days int) {
	a.t.Helper()
	files := newSinkDir(a.g.files())
	files.scan(a.t)
	a.p.acked.sort()
	same(a.t, "the files against what Kafka acknowledged", a.p.acked, files.got)
	for query, want := range map[string]int{
		"SELECT count(*) FROM events":          a.sent,
		"SELECT count(DISTINCT n) FROM events": a.sent,
		"SELECT count(*) FROM latest FULL JOIN (SELECT id, max(n) AS n FROM events GROUP BY id) want USING (id) WHERE latest.n IS DISTINCT FROM want.n": 0,
		"SELECT count(*) FROM information_schema.columns WHERE table_name = 'latest' AND column_name LIKE 'field\\_%'":                                  (days-1)/daysPerField + 1,
	} {
		if got := int(a.number(query)); got != want {
			a.t.Errorf("%s: %d, want %d", query, got, want)
		}
	}
	for sink, audit := range a.g.auditStates() {
		if audit.State == api.AuditDiffers {
			a.t.Errorf("the healthy sink %s differs: %s", sink, audit.DifferencesText())
		}
	}
}
