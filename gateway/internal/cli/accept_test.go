package cli

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestTheCommandThatAMessageNames checks that a command in a message works as printed. Here the
// sink's directory is lost, and the command starts an empty one.
func TestTheCommandThatAMessageNames(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	stop := d.run(fmt.Sprintf("[sinks.files.file]\ndir = %q\nencoding = \"utf8\"\n", d.path("files")))
	d.produce(0, "one")
	d.awaitSinks("idle", 2, "files")
	if out, errs, code := d.command("sinks resume files --accept-missing"); code != exitFailure || !strings.Contains(errs, "not known to be missing any delivered batches") {
		t.Errorf("with everything there: exit code %d\n%s%s", code, out, errs)
	}
	if err := os.RemoveAll(d.path("files")); err != nil {
		t.Fatal(err)
	}
	d.produce(0, "two")
	var typed string
	d.await("the sink to name a command", func() bool {
		out, _, _ := d.command("sinks list -o json")
		if found := regexp.MustCompile("`forebay (sinks resume [^`]+)`").FindStringSubmatch(out); found != nil {
			typed = found[1]
		}
		return typed != ""
	})
	out, errs, code := d.command(typed)
	if code != exitOK || out != "sink files resumed; any records missing from its destination are skipped\n" {
		t.Errorf("%s: exit code %d\n%s%s", typed, code, out, errs)
	}
	d.awaitSinks("idle", 3, "files")
	if names, err := os.ReadDir(d.path("files")); err != nil || !strings.Contains(fmt.Sprint(names), "batch-0-00000000000000000002") {
		t.Errorf("the new directory holds %v, %v", names, err)
	}
	stop()
}
