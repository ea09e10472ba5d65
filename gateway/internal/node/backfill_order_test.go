package node

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/fakekafka"
)

// usersPlace has the upsert sink rows, whose view shows each user as ID=N.
type usersPlace struct {
	*place
	broker *broker
	next   map[int32]int64
	// clock is the timestamp of the last record.
	clock time.Time
}

func newUsersPlace(t *testing.T, partitions int32, settings string) *usersPlace {
	t.Helper()
	b := newBroker(t, partitions, "clicks")
	fakekafka.SetRetention(t, b.cl, "clicks", fakekafka.Century)
	p := &usersPlace{place: reloadablePlace(t, b, "clicks"), broker: b, next: map[int32]int64{}, clock: time.Now()}
	p.execute("CREATE TABLE users (id INTEGER PRIMARY KEY, n INTEGER)", "CREATE VIEW rows AS SELECT id || '=' || n AS v, id AS rowid FROM users")
	p.sinks = fmt.Sprintf("[sinks.rows]\n%smapping = { fields = 'json', unwrap = 'debezium-flat' }\nsqlite = { path = %q, table = 'users', mode = 'upsert' }\n", settings, p.path("rows.db"))
	return p
}

// write produces a user's next record, or a tombstone if n is 0.
func (p *usersPlace) write(partition int32, id, n int) {
	p.t.Helper()
	p.clock = p.clock.Add(time.Millisecond)
	rec := &kgo.Record{Topic: "clicks", Partition: partition, Key: fmt.Appendf(nil, `{"id":%d}`, id), Timestamp: p.clock}
	if n > 0 {
		rec.Value = fmt.Appendf(nil, `{"id":%d,"n":%d}`, id, n)
	}
	if err := p.broker.cl.ProduceSync(p.t.Context(), rec).FirstErr(); err != nil {
		p.t.Fatal(err)
	}
	p.next[partition]++
}

func (p *usersPlace) awaitCut(r *running) {
	p.t.Helper()
	for partition, next := range p.next {
		r.awaitNext("clicks", partition, next)
	}
	l, _ := r.view()
	await.That(p.t, "the records to be cut", func() bool { return l.Open().Records == 0 })
}

// writeMovedKeys moves user 1 to partition 0, and user 2 away from it. No order of whole partitions is right.
func (p *usersPlace) writeMovedKeys() {
	p.write(1, 1, 1)
	p.write(0, 2, 2)
	p.write(0, 1, 3)
	p.write(1, 2, 4)
}

// followAdviceOnOrder continues a blocked backfill, and runs the repair that its error names.
func (p *usersPlace) followAdviceOnOrder(r *running) {
	p.t.Helper()
	r.awaitStopped("rows", "failed", "keys have records in several partitions")
	advised := regexp.MustCompile(`correct those rows with .forebay sinks backfill rows --from (\S+) --apply`).FindStringSubmatch(r.sink("rows").LastError)
	if advised == nil {
		p.t.Fatal(r.sink("rows").LastError)
	}
	r.acceptsMissing("rows")
	r.awaitRowsOnTheLog()
	r.repairRows(api.RewindOrder{From: advised[1]}, "")
}

func TestANewUpsertIsBlockedByKeysThatHaveMoved(t *testing.T) {
	t.Parallel()
	p := newUsersPlace(t, 2, backfillsAll)
	p.writeMovedKeys()
	p.kafka = `startFrom = "latest"`
	r := p.up()
	r.awaitStopped("rows", "failed", "2 keys have records in several partitions")
	r.stop()
	r = p.start()
	r.awaitStopped("rows", "failed", "2 keys have records in several partitions")
	p.wantRowsOnce(nil)
	p.followAdviceOnOrder(r)
	p.wantRowsOnce([]string{"1=3", "2=4"})
}

func TestAVersionUnblocksAResumedSinkWhoseKeysHaveMoved(t *testing.T) {
	t.Parallel()
	p := newUsersPlace(t, 2, "")
	r := p.up()
	r.detaches("rows", api.DetachOrder{}, "")
	p.writeMovedKeys()
	p.awaitCut(r)
	r.resumeRewound("rows", "")
	r.awaitStopped("rows", "failed", "`forebay sinks backfill rows --from oldest --apply`")
	p.save("mode =", "version = 'n', mode =")
	r.reload()
	r.repairRows(allOfKafka(), "")
	p.wantRowsOnce([]string{"1=3", "2=4"})
}

func TestAKeyThatMovesDuringABackfillIsNoticed(t *testing.T) {
	t.Parallel()
	const history = 60
	p := newUsersPlace(t, 1, backfillsAll+"maxRate = 10\n")
	for n := 1; n <= history; n++ {
		p.write(0, 1, n)
	}
	p.kafka = `startFrom = "latest"`
	r := p.up()
	await.That(t, "the first row", func() bool { return len(p.rows("rows.db")) > 0 })
	r.untilLed(func() error { return r.PauseSink(t.Context(), "rows", true) }, "")
	if _, err := p.broker.admin.UpdatePartitions(t.Context(), 2, "clicks"); err != nil {
		t.Fatal(err)
	}
	p.broker.cl.PurgeTopicsFromProducing("clicks")
	p.write(1, 1, 100)
	p.awaitCut(r)
	r.resumeRewound("rows", "")
	p.followAdviceOnOrder(r)
	p.wantRowsOnce([]string{"1=100"})
}

func TestAKeyThatMovedBeforeTheDetachmentBlocksNothing(t *testing.T) {
	t.Parallel()
	p := newUsersPlace(t, 2, "")
	r := p.up()
	p.write(1, 1, 1)
	p.awaitCut(r)
	r.awaitCaughtUp()
	r.detaches("rows", api.DetachOrder{}, "")
	p.write(0, 1, 2)
	p.write(1, 2, 3)
	p.awaitCut(r)
	r.resumeRewound("rows", "")
	r.awaitRowsOnTheLog()
	p.wantRowsOnce([]string{"1=2", "2=3"})
}
