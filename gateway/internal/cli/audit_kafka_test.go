package cli

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
)

const (
	fromKafka       = "--from-kafka "
	strictFromKafka = fromKafka + "--strict --wait 2m "
	keyAndNumber    = `columns = [{ name = "k", value = "key" }, { name = "n", value = "int(value)" }]`
)

// auditedKinds has a sink for each way of comparing: rows, keys, lines and raw. Each gets the
// further settings.
func (d auditHarness) auditedKinds(settings string) string {
	sinks := []string{
		auditedRows,
		upsertOf("keys", keyAndNumber, `key = ["k"], deleteOnNil = true`),
		"[sinks.lines]\nfile.dir = 'DIR/lines'\ngather.time = '100ms'\n",
		"[sinks.raw]\nfile = { dir = 'DIR/raw', format = 'raw' }\n",
		"",
	}
	return d.inDir(strings.Join(sinks, settings+"\n"))
}

// numbered produces a record for each number. That is its key, its value and its second of 2023.
func (d auditHarness) numbered(partition int32, numbers ...int) {
	d.t.Helper()
	for _, n := range numbers {
		text := fmt.Append(nil, n)
		r := &kgo.Record{Topic: "clicks", Partition: partition, Key: text, Value: text, Timestamp: time.Date(2023, 1, 1, 0, 0, n, 0, time.UTC)}
		d.must(d.cl.ProduceSync(d.t.Context(), r).FirstErr())
	}
}

// allEqual awaits the proof of so many records in each of auditedKinds.
func (d auditHarness) allEqual(flags string, records int) {
	d.t.Helper()
	pattern := fmt.Sprintf("(?s)(: equal, %d .*){4}", records)
	d.says(exitOK, fromKafka+flags, pattern)
	d.proves(fromKafka+flags, pattern)
}

func (d auditHarness) loseLogAndAdopt() {
	d.t.Helper()
	d.must(os.RemoveAll(d.path("data")))
	var out bytes.Buffer
	if (&program{out: &out, err: &out}).run(bounded(d.t), []string{"operator", "adopt", "-c", d.path("forebay.toml")}) != exitOK {
		d.t.Fatal(&out)
	}
}

func TestAuditFromKafkaProvesTheSeamOfAnAdoption(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.numbered(0, 1, 2, 3, 4)
	d.numbered(1, 5)
	sinks := d.auditedKinds("") + fmt.Sprintf("[cluster]\nlanes = 2\npeers = { n1 = %q }\n", freeAddress(t))
	stop := d.run(sinks)
	d.allEqual("", 5)
	stop()
	d.loseLogAndAdopt()
	d.numbered(0, 6)
	stop = d.run(sinks)
	d.allEqual("", 6)
	stop()
	d.numbered(0, 7)
	d.proves(fromKafka+"--delivered", "clicks/0 offsets 0 to 4; clicks/1 offset 0\n", "has not reached yet, not compared: 1", `sink raw, sink rows\.\n$`)
	d.says(exitUsage, fromKafka+"--since 0-1")

	d.exec("DELETE FROM t WHERE n = 6")
	d.says(1, fromKafka, "repair: The log still contains these offsets")
	d.exec(`DELETE FROM t WHERE n = 2; UPDATE t SET n = 9 WHERE n = 3; INSERT INTO t SELECT * FROM t WHERE n = 4;
		DELETE FROM keys WHERE n = 3; UPDATE keys SET n = 9 WHERE n = 4; INSERT INTO keys VALUES ('x', 1)`)
	d.says(1, fromKafka+"--sink rows", "absent: clicks/0 offsets 1, 4\n", "different values: clicks/0 offset 2\n", "duplicated: clicks/0 offset 3\n",
		"forebay sinks backfill rows --from 2023-01-01T00:00:02Z --apply")
	d.says(1, fromKafka+"--sink keys", "absent: clicks/0 offset 2\n", "different values: clicks/0 offset 3\n +keys: ", "whose key matches no record: 1")
	d.says(1, fromKafka+"-o json", `"fromKafka": true`, `"offsets": \[`, `"kind": "repeated"`)

	d.must(os.WriteFile(d.path("raw/batch-"+record.BatchID{Lane: 7, Seq: 1}.String()+".raw"), []byte("4\nx\n"), 0o600))
	d.says(1, fromKafka+"--sink raw", "duplicated: clicks/0 offset 3\n", "1 row matching no record")
	d.moveBatches(d.path("lines"), t.TempDir())
	d.says(1, fromKafka+"--sink lines", "absent: clicks/0 offset 4\n", "before its first rows: 5", "backfill lines --from oldest")
}

func TestAuditFromKafkaTellsALateSinkFromADamagedOne(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.numbered(0, 1, 2)
	first := d.inDir("[sinks.first]\nfile.dir = 'DIR/first'\n")
	stop := d.run(first)
	d.says(0, fromKafka, "first: equal, 2 ")
	stop()
	sinks := first + d.auditedKinds(`startFrom = "newest"`)
	d.configure(sinks)
	d.says(exitUnproved, strictFromKafka, "rows: not checkable: the sink is not registered in the log")
	stop = d.run(sinks)
	d.numbered(0, 3, 4)
	d.says(0, fromKafka, "first: equal, 4 ")
	const since = "--since 2023-01-01T00:00:02.001Z"
	late := []string{"(records before its first rows: 2.*){4}", "backfill rows --from oldest --apply", "--sink keys " + since}
	d.says(exitUnproved, strictFromKafka, late...)
	d.proves(fromKafka+since, "(?s)(: equal, 2 .*){5}", "before --since were not compared")
	stop()
	d.loseLogAndAdopt()
	d.says(exitUnproved, strictFromKafka, late...)
}

func TestAuditFromKafkaKnowsWhatWasLeftOut(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.numbered(0, 1)
	producer, err := kgo.NewClient(kgo.SeedBrokers(d.kafka.ListenAddrs()...), kgo.TransactionalID("tx"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	d.must(err)
	defer producer.Close()
	d.must(producer.BeginTransaction())
	d.must(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "clicks", Value: []byte("2")}).FirstErr())
	d.must(producer.EndTransaction(t.Context(), kgo.TryAbort))
	d.keyed("a", "bad", "b", "13", "c", "3")
	d.exec("CREATE TABLE t (p INTEGER, o INTEGER, n INTEGER CHECK (n != 13)); CREATE TABLE keys (k BLOB PRIMARY KEY, n INTEGER CHECK (n != 13))")
	d.run(d.inDir(auditedRows + "refused = 'sink:dead'\n" + upsertOf("keys", keyAndNumber, `key = ["k"]`) + "refused = 'park'\n[sinks.dead]\nfile.dir = 'DIR/dead'\n"))
	d.says(0, fromKafka, "rows: equal, 2 ", "keys: equal, 2 ", "dead: not checkable: the sink does not receive any Kafka topic")
	d.says(exitUnproved, strictFromKafka, `Not verified: sink keys \(refused records: 2\), sink rows \(refused records: 2\)\.`)

	d.order("parked discard --all")
	d.order("drain")
	d.numbered(0, 6, 7)
	d.order("offsets set clicks --partition 0 --to 7")
	d.order("drain --undo")
	d.says(0, fromKafka, "rows: equal, 3 ", "(records in recorded gaps: 1.*){2}")
	d.exec("INSERT INTO t VALUES (0, 1, 2)")
	d.says(1, fromKafka, "1 row matching no record: clicks/0 offset 1\n")

	// Once Kafka has deleted the skipped record, only the log knows that the sink lacks it.
	d.expire(0, 7)
	d.says(exitUnproved, strictFromKafka+"--sink rows", `Not verified: sink rows \(offsets in recorded gaps: \d\)`, "--since .* --strict")
	since := "--since " + time.Now().Format(time.RFC3339Nano)
	d.must(d.cl.ProduceSync(t.Context(), &kgo.Record{Topic: "clicks", Key: []byte("k"), Value: []byte("8"), Timestamp: time.Now().Add(time.Second)}).FirstErr())
	d.proves(fromKafka+"--sink rows "+since, "rows: equal, 1 ")
}

func TestAuditFromKafkaFollowsCompactionAndRetention(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.keyed("a", "1", "b", "2", "c", "3", "c", "4", "d", "5")
	stop := d.run(d.auditedKinds(""))
	d.says(0, fromKafka, "(?s)keys: equal, 4 .*(: equal, 5 .*){3}")
	stop()
	admin := kadm.NewClient(d.cl)
	_, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact,delete")}}, "clicks")
	d.must(err)
	d.kafka.Compact()
	d.says(exitUnproved, strictFromKafka, "compaction, not compared: 1", `Not verified: sink raw \(rows beyond Kafka's records: 1\)\.`)

	d.kafka.ControlKey(kmsg.Fetch.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		// Only the audit's fetch may trigger the deletion, and not a late one of the stopped node.
		fromStart := func(p kmsg.FetchRequestTopicPartition) bool { return p.Partition == 0 && p.FetchOffset == 0 }
		if topics := request.(*kmsg.FetchRequest).Topics; len(topics) == 0 || !slices.ContainsFunc(topics[0].Partitions, fromStart) {
			return nil, nil, false
		}
		d.kafka.DropControl()
		d.kafka.SleepControl(func() {
			if _, err := admin.DeleteRecords(t.Context(), kadm.Offsets{"clicks": {0: {Topic: "clicks", At: 1}}}); err != nil {
				t.Error(err)
			}
		})
		return nil, nil, false
	})
	d.says(exitUnproved, strictFromKafka, "clicks/0 offsets 1 to 4\n", "expired from Kafka during the audit: 1", "older than these offsets.*: 1",
		"offsets: sink keys, sink lines, sink rows", "before Kafka's oldest offsets were not compared")
}

func TestAuditDoesNotVerifyASinkThatMayHaveMissedDeletes(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.keyed("a", "1", "b", "2")
	compacted := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}, {Name: "delete.retention.ms", Value: new("0")}}
	_, err := kadm.NewClient(d.cl).AlterTopicConfigs(t.Context(), compacted, "clicks")
	d.must(err)
	d.run(d.auditedKinds(""))
	d.proves(fromKafka + "--sink keys")
	if out, errs, _ := d.command("sinks detach keys --accept-missing"); !strings.Contains(out, "the sink must catch up by") {
		t.Fatal(out, errs)
	}
	if _, errs, code := d.command("sinks resume keys"); code != exitFailure || !strings.Contains(errs, "it may have missed deletes") {
		t.Fatal(code, errs)
	}
	d.says(exitUnproved, strictFromKafka+" --sink keys", "deletes whose tombstones may have expired")
	d.order("sinks resume keys --accept-missing")
	d.proves(fromKafka + "--sink keys")
}

func TestAuditFromKafkaProvesABackfill(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.numbered(0, 1, 2, 3)
	d.numbered(1, 4)
	first := d.inDir("[sinks.first]\nfile.dir = 'DIR/first'\n")
	stop := d.run(first)
	d.says(0, fromKafka, "first: equal, 4 ")
	stop()
	const oldest = "backfill = 'oldest'\n"
	d.run(first + d.auditedKinds(oldest) + d.inDir("[sinks.stuck]\nfile.dir = 'DIR/stuck'\nmapping.value = 'string(int(topic))'\n"+oldest))
	d.says(0, "", "(?s)(up to the end of its backfill were not compared.*){4}", "stuck: not checkable: .*--from-kafka")
	d.numbered(0, 5)
	d.says(0, fromKafka, "(?s)(: equal, 5 .*){5}", `Not verified: sink stuck \(its backfill is not finished\)\.`)
	d.proves(fromKafka + "--sink keys")
	d.says(exitUnproved, "--strict --sink keys", "keys: equal, 1 ", `Not verified: sink keys \(batches before the end of its backfill[^;]*\)`)
	d.says(0, "", "(?s)(: equal, 1 .*){4}")

	d.exec("DELETE FROM t WHERE n = 1; DELETE FROM keys WHERE n = 1")
	d.says(1, fromKafka, "(?s)(1 record absent: clicks/0 offset 0\n.*){2}", "backfill rows --from 2023-01-01T00:00:01Z --apply")
	for _, sink := range []string{"rows", "keys"} {
		d.order("sinks backfill " + sink + " --from 2023-01-01T00:00:01Z --apply")
		d.proves(fromKafka+"--sink "+sink, ": equal, 5 ")
	}
}
