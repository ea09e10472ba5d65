package cli

import (
	"bytes"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
)

// auditHarness audits the node of a harness.
type auditHarness struct{ *harness }

func (d auditHarness) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d auditHarness) inDir(sinks string) string { return strings.ReplaceAll(sinks, "DIR", d.dir) }

// says repeats an audit until it prints all patterns. Every run must end with the code, so a false
// alarm during a delivery fails the test.
func (d auditHarness) says(code int, flags string, patterns ...string) {
	d.t.Helper()
	await.Success(d.t, "the audit", func() error {
		var out bytes.Buffer
		args := append([]string{"audit", "-c", d.path("forebay.toml")}, strings.Fields(flags)...)
		if got := (&program{out: &out, err: &out}).run(bounded(d.t), args); got != code {
			d.t.Fatalf("exit code %d, want %d:\n%s", got, code, &out)
		}
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).Match(out.Bytes()) {
				err := fmt.Errorf("no %q in:\n%s", pattern, &out)
				if code != exitOK { // no delivery is awaited
					d.must(err)
				}
				return err
			}
		}
		return nil
	})
}

func (d auditHarness) exec(statements string) {
	d.t.Helper()
	db, err := sql.Open("sqlite", d.path("out.db")+"?_pragma=busy_timeout(30000)")
	d.must(err)
	defer db.Close()
	_, err = db.ExecContext(d.t.Context(), statements)
	d.must(err)
}

func (d auditHarness) order(line string) {
	d.t.Helper()
	if _, errs, code := d.command(line); code != exitOK {
		d.t.Fatalf("%s: %s", line, errs)
	}
}

const auditedRows = `
[sinks.rows]
sqlite = { path = "DIR/out.db", table = "t" }
mapping.when = 'value != "0"'
mapping.columns = [{ name = "p", value = "partition" }, { name = "o", value = "offset" }, { name = "n", value = "int(value)" }]
`

func TestAuditNamesWrongRows(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "0", "1", "2", "3", "4", "5")
	d.produce(1, "6", "7")
	sinks := d.inDir(auditedRows+`
[sinks.raw]
sqlite = { path = "DIR/out.db", table = "raw_{topic}" }
[sinks.last]
sqlite = { path = "DIR/out.db", table = "last", mode = "accumulate", key = ["k"], update = { n = "2 * n + excluded.n" } }
mapping.columns = [{ name = "k", value = "key" }, { name = "n", value = "1" }]
[sinks.own]
sqlite = { path = "DIR/out.db", table = "own" }
mapping.columns = [{ name = "p", value = "partition" }, { name = "o", value = "offset" }, { name = "a", value = "float(value) / 3" },
  { name = "b", value = 'value + ".10"' }, { name = "c", value = '"2026-01-02"' }, { name = "d", value = '""' }]
`) + fmt.Sprintf("[cluster]\nlanes = 2\npeers = { n1 = %q }\n", freeAddress(t))
	d.exec("CREATE TABLE own (p TEXT, o REAL, a TEXT, b NUMERIC, c DATETIME, d BLOB)")
	stop := d.run(sinks)
	d.says(0, "", "clicks: equal, 8 ", "rows: equal, 7 ", "raw: equal, 8 ", "own: equal, 8 ", "last: not checkable: .*accumulate")
	stop()

	d.exec("DELETE FROM t WHERE n = 2; INSERT INTO t SELECT * FROM t WHERE n = 3; UPDATE t SET n = 9 WHERE n = 4; DELETE FROM raw_clicks; DROP TABLE own")
	d.configure(strings.Replace(sinks, `value != "0"`, `value > "1"`, 1))
	d.says(1, "--since 1h", "1 record absent: clicks/0 offset 2\n", "duplicated: clicks/0 offset 3\n", "different values: clicks/0 offset 4\n",
		"filter: clicks/0 offset 1\n", `repair: Delete the extra rows.*\n  or: `, `rewind raw --to 0-\d+,1-\d+ --apply --addr`,
		"raw: differs.*\n  8 records absent: .*clicks/0 offsets 0 to 5", `Table "own" does not exist`)
	d.says(1, "--sink rows -o json", `"verdict": "differs"`, `"kind": "repeated"`)
	d.says(0, "--sink last")
	d.says(exitUnproved, "--sink last --strict", `Not verified: sink last \(not checkable\)\.\n$`)
	d.says(2, "--sink none", "last, own, raw, rows")

	d.configure(fmt.Sprintf("[sinks.rows.postgres]\ndsn = \"postgres://u@%s/d\"\ntable = \"t\"\n", freeAddress(t)))
	change(t, d.path("forebay.toml"), func(text []byte) []byte {
		return bytes.Replace(text, []byte(d.kafka.ListenAddrs()[0]), []byte(freeAddress(t)), 1)
	})
	d.says(0, "", "clicks: not checkable: cannot read from Kafka", "rows: not checkable: .*cannot connect")
}

func TestAuditReadsFilesBack(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "one", "two\n\"lines\"", "", "one")
	sinks := d.inDir(`[sinks]
plain.file = { dir = "DIR/plain", encoding = "utf8" }
split.file = { dir = "DIR/split", compression = "zstd", path = "dt={day}", hideState = true }
raw.file = { dir = "DIR/raw", format = "raw" }
whole.file = { dir = "DIR/whole", format = "parquet", compression = "snappy" }
csv.file = { dir = "DIR/csv", format = "csv", compression = "gzip" }
csv.mapping.columns = [{ name = "v", value = "value" }]
typed.file = { dir = "DIR/typed", format = "parquet", types = { d = "DECIMAL(30,2)" } }
typed.mapping.columns = [{ name = "z", value = "offset > 1" }, { name = "d", value = "offset * 2" }, { name = "f", value = "0.5" }, { name = "n", value = "nil" }]
`)
	stop := d.run(sinks)
	d.says(0, "", "(?s)(: equal, 4 .*){7}")
	stop()

	first := func(folder string) string {
		names, err := filepath.Glob(d.path(folder + "/batch-*"))
		d.must(err)
		return names[0]
	}
	change(t, first("plain"), func(text []byte) []byte { return bytes.Replace(text, []byte("one"), []byte("uno"), 1) })
	change(t, first("raw"), func(text []byte) []byte { return append(text, "one\n"...) })
	d.must(os.Remove(first("split/*")))
	d.must(os.Truncate(first("whole"), 100))
	d.configure(strings.NewReplacer("offset * 2", "offset * 7", `format = "csv"`, `format = "parquet"`).Replace(sinks))
	d.says(1, "", "plain: differs.*\n.*different values: clicks/0 offset 0\n", "forebay replay -c replay.toml --sink plain --from 0-1 --to 0-1 --as-delivered`",
		"raw: differs.*\n.*duplicated", "split: differs.*\n.*absent", "parquet cannot be decoded",
		"3 rows matching no record", "absent: clicks/0 offsets 1 to 3", "csv: not checkable.*\n.*different format")
}

func TestAuditRaisesNoFalseAlarm(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "1", "bad", "2")
	producer, err := kgo.NewClient(kgo.SeedBrokers(d.kafka.ListenAddrs()...), kgo.TransactionalID("tx"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	d.must(err)
	defer producer.Close()
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		d.must(producer.BeginTransaction())
		d.must(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "clicks", Value: []byte("3")}).FirstErr())
		d.must(producer.EndTransaction(t.Context(), end))
	}
	parks := strings.NewReplacer("rows", "parks", `"t"`, `"parks"`, "int(value)", "1 * int(value)").Replace(auditedRows)
	sinks := d.inDir(auditedRows + `refused = "sink:dead"` + parks + `refused = "park"
[sinks.dead]
sqlite = { path = "DIR/out.db", table = "dead" }
`)
	stop := d.run(sinks)
	d.says(0, "", "clicks: equal, 4 ", "rows: equal, 3 ", "parks: equal, 3 ", "dead: equal, 1 ")
	stop()

	d.run(strings.Replace(sinks, "1 * int(value)", `value == 'bad' ? 0 : int(value)`, 1) + d.inDir("[sinks.late]\nstartFrom = \"newest\"\nfile.dir = \"DIR/late\"\n"))
	d.says(0, "", "late: not checkable", "parks: equal, 3 ")
	d.order("parked redrive --all")
	d.says(0, "", "parks: equal, 4 ")

	d.order("sinks pause parks")
	status, err := d.client.Status(t.Context())
	d.must(err)
	next := status.Lanes[0].Sinks[2].Cursor // that of parks
	d.order("offsets set clicks --partition 0 --to 2")
	d.produce(0, "4")
	d.says(0, "", "clicks: equal, 5 ", "rows: equal, 4 ", "late: equal, 3 ", "have not been delivered yet")
	d.says(0, "--since "+next, "rows: equal, 3 .*\n.*additional rows.*: 2")

	_, err = kadm.NewClient(d.cl).DeleteRecords(t.Context(), kadm.Offsets{"clicks": {0: {Topic: "clicks", At: 2}}})
	d.must(err)
	d.says(0, "", "clicks: equal, 3 .*\n.*only in the log.*: 2")
	d.exec("INSERT INTO t VALUES (0, 2, 2)")
	d.says(1, "", "duplicated: clicks/0 offset 2\n")
}

func TestAuditOfPostsOnEveryNode(t *testing.T) {
	t.Parallel()
	g := newPostGateway(t, 3, postFiles)
	for _, n := range g.nodes {
		n.start()
	}
	for i := range 4 {
		g.nodes[0].post(fmt.Sprint("key", i), "one")
	}
	for _, n := range g.nodes {
		g.await(n.name+" finds the posts in the files", func() bool {
			n.awaitReady()
			out := g.command("audit", "-c", n.config())
			return strings.Contains(out, "files: equal, 4 ") && strings.Contains(out, "web:events: not checkable: the topic's records were received over HTTP")
		})
	}
}
