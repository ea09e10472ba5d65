package e2e_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"slices"
)

// rehearsed is a sink's result in the output of forebay validate.
type rehearsed struct {
	Sink        string
	Compared    int
	Differences []struct{ Kind, Column string }
}

// rehearse returns the results for a configuration file, and whether the command has succeeded.
func (n *newcomer) rehearse(path string) (_ []rehearsed, isValid bool) {
	cmd := exec.CommandContext(n.t.Context(), program(n.t), "validate", "--connect", "--fail-on-difference", "-o", "json", "-c", path)
	cmd.Dir = n.dir
	out, err := cmd.Output()
	var result struct{ Rehearsals []rehearsed }
	must(n.t, json.Unmarshal(out, &result))
	var whole struct{ Rehearsals json.RawMessage }
	must(n.t, json.Unmarshal(out, &whole))
	n.t.Logf("the rehearsals of %s: %s", path, regexp.MustCompile(`\s+`).ReplaceAll(whole.Rehearsals, []byte(" ")))
	return result.Rehearsals, err == nil
}

// checkRehearsals expects no difference to the real connectors' rows, until the imported conventions are removed.
func (in *installation) checkRehearsals(n *newcomer) {
	t, g := in.t, n.nodes[0]
	results, isValid := n.rehearse(g.path("forebay.toml"))
	if !isValid || len(results) < len(in.connectors) {
		t.Errorf("the rehearsal has %d results for %d connectors, and its success is %v", len(results), len(in.connectors), isValid)
	}
	for _, r := range results {
		if r.Compared == 0 || len(r.Differences) > 0 {
			t.Errorf("sink %s: %d records were compared, with the differences %v", r.Sink, r.Compared, r.Differences)
		}
	}

	conventions := regexp.MustCompile(`(?m)^(logicalTypes|jsonText|timeOffsets) .*$`)
	must(t, os.WriteFile(g.path("usual.toml"), conventions.ReplaceAll([]byte(read(t, g.path("forebay.toml"))), nil), 0o600))
	results, isValid = n.rehearse(g.path("usual.toml"))
	var found []string
	for _, r := range results {
		for _, d := range r.Differences {
			found = append(found, r.Sink+" "+d.Kind+" "+d.Column)
		}
	}
	for _, want := range []string{"made_by_value value details", "made_by_value value arrived", "grown_avro refused ", "lake_quiet refused "} {
		if isValid || !slices.Contains(found, want) {
			t.Errorf("without the conventions, the success is %v, and %q is not among %q", isValid, want, found)
		}
	}
}
