package cli

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestAMistakeAboutNumbersIsMendedByResume: the table was made with an INTEGER column, and
// decimals come. One word of the mapping is changed; there is no restart and no SQL.
func TestAMistakeAboutNumbersIsMendedByResume(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	stop := d.run(fmt.Sprintf(`[sinks.totals.mapping]
columns = [{ name = "page", value = 'split(value, "|")[0]' }, { name = "minutes", value = 'int(split(value, "|")[1])' }]
[sinks.totals.sqlite]
path = %q
table = "totals"
mode = "accumulate"
key = ["page"]
update = { minutes = "minutes + excluded.minutes" }
`, d.path("totals.db")))
	edit := func(from, to string) {
		t.Helper()
		change(t, d.path("forebay.toml"), func(text []byte) []byte { return bytes.Replace(text, []byte(from), []byte(to), 1) })
	}
	resume := func() {
		t.Helper()
		if _, errs, code := d.command("sinks resume totals"); code != exitOK {
			t.Fatal(errs)
		}
	}
	says := func(want string) (out string) {
		t.Helper()
		d.await("the sink to say: "+want, func() bool {
			out, _, _ = d.command("sinks list -o json")
			return strings.Contains(out, want)
		})
		return out
	}
	d.produce(0, "a|2")
	d.awaitSinks("idle", 2, "totals")
	d.produce(0, "a|1.5")
	d.awaitSinks("blocked", 2, "totals")
	says("float(x) to keep the fraction")

	edit("'int(", "'flaot(")
	resume()
	says("unknown name flaot")
	for _, two := range []struct{ from, to, first string }{
		{"'split(", "'spilt(", "unknown name spilt"},
		{"mode =", "one = 1\nflaot = 2\nmode =", "sqlite.one: unknown key"},
	} {
		edit(two.from, two.to)
		resume()
		if out := says(two.first); strings.Contains(out, "flaot") {
			t.Errorf("the status names more than the first problem: %s", out)
		}
		edit(two.to, two.from)
	}
	edit("'flaot(", "'float(")
	edit(`table = "totals"`, `table = "other"`)
	resume()
	says("destination also changed; reload the configuration or restart the node")
	edit(`table = "other"`, `table = "totals"`)
	resume()
	d.awaitSinks("idle", 3, "totals")
	if got := d.table(d.path("totals.db"), `SELECT page, minutes FROM totals`); got["a"] != "3.5" {
		t.Errorf("totals are %v, want a = 3.5", got)
	}
	stop()

	edit(`mode =`, "types = { minutes = \"INTEGER\" }\nmode =")
	if _, errs, code := d.command("validate -c " + d.path("forebay.toml")); code != exitOK || !strings.Contains(errs, `warning: sinks.totals: column "minutes" has type INTEGER`) {
		t.Errorf("validate ended with %d: %s", code, errs)
	}
}

// A resume also changes the mapping of a healthy sink, from the next batch on. Each record arrives
// once.
func TestResumeChangesTheMappingOfASinkThatIsWell(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	d.run(fmt.Sprintf("[sinks.files.mapping]\nvalue = 'lower(value)'\n[sinks.files.file]\ndir = %q\nformat = \"raw\"\n", d.path("files")))
	d.produce(0, "One")
	d.awaitSinks("idle", 2, "files")
	change(t, d.path("forebay.toml"), func(text []byte) []byte { return bytes.Replace(text, []byte("lower("), []byte("upper("), 1) })
	d.produce(0, "Two") // the file alone changes nothing
	d.awaitSinks("idle", 3, "files")
	if _, errs, code := d.command("sinks resume files"); code != exitOK {
		t.Fatal(errs)
	}
	d.produce(0, "Three")
	d.awaitSinks("idle", 4, "files")
	names, err := filepath.Glob(d.path("files/batch-*"))
	got := ""
	for _, name := range names {
		text, readErr := os.ReadFile(name)
		got, err = got+string(text), errors.Join(err, readErr)
	}
	if err != nil || got != "one\ntwo\nTHREE\n" {
		t.Errorf("the files hold %q, %v", got, err)
	}
}

// A resume also reaches a node that leads nothing, because that node may lead after the next
// fail-over.
func TestResumeReachesANodeThatLeadsNothing(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	for i := range 3 {
		f.more[i] = "lanes = 1\n"
	}
	f.start(0, 1, 2)
	f.allIsWell(f.http[0])
	for i := range 3 {
		change(t, f.config(i), func(text []byte) []byte { return append(text, "[sinks.out.mapping]\nvalue = 'upper(value)'\n"...) })
		// A dry run works on every node, and warns until all nodes have the same mapping.
		said := f.on(i, "forebay sinks resume out --dry-run")
		if !strings.Contains(said, "changed mapping") || strings.Contains(said, "might not apply the same mapping") != (i < 2) {
			t.Errorf("the dry run on n%d prints:\n%s", i+1, said)
		}
	}
	f.on(0, "forebay sinks resume out")
	for i := range 3 {
		f.says(i, "applying the sink's changed mapping")
	}
}
