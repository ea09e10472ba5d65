package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestAStrictAuditCoversWhatKafkaHas(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "1", "2")
	stop := d.run(d.inDir(auditedRows))
	d.proves("", "rows: equal, 2 ")
	stop()
	d.produce(1, "3", "4", "5")
	for _, source := range []string{"", " --from-kafka"} {
		d.says(exitUnproved, "--strict --wait 0s"+source, "offsets that the gateway has not read: 3", "clicks/1 offsets 0 to 2")
		d.says(exitOK, "--strict --delivered"+source, "rows: equal, 2 ")
	}
	defer d.start()()
	d.proves("", "rows: equal, 5 ")
}

func TestAStrictAuditWaitsForASinkThatGathers(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	defer d.run(d.inDir("[sinks.files]\ngather.time = '1s'\nfile.dir = 'DIR/files'\n"))()
	d.produce(0, "1")
	d.says(exitOK, "--strict", "files: equal, 1 ")
}

func TestAuditLeavesAnApplicationItsColumnsAndRows(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.exec(`CREATE TABLE added (id INTEGER, n INTEGER, note TEXT, _topic TEXT, _partition INTEGER, _offset INTEGER);
		CREATE TABLE latest (id INTEGER PRIMARY KEY, n INTEGER, note TEXT); INSERT INTO latest VALUES (99, 1, NULL)`)
	d.produce(0, `{"id":1,"n":1}`, `{"id":2}`)
	sinks := d.inDir(upsertOf("latest", `fields = "json"`, `absent = "reset"`) +
		"[sinks.added]\nmapping.fields = 'json'\nsqlite = { path = 'DIR/out.db', table = 'added' }\n")
	defer d.run(sinks)()
	d.proves("")
	d.exec("UPDATE added SET note = 'called'; UPDATE latest SET note = 'called'")
	for _, source := range []string{"", "--from-kafka"} {
		d.proves(source, `(?s)(columns \["note"\], so their values belong to an application.*){2}`, "older than these .* not compared: 1")
	}
	d.exec("UPDATE added SET n = 7 WHERE id = 2; UPDATE latest SET n = 7 WHERE id = 2")
	d.says(exitFailure, "", "added: differs", "latest: differs")
}

func TestAuditVerifiesTotals(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.keyed("a", "5", "b", "2", "a", "-3", "a", "9")
	sinks := d.inDir(`[sinks.totals]
mapping.columns = [{ name = "k", value = "string(key)" }, { name = "first", value = "int(value)" }, { name = "n", value = "1" },
  { name = "s", value = "int(value)" }, { name = "f", value = "float(value) / 7" }, { name = "lo", value = "int(value)" }, { name = "hi", value = "int(value)" }]
[sinks.totals.sqlite]
path = "DIR/out.db"
table = "totals"
mode = "accumulate"
key = ["k"]
update = { n = "n + 1", s = "s + excluded.s", f = "f + excluded.f", lo = "min(lo, excluded.lo)", hi = "MAX(excluded.hi, hi)" }
`)
	stop := d.run(sinks)
	d.proves("", "totals: equal, 2 ")
	d.proves("--from-kafka", "totals: equal, 2 ")
	for _, column := range []string{"first", "n", "s", "f", "lo", "hi"} {
		d.exec("UPDATE totals SET " + column + " = " + column + " + 1 WHERE k = 'a'")
		d.says(exitFailure, "", "1 record with different values", "rewind totals --to oldest --apply")
		d.says(exitFailure, "--from-kafka", "1 record with different values", "backfill totals --from oldest --apply")
		d.exec("UPDATE totals SET " + column + " = round(" + column + " - 1, 15) WHERE k = 'a'")
	}
	d.exec("DELETE FROM totals WHERE k = 'b'")
	d.followRewind("totals")
	d.proves("")
	stop()
	d.configure(strings.Replace(sinks, "s + excluded.s", "s * 2 + excluded.s", 1))
	d.says(exitUnproved, "--strict", "totals that cannot be computed")
}

func TestAuditFromKafkaKnowsOfADroppedTable(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "1")
	defer d.run(d.inDir("[sinks.tables]\nsqlite = { path = 'DIR/out.db', table = '{topic}' }\n"))()
	d.proves("--from-kafka")
	d.exec("DROP TABLE clicks")
	d.says(exitFailure, "--from-kafka --strict", `tables \["clicks"\], which no longer exist`, "tables that were dropped: 1")

	// Once Kafka has deleted the table's record, only a start after its delivery accepts the loss.
	d.expire(0, 1)
	d.says(exitUnproved, "--from-kafka --strict --since 2020-01-01", "tables that were dropped: 1")
	d.says(exitUnproved, "--from-kafka --strict --since "+time.Now().Format(time.RFC3339Nano), `Not verified: the sinks \(no row to compare\)`)
}

// expire deletes the records of a partition below an offset.
func (d auditHarness) expire(partition int32, below int64) {
	d.t.Helper()
	_, err := kadm.NewClient(d.cl).DeleteRecords(d.t.Context(), kadm.Offsets{"clicks": {partition: {Topic: "clicks", Partition: partition, At: below}}})
	d.must(err)
}

func TestAStrayRowIsNoTakeoverIfTheTableWasEmpty(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, `{"id":1}`, `{"id":2}`)
	d.expire(0, 1)
	defer d.run(d.inDir(upsertOf("latest", `fields = "json"`, `key = ["id"]`)))()
	d.proves("", "latest: equal, 1 ")
	d.exec("INSERT INTO latest (id) VALUES (99)")
	d.says(exitUnproved, "--strict", "rows whose key matches no record: 1")
}

func TestAStrictAuditFailsWhileAPartitionIsStuck(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "1")
	stop := d.run(d.inDir(auditedRows))
	d.proves("")
	stop()
	d.produce(0, "2", "3")
	d.expire(0, 2)
	d.produce(1, "4")
	defer d.start()()
	d.says(exitUnproved, "--strict --wait 1s", "rows: equal, 2 ", "has not read these records from Kafka: clicks/0 offsets 1 to 2\\.")
}

func TestAuditFromKafkaKnowsOfPostsThatABackfillLeftOut(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	listen := freeAddress(t)
	d.produce(0, "1")
	defer d.run(d.inDir("[sinks.files]\nfile.dir = 'DIR/files'\n") + fmt.Sprintf("[receivers.web.http]\nlisten = %q\ntopics = ['events']\n", listen))()
	d.proves("--from-kafka")
	d.order("sinks detach files --accept-missing")
	d.await("a post to be stored", func() bool {
		return postTo(t.Context(), http.DefaultClient, "http://"+listen, strings.NewReader("2"), "Idempotency-Key", "one").Code == http.StatusOK
	})
	d.await("the post's batch to be cut", func() bool {
		status, err := d.client.Status(t.Context())
		return err == nil && strings.HasSuffix(status.Lanes[0].Batches.LastCut, "02")
	})
	d.order("sinks resume files")
	d.says(exitUnproved, "--from-kafka --strict", `sink files \(offsets that a backfill left out: 1\)`)
}
