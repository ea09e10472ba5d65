package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
)

// quietHarness has three sinks for the topic "rare", and one for the busy topic "clicks".
type quietHarness struct {
	auditHarness
	cursor uint64
	rare   int
}

var quietSinks = []string{"rows", "lines", "copy", "busy"}

func newQuietHarness(t *testing.T) *quietHarness {
	t.Helper()
	d := &quietHarness{auditHarness: auditHarness{newHarness(t)}, cursor: 1}
	_, err := kadm.NewClient(d.cl).CreateTopics(t.Context(), 1, 1, nil, "rare", "copied")
	d.must(err)
	d.configure(d.inDir(fmt.Sprintf(`
[sinks.rows]
topics = ["rare"]
sqlite = { path = "DIR/out.db", table = "t" }
[sinks.lines]
topics = ["rare"]
file.dir = "DIR/lines"
[sinks.copy]
topics = ["rare"]
kafka = { brokers = [%q], topic = "copied" }
[sinks.busy]
topics = ["clicks"]
file.dir = "DIR/busy"
`, d.kafka.ListenAddrs()[0])))
	change(t, d.path("forebay.toml"), func(text []byte) []byte {
		return []byte(strings.Replace(string(text), `topics = ["clicks"]`, `topics = ["clicks", "rare"]`, 1))
	})
	return d
}

// batches produces that many batches of one record each, and waits until all sinks are past them.
func (d *quietHarness) batches(topic string, n int) {
	d.t.Helper()
	for range n {
		d.must(d.cl.ProduceSync(d.t.Context(), &kgo.Record{Topic: topic, Value: []byte("1")}).FirstErr())
		if topic == "rare" {
			d.rare++
		}
		d.cursor++
		d.awaitSinks("idle", d.cursor, quietSinks...)
	}
}

func (d *quietHarness) value(query string) string {
	d.t.Helper()
	return d.table(d.path("out.db"), "SELECT 'v', ("+query+")")["v"]
}

// marks returns what the table and the directory have stored about their progress.
func (d *quietHarness) marks() string {
	d.t.Helper()
	cursor, err := os.ReadFile(d.path("lines/cursor-0"))
	d.must(err)
	return d.value("SELECT had FROM forebay_lanes") + " " + strings.TrimSpace(string(cursor))
}

func (d *quietHarness) wantEachRecordOnce() {
	d.t.Helper()
	for _, sink := range []string{"rows", "lines"} {
		d.says(exitOK, strictFromKafka+"--sink "+sink, fmt.Sprintf(": equal, %d ", d.rare))
	}
	d.await("the Kafka sink", func() bool {
		status, err := d.client.Status(d.t.Context())
		return err == nil && !slices.ContainsFunc(status.Lanes[0].Sinks, func(s api.Sink) bool { return s.Behind > 0 })
	})
	if copied := d.replayed("copied", d.rare, func(r *kgo.Record) []byte { return r.Value }); len(copied) != d.rare {
		d.t.Errorf("the Kafka sink has written %q, want %d records", copied, d.rare)
	}
}

func TestQuietSinksWriteNothingAndSurviveARestart(t *testing.T) {
	t.Parallel()
	d := newQuietHarness(t)
	stop := d.start()
	d.batches("rare", 1)
	d.batches("clicks", 3)
	if got, want := d.marks(), "1 0-00000000000000000002"; got != want {
		t.Errorf("marks after empty batches: %q, want %q", got, want)
	}
	stop()

	// Without the excuse, the destinations would seem to lack batches that the log has released.
	change(t, d.path("forebay.toml"), func(text []byte) []byte {
		return []byte(strings.Replace(string(text), `retention = "1h"`, `retention = "0s"`, 1))
	})
	stop = d.start()
	d.batches("clicks", 3)
	stop()
	d.start()
	d.batches("rare", 1)
	d.allIsWell(d.address)
	d.wantEachRecordOnce()
}

func TestABackupFromAQuietPeriodLacksTheLaterRecords(t *testing.T) {
	t.Parallel()
	d := newQuietHarness(t)
	stop := d.start()
	d.batches("rare", 1)
	d.batches("clicks", 2)
	d.exec(fmt.Sprintf("VACUUM INTO '%s'", d.path("backup.db")))
	d.batches("rare", 1)
	d.batches("clicks", 2)
	stop()
	for _, side := range []string{"out.db-wal", "out.db-shm"} {
		d.must(os.RemoveAll(d.path(side)))
	}
	d.must(os.Rename(d.path("backup.db"), d.path("out.db")))
	d.start()
	d.await("the redelivery", func() bool { return d.value("SELECT count(*) FROM t") == "2" })
	d.wantEachRecordOnce()
}

func TestALostDiskAfterALongQuietPeriodNeedsNoConsent(t *testing.T) {
	t.Parallel()
	d := newQuietHarness(t)
	stop := d.start()
	d.batches("clicks", 1)
	d.batches("rare", 1)
	d.batches("clicks", 3)
	stop()

	// The stored positions of the quiet sinks now name offsets of "clicks" that have expired.
	admin := kadm.NewClient(d.cl)
	ends, err := admin.ListEndOffsets(t.Context(), "clicks")
	d.must(err)
	_, err = admin.DeleteRecords(t.Context(), ends.Offsets())
	d.must(err)
	d.must(d.cl.ProduceSync(t.Context(), &kgo.Record{Topic: "rare", Value: []byte("2")}).FirstErr())
	d.rare++
	d.loseLogAndAdopt()
	d.start()
	d.wantEachRecordOnce()
}

func TestATableCatchesUpInOneTransaction(t *testing.T) {
	t.Parallel()
	for catchUp, transactions := range map[string]string{"runs": "2", "batches": "5"} {
		t.Run(catchUp, func(t *testing.T) {
			t.Parallel()
			d := auditHarness{newHarness(t)}
			d.run(d.inDir(auditedRows + fmt.Sprintf("catchUp = %q\n[sinks.lines]\nfile.dir = 'DIR/lines'\n", catchUp)))
			d.produce(0, "1")
			d.awaitSinks("idle", 2, "rows")
			d.order("sinks pause rows")
			for seq := uint64(3); seq <= 6; seq++ {
				d.produce(0, fmt.Sprint(seq))
				d.awaitSinks("idle", seq, "lines")
			}
			d.order("sinks resume rows")
			d.awaitSinks("idle", 6, "rows")
			if got := d.table(d.path("out.db"), "SELECT 'n', count(*) FROM forebay_ledger")["n"]; got != transactions {
				t.Errorf("%s transactions, want %s", got, transactions)
			}
			d.order("sinks rewind rows --to 0-4 --apply")
			d.says(exitOK, "--strict --sink rows", ": equal, 5 ")
		})
	}
}
