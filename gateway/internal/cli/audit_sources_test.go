package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/gateway/internal/recovery/audit"
)

// damagedSinks write to DIR/out.db and below DIR/out. The tables picky and pickykeys reject the value 4.
const damagedSinks = `
[sinks.rows]
sqlite = { path = "DIR/out.db", table = "rows" }
mapping.when = "value != nil"
mapping.columns = [{ name = "p", value = "partition" }, { name = "o", value = "offset" }, { name = "n", value = "int(value)" }]
[sinks.picky]
refused = "park"
sqlite = { path = "DIR/out.db", table = "picky" }
mapping.columns = [{ name = "p", value = "partition" }, { name = "o", value = "offset" }, { name = "n", value = "value" }]
[sinks.keys]
sqlite = { path = "DIR/out.db", table = "keys", mode = "upsert", key = ["k"], deleteOnNil = true }
mapping.columns = [{ name = "k", value = "string(key)" }, { name = "n", value = "int(value)" }]
[sinks.pickykeys]
refused = "park"
sqlite = { path = "DIR/out.db", table = "pickykeys", mode = "upsert", key = ["k"], deleteOnNil = true }
mapping.columns = [{ name = "k", value = "string(key)" }, { name = "n", value = "int(value)" }]
[sinks.versions]
sqlite = { path = "DIR/out.db", table = "versions", mode = "upsert", key = ["k"], version = "n" }
mapping.when = "value != nil"
mapping.columns = [{ name = "k", value = "string(key)" }, { name = "n", value = "int(value)" },
  { name = "t", value = "topic" }, { name = "p", value = "partition" }, { name = "o", value = "offset" }]
[sinks.partial]
sqlite = { path = "DIR/out.db", table = "partial", mode = "upsert", key = ["k"], absent = "keep" }
mapping.when = "value != nil"
mapping.value = 'toJSON({"n": int(value)})'
mapping.fields = "json"
mapping.columns = [{ name = "k", value = "string(key)" }]
[sinks.lines]
file = { dir = "DIR/out/lines", encoding = "utf8" }
[sinks.raw]
file = { dir = "DIR/out/raw", format = "raw" }
mapping.when = "value != nil"
[sinks.parquet]
file = { dir = "DIR/out/parquet", format = "parquet" }
`

// mishap changes the destinations or the configuration of a stopped node.
type mishap func(d auditHarness)

func bySQL(statements string) mishap { return func(d auditHarness) { d.exec(statements) } }

func inConfig(old, text string) mishap {
	return func(d auditHarness) { d.configure(d.inDir(strings.ReplaceAll(damagedSinks, old, text))) }
}

// inFile edits the first batch file of a sink that contains a text. A nil result removes the file.
func inFile(sink, containing string, edit func([]byte) []byte) mishap {
	return func(d auditHarness) {
		names, err := filepath.Glob(d.path("out/" + sink + "/batch-*"))
		d.must(err)
		for _, name := range names {
			text, err := os.ReadFile(name)
			d.must(err)
			if !bytes.Contains(text, []byte(containing)) {
				continue
			}
			d.must(os.Remove(name))
			if text = edit(text); text != nil {
				d.must(os.WriteFile(name, text, 0o600))
			}
			return
		}
		d.t.Fatalf("no file of sink %s contains %q", sink, containing)
	}
}

func appended(line string) func([]byte) []byte {
	return func(text []byte) []byte { return append(text, line+"\n"...) }
}

func replaced(old, text string) func([]byte) []byte {
	return func(in []byte) []byte { return bytes.Replace(in, []byte(old), []byte(text), 1) }
}

func together(damages ...mishap) mishap {
	return func(d auditHarness) {
		for _, apply := range damages {
			apply(d)
		}
	}
}

// findings sums up a strict audit of one sink: its differences, and what it has not proved.
func (d auditHarness) findings(sink, flags string) string {
	d.t.Helper()
	out, errs, code := d.command("audit --strict --wait 0s -o json -c " + d.path("forebay.toml") + " --sink " + sink + " " + flags)
	var report audit.Report
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		d.t.Fatalf("the audit prints no report: %v\n%s", err, errs)
	}
	check := report.Checks[len(report.Checks)-1]
	var found []string
	wantCode := exitOK
	for _, u := range check.Unproved {
		found = append(found, "unproved "+u.What)
		wantCode = exitUnproved
	}
	for _, difference := range check.Differences {
		text := fmt.Sprint(difference.Count, " ", difference.Kind)
		for _, r := range difference.Ranges {
			text += fmt.Sprintf(" %d-%d", r.First, r.Last)
		}
		found = append(found, text)
		wantCode = exitFailure
	}
	if code != wantCode {
		d.t.Errorf("the audit exits with %d, want %d:\n%s", code, wantCode, out)
	}
	slices.Sort(found)
	return cmp.Or(strings.Join(found, ", "), "proved")
}

// keepFiles returns a function that restores the destinations and the configuration.
func (d auditHarness) keepFiles() (restore func()) {
	kept := d.t.TempDir()
	d.must(os.CopyFS(kept, os.DirFS(d.path("out"))))
	d.exec("PRAGMA wal_checkpoint(TRUNCATE)") // sinks that close at the same moment each leave that to the other
	database, err := os.ReadFile(d.path("out.db"))
	d.must(err)
	return func() {
		d.must(os.RemoveAll(d.path("out")))
		d.must(os.CopyFS(d.path("out"), os.DirFS(kept)))
		d.must(os.WriteFile(d.path("out.db"), database, 0o600))
		d.configure(d.inDir(damagedSinks))
	}
}

type damageCase struct {
	name, sink, flags string
	damage            mishap
	want              string
	// fromKafka is set only if Kafka knows less or more than the log. The audit's DESIGN.md has the reasons.
	fromKafka string
}

func (d auditHarness) auditBothWays(cases []damageCase) {
	restore := d.keepFiles()
	for _, c := range cases {
		if c.damage != nil {
			c.damage(d)
		}
		if got := d.findings(c.sink, c.flags); got != c.want {
			d.t.Errorf("%s, %s: the log gives %q, want %q", c.sink, c.name, got, c.want)
		}
		if got, want := d.findings(c.sink, fromKafka+c.flags), cmp.Or(c.fromKafka, c.want); got != want {
			d.t.Errorf("%s, %s: Kafka gives %q, want %q", c.sink, c.name, got, want)
		}
		restore()
	}
}

func TestBothAuditsJudgeTheSameDamage(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.exec(`CREATE TABLE picky (p INTEGER, o INTEGER, n TEXT CHECK (CAST(n AS INTEGER) != 4));
		CREATE TABLE pickykeys (k TEXT PRIMARY KEY, n INTEGER CHECK (n != 4));
		CREATE TABLE partial (k TEXT PRIMARY KEY, n INTEGER, note TEXT)`)
	d.keyed("old", "1")
	stop := d.run(d.inDir(damagedSinks))
	d.says(exitOK, "", "(?s)(: equal, 1 .*){10}")
	since := "--since " + time.Now().Format(time.RFC3339Nano)

	// These records get the offsets 1 to 7, of which 3 is aborted.
	transaction := func(id string) auditHarness {
		cl, err := kgo.NewClient(kgo.SeedBrokers(d.kafka.ListenAddrs()...), kgo.TransactionalID(id), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		d.must(err)
		t.Cleanup(cl.Close)
		d.must(cl.BeginTransaction())
		return auditHarness{&harness{t: t, cl: cl}}
	}
	committed := transaction("committed")
	aborted := transaction("aborted")
	committed.keyed("a", "2", "b", "3")
	aborted.keyed("x", "9")
	committed.keyed("b", "4", "c", "5", "c", "", "d", "6")
	d.must(aborted.cl.EndTransaction(t.Context(), kgo.TryAbort))
	d.must(committed.cl.EndTransaction(t.Context(), kgo.TryCommit))
	d.says(exitOK, "--sink rows", "clicks: equal, 7 ")
	d.says(exitUnproved, "--strict --wait 2m")
	stop()

	const stray, refused = "unproved rows whose key no record has", "unproved refused records"
	const line = `{"topic":"clicks","partition":0,"offset":%d,"timestamp":1}`
	half := func(text []byte) []byte { return text[:len(text)/2] }
	gone := func([]byte) []byte { return nil }
	otherMapping := inConfig("int(value)", "0 + int(value)")
	d.auditBothWays([]damageCase{
		{sink: "rows", name: "no damage", want: "proved"},
		{sink: "rows", name: "missing row", damage: bySQL("DELETE FROM rows WHERE o = 2"), want: "1 absent 2-2"},
		{sink: "rows", name: "missing first row", damage: bySQL("DELETE FROM rows WHERE o = 0"), want: "1 absent 0-0"},
		{sink: "rows", name: "repeated row", damage: bySQL("INSERT INTO rows VALUES (0, 2, 3)"), want: "1 repeated 2-2"},
		{sink: "rows", name: "changed value", damage: bySQL("UPDATE rows SET n = 9 WHERE o = 2"), want: "1 changed 2-2"},
		{sink: "rows", name: "row of a filtered record", damage: bySQL("INSERT INTO rows VALUES (0, 6, 0)"), want: "1 filtered 6-6"},
		{sink: "rows", name: "row of an aborted record", damage: bySQL("INSERT INTO rows VALUES (0, 3, 9)"), want: "proved", fromKafka: "1 unknown 3-3"},
		{sink: "rows", name: "row beyond the range", damage: bySQL("INSERT INTO rows VALUES (0, 99, 9)"), want: "proved"},
		{sink: "rows", name: "mapping that refuses a delivered record", damage: inConfig("int(value)", "int(int(value) == 3 ? key : value)"), want: "1 refused 2-2"},
		{
			sink: "rows", name: "mapping that refuses a missing record",
			damage: together(inConfig("int(value)", "int(int(value) == 3 ? key : value)"), bySQL("DELETE FROM rows WHERE o = 2")),
			want:   "unproved records that today's mapping refuses", fromKafka: refused,
		},
		{sink: "picky", name: "refused record", want: refused},
		{sink: "picky", name: "missing row beside a refusal", damage: bySQL("DELETE FROM picky WHERE o = 5"), want: "1 absent 5-5, " + refused},

		{sink: "lines", name: "no damage", want: "proved"},
		{sink: "lines", name: "changed value", damage: inFile("lines", `"3"`, replaced(`"3"`, `"9"`)), want: "1 changed 2-2"},
		{sink: "lines", name: "missing file", damage: inFile("lines", "", gone), want: "1 absent 0-0"},
		{sink: "lines", name: "second line of an offset", damage: inFile("lines", `"3"`, appended(fmt.Sprintf(line, 2))), want: "1 repeated 2-2"},
		{sink: "lines", name: "line of an aborted record", damage: inFile("lines", `"3"`, appended(fmt.Sprintf(line, 3))), want: "1 unknown", fromKafka: "1 unknown 3-3"},
		{sink: "lines", name: "line beyond the range", damage: inFile("lines", `"3"`, appended(fmt.Sprintf(line, 99))), want: "1 unknown", fromKafka: "proved"},
		{sink: "lines", name: "undecodable line", damage: inFile("lines", `"3"`, appended("?")), want: "1 unknown"},
		{sink: "lines", name: "undecodable line after --since", flags: since, damage: inFile("lines", `"3"`, appended("?")), want: "1 unknown"},
		{
			sink: "lines", name: "undecodable line before --since", flags: since, damage: inFile("lines", "", appended("?")),
			want: "proved", fromKafka: "unproved lines or files that cannot be decoded",
		},
		{sink: "parquet", name: "truncated file", damage: inFile("parquet", "", half), want: "1 absent 0-0, 1 unknown"},
		{sink: "raw", name: "no damage", want: "proved"},
		{sink: "raw", name: "changed value", damage: inFile("raw", "3", replaced("3", "9")), want: "1 absent 2-2, 1 unknown"},
		{sink: "raw", name: "repeated line", damage: inFile("raw", "3", appended("3")), want: "1 repeated 2-2"},
		{sink: "raw", name: "foreign line", damage: inFile("raw", "3", appended("?")), want: "1 unknown"},
		{
			sink: "raw", name: "foreign line after --since", flags: since, damage: inFile("raw", "3", appended("?")),
			want: "1 unknown", fromKafka: "unproved rows beyond Kafka's records",
		},
		{
			sink: "raw", name: "line in the file of another batch", damage: together(inFile("raw", "3", replaced("3\n", "")), inFile("raw", "", appended("3"))),
			want: "1 absent 2-2, 1 unknown", fromKafka: "proved",
		},
		{
			sink: "raw", name: "files of another format", damage: inConfig(`format = "raw"`, `format = "jsonl"`),
			want: "unproved batches in another format", fromKafka: "unproved not checkable",
		},

		{sink: "keys", name: "no damage", want: "proved"},
		{sink: "keys", name: "missing key", damage: bySQL("DELETE FROM keys WHERE k = 'b'"), want: "1 absent 4-4"},
		{sink: "keys", name: "stale value", damage: bySQL("UPDATE keys SET n = 3 WHERE k = 'b'"), want: "1 changed 4-4"},
		{sink: "keys", name: "deleted key that is still there", damage: bySQL("INSERT INTO keys VALUES ('c', 5)"), want: "1 deleted 6-6"},
		{sink: "keys", name: "foreign key", damage: bySQL("INSERT INTO keys VALUES ('x', 9)"), want: stray},
		{sink: "keys", name: "foreign key with --since oldest", flags: "--since oldest", damage: bySQL("INSERT INTO keys VALUES ('x', 9)"), want: "proved"},
		{sink: "keys", name: "older key", flags: since, want: "proved"},
		{sink: "keys", name: "older key after a new mapping", flags: since, damage: otherMapping, want: stray},
		{
			sink: "keys", name: "key in another spelling", damage: bySQL("UPDATE keys SET k = 'B' WHERE k = 'b'"),
			want: "unproved keys that the destination may take for others, " + stray,
		},
		{sink: "pickykeys", name: "refused record", want: refused},
		{sink: "versions", name: "stale version", damage: bySQL("UPDATE versions SET n = 3, o = 2 WHERE k = 'b'"), want: "1 changed 4-4"},
		{sink: "versions", name: "greater version", damage: bySQL("UPDATE versions SET n = 9 WHERE k = 'b'"), want: "1 ahead 4-4"},
		{sink: "versions", name: "greater version from another key's record", damage: bySQL("UPDATE versions SET n = 9, o = 1 WHERE k = 'b'"), want: "1 ahead 4-4"},
		{sink: "versions", name: "greater version from an older record", flags: since, damage: bySQL("UPDATE versions SET n = 9, o = 0 WHERE k = 'b'"), want: "proved"},
		{
			sink: "versions", name: "the same after a new mapping", flags: since, damage: together(otherMapping, bySQL("UPDATE versions SET n = 9, o = 0 WHERE k = 'b'")),
			want: "unproved rows that keep other values than their records have",
		},
		{sink: "versions", name: "foreign key that names a record", damage: bySQL("INSERT INTO versions VALUES ('x', 2, 'clicks', 0, 1)"), want: stray},
		{sink: "versions", name: "key of an earlier mapping", damage: together(otherMapping, bySQL("INSERT INTO versions VALUES ('x', 2, 'clicks', 0, 1)")), want: "1 unknown"},
		{sink: "versions", name: "foreign key beyond the range", damage: bySQL("INSERT INTO versions VALUES ('x', 2, 'clicks', 0, 99)"), want: stray},
		{sink: "versions", name: "key of another topic", damage: bySQL("INSERT INTO versions VALUES ('x', 2, 'other', 0, 1)"), want: stray, fromKafka: "proved"},
		{sink: "partial", name: "another writer's value", damage: bySQL("UPDATE partial SET note = 'x'"), want: "proved"},
		{sink: "partial", name: "value of an earlier mapping", damage: together(otherMapping, bySQL("UPDATE partial SET note = 'x'")), want: "unproved rows with values that no record sets"},
	})

	stop = d.start()
	d.order("offsets set clicks --partition 0 --to 7")
	d.keyed("e", "7")
	d.says(exitOK, "--sink rows", "clicks: equal, 8 ")
	d.says(exitUnproved, "--strict --wait 2m")
	stop()
	d.says(exitOK, fromKafka+"--sink rows", "rows: equal, 7 ")
	const shared = "unproved offsets that also have other rows"
	d.auditBothWays([]damageCase{
		{sink: "rows", name: "second reading", want: "proved", fromKafka: shared},
		{sink: "rows", name: "one row for two readings", damage: bySQL("DELETE FROM rows WHERE o = 7; INSERT INTO rows VALUES (0, 7, 6)"), want: "1 absent 7-7", fromKafka: "proved"},
		{sink: "rows", name: "three rows for two readings", damage: bySQL("INSERT INTO rows VALUES (0, 7, 6)"), want: "1 repeated 7-7"},
	})
}
