package cli

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestEveryCommandThatAsksANodeTakesItsFile(t *testing.T) {
	t.Parallel()
	for left := []*cobra.Command{new(program).root()}; len(left) > 0; left = append(left[1:], left[0].Commands()...) {
		if c := left[0]; c.Flags().Lookup("addr") != nil && c.Flags().ShorthandLookup("c") == nil {
			t.Errorf("%s has no -c", c.CommandPath())
		}
	}
}

func TestCommandsFindTheNodeInItsFile(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	d.run(fmt.Sprintf("[sinks.files.file]\ndir = %q\n", d.path("files")))
	file := d.path("forebay.toml")
	says := func(line string, wantCode int, words ...string) {
		t.Helper()
		var out bytes.Buffer
		code := (&program{out: &out, err: &out}).run(t.Context(), append(strings.Fields(line), "-c", file))
		for _, w := range words {
			if code != wantCode || !strings.Contains(out.String(), w) {
				t.Errorf("%s: want exit code %d and %q, got %d:\n%s", line, wantCode, w, code, &out)
			}
		}
	}
	d.edit("[node]", "[node]\ntoken = \"a-token\"")
	d.edit("[sinks.files.file]", "[sinks.files]\nmapping.columns = [{ name = 'v', value = 'value' }]\n[sinks.files.file]\nformat = 'csv'")
	says("config reload --dry-run -o json", exitOK, `"warnings"`, "formulas")
	says("config reload", exitOK, "reloaded on n1", "forebay: warning: sinks.files: spreadsheets evaluate CSV text")

	d.edit("'csv'", "'${env:FOREBAY_ONLY_THE_SERVICE_HAS_IT}'")
	says("sinks pause files", exitOK, "files")
	d.awaitSinks("paused", 1, "files")
	says("status", exitOK, "forebay sinks resume files -c "+file)
	says("config reload", exitBadConfig, "FOREBAY_ONLY_THE_SERVICE_HAS_IT")

	d.edit("a-token", "${file:not-for-this-user}")
	says("sinks resume files", exitFailure, "requires the token")
	d.edit("[node]", "[nod]") // the default address may be another gateway's
	says("status", exitBadConfig, "nod")
}
