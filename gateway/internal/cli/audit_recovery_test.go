package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/gateway/internal/recovery/audit"
	"forebay/internal/record"
)

func TestAuditNamesEachPartitionOnce(t *testing.T) {
	d := &audit.Difference{Kind: audit.Absent, Count: 24, Ranges: []record.Range{{Topic: "t", Partition: 2, First: 4, Last: 6}}}
	for i := range int64(20) {
		d.Ranges = append(d.Ranges, record.Range{Topic: "t", First: 2 * i, Last: 2 * i})
	}
	d.Ranges = append(d.Ranges, record.Range{Topic: "t", Partition: 1, First: 7, Last: 7})
	const want = "24 records absent: t/0 offsets 0, 2, 4, 6, …; t/1 offset 7; t/2 offsets 4 to 6 (use --output json for more)"
	if got := auditDifference(d); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestAuditProvesNoMoreThanItCompared(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "1")
	stop := d.run(d.inDir(auditedRows))
	d.says(0, "", "rows: equal, 1 ", `Verified for these batches: topic clicks, sink rows\.\n$`)
	d.produce(0, "2")
	d.says(0, "", "rows: equal, 2 ")
	d.order("sinks rewind rows --to 0-2")
	d.exec("DELETE FROM t WHERE n = 2")
	d.says(0, "", "rows: not checkable: the sink's rewind is not finished")
	d.order("sinks resume rows")
	d.says(0, "", "rows: equal, 2 ")
	d.says(0, "--since 0-2", "before --since were not compared")
	stop()

	d.must(os.RemoveAll(d.path("data")))
	var out bytes.Buffer
	if (&program{out: &out, err: &out}).run(bounded(t), []string{"operator", "adopt", "-c", d.path("forebay.toml")}) != exitOK {
		t.Fatal(&out)
	}
	d.produce(0, "3")
	d.run(d.inDir(auditedRows))
	d.says(0, "", "rows: equal, 1 ", "before the adoption were not compared")
	d.says(0, "-o json", `"notCompared": "beforeAdoption"`)
	d.says(exitUnproved, "--strict", "Not verified: records delivered before the adoption")
	d.says(0, "--strict --since oldest")
	d.says(1, "--since 1h", "before the adoption at .*without --since")
	if said, _, _ := d.command("trace clicks 0 0"); !strings.Contains(said, "adoption") {
		t.Errorf("the trace says: %s", said)
	}

	d.exec("INSERT INTO t VALUES (0, 2, 77)") // as of an earlier topic of that name
	d.says(exitUnproved, "--strict --since oldest", "rows: equal", "offsets that also have other rows: 1")
	d.exec("UPDATE t SET n = 78 WHERE n = 3")
	d.says(1, "", "could delete rows that would not be redelivered: these offsets have more rows", "forebay replay")
	d.exec("DELETE FROM t")
	d.says(1, "", "rewind rows --to oldest ")
}

func TestTheAdvisedReplayRestoresFilesWithRefusalsAndLetters(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "1", "bad", "2") // wherever the cuts fall, the damage spans the bad one
	d.run(d.inDir(`[sinks]
dead.file.dir = "DIR/dead"
picky.file.dir = "DIR/picky"
picky.refused = "sink:dead"
picky.mapping.value = "string(int(value))"
`))
	d.says(0, "", "dead: equal, 1 ", "picky: equal, 2 ")
	settings, err := os.ReadFile(d.path("forebay.toml"))
	d.must(err)
	for _, sink := range []string{"dead", "picky"} {
		d.moveBatches(d.path(sink), t.TempDir())
		d.says(1, "--sink "+sink, "--as-delivered`\n.*Replace the old files with the new ones")
		elsewhere := strings.ReplaceAll(string(settings), d.path(sink), d.path("new-"+sink))
		d.must(os.WriteFile(d.path("replay.toml"), []byte(elsewhere), 0o600))
		var out bytes.Buffer
		args := []string{"replay", "-c", d.path("replay.toml"), "--sink", sink, "--from", "oldest", "--as-delivered"}
		if (&program{out: &out, err: &out}).run(bounded(t), args) != exitOK {
			t.Fatal(&out)
		}
		d.moveBatches(d.path("new-"+sink), d.path(sink))
	}
	d.says(0, "", "dead: equal, 1 ", "picky: equal, 2 ")
}

func (d auditHarness) moveBatches(from, to string) {
	files, err := filepath.Glob(filepath.Join(from, "batch-*"))
	d.must(err)
	for _, file := range files {
		d.must(os.Rename(file, filepath.Join(to, filepath.Base(file))))
	}
}

func TestAuditAdvisesNoRewindThatWouldBeRefused(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "1")
	sinks := d.inDir(auditedRows)
	stop := d.run(sinks)
	d.says(0, "", "rows: equal, 1 ")
	d.order("offsets set clicks --partition 0 --to 0")
	d.produce(0, "2")
	d.says(0, "", "rows: equal, 2 ")
	stop()
	d.exec("DELETE FROM t WHERE n = 2")
	d.says(1, "", "rewind rows --to oldest --apply")
	d.configure(strings.Replace(sinks, `!= "0"`, `!= "1"`, 1))
	d.says(1, "", "earlier mapping", "repair: If the current filter is correct.*\n  or: ")
	d.configure(strings.Replace(sinks, "int(value)", "int(key)", 1))
	d.says(1, "", "repair: The current mapping refuses.*\n\n")
}
