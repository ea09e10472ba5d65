package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"forebay/internal/api"
)

// groupCommand returns the only command of the worst group of problems, once it has that many.
func (d *harness) groupCommand(problems int) string {
	d.t.Helper()
	var groups []api.ProblemGroup
	d.await(fmt.Sprint(problems, " problems with one code"), func() bool {
		status, _ := d.client.Status(d.t.Context())
		groups = status.ProblemGroups()
		return len(groups) > 0 && groups[0].Count == problems
	})
	return strings.TrimPrefix(only(d.t, groups[0].Help, "forebay "), "forebay ")
}

func TestTheCommandOfAGroupResumesAllOfItsSinks(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	sinks := fmt.Sprintf("[sinks.kept]\nacknowledge = [\"sinkPaused\"]\nfile.dir = %q\n", d.path("kept"))
	for _, name := range []string{"a", "b", "c"} {
		sinks += fmt.Sprintf("[sinks.%s]\nfile.dir = %q\nmapping.value = 'split(value, \"|\")[1]'\n", name, d.path(name))
	}
	d.run(sinks)
	d.order("sinks pause kept")
	d.produce(0, "no second part")
	command := d.groupCommand(3)
	d.configure(strings.ReplaceAll(sinks, "[1]", "[0]"))
	d.order(command)
	d.awaitSinks("idle", 2, "a", "b", "c")

	d.order("sinks pause a")
	d.order("sinks pause c")
	command = d.groupCommand(2)
	if out, errs, _ := d.command(command + " --dry-run"); !containsAll(out, []string{"sink a can be resumed", "sink c can be resumed"}) {
		t.Errorf("the dry run: %s%s", out, errs)
	}
	for _, want := range []string{"sink a resumed\nsink c resumed\n", "no sink has a problem with the code sinkPaused\n"} {
		if out, errs, code := d.command(command); code != exitOK || out != want {
			t.Errorf("exit code %d, want %q: %s%s", code, want, out, errs)
		}
	}
	d.awaitSinks("paused", 1, "kept")
}

func TestResumeContinuesAfterASinkThatFails(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "1")
	d.run(d.inDir(auditedRows) + fmt.Sprintf("\n[sinks.z.file]\ndir = %q\n", d.path("z")))
	d.awaitSinks("idle", 2, "rows", "z")
	d.order("sinks pause z")
	out, errs, code := d.command("sinks resume none z other -o json")
	var report sinkResults[resumedSink]
	d.must(json.Unmarshal([]byte(out), &report))
	if code != exitFailure || len(report.Sinks) != 1 || len(report.Failed) != 2 || !strings.HasSuffix(errs, "failed for 2 of 3 sinks: none, other\n") {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
	d.awaitSinks("idle", 2, "z")

	// The rows are gone, so the node itself would accept a resume.
	d.order("sinks rewind rows --to oldest")
	d.exec("DELETE FROM t")
	d.order("sinks pause z")
	out, errs, code = d.command("sinks resume --code sinkPaused")
	if code != exitFailure || out != "sink z resumed\n" || !strings.Contains(errs, "sink rows: not resumed") {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
	d.awaitSinks("paused", 1, "rows")
}

func TestResumeRefusesAnUnclearSelection(t *testing.T) {
	for _, args := range []string{"", "--code=", "a --code sinkPaused", "--code unstoredField", "--code sinkFailed --accept-missing"} {
		if code, _, errs := forebay(t, "", strings.Fields("sinks resume --addr 127.0.0.1:1 "+args)...); code != exitUsage {
			t.Errorf("%q: exit code %d, %s", args, code, errs)
		}
	}
}
