package internal_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// allowed lists the rooms that each room may import, besides those of anyRoom. The rooms of the
// pipeline do not import one another: internal/node joins them.
var allowed = map[string][]string{
	"receiver":  {"internal/hint", "internal/kafkaauth", "internal/setting", "internal/record"},
	"wal":       {"internal/logfile", "internal/repair"},
	"replicate": {"internal/hold", "internal/lanefile", "internal/record", "internal/repair/stopped"},
	"batcher":   {"internal/record"},
	"sinks":     {"internal/kafkaauth", "internal/record", "internal/setting", "internal/testserver"},

	"internal/datadir":        {"internal/lanefile", "replicate"},
	"internal/lanefile":       {"replicate"},
	"internal/logfile":        {},
	"internal/repair":         {"internal/logfile"},
	"internal/repair/stopped": {"internal/lanefile", "replicate"},
	"internal/repair/mend": {
		"internal/datadir", "internal/lanefile", "internal/logfile", "internal/repair", "replicate",
	},
	"internal/repair/offline": {
		"internal/config", "internal/datadir", "internal/hint", "internal/lanefile", "internal/logfile",
		"internal/record", "internal/repair", "internal/repair/mend", "internal/repair/stopped", "replicate",
	},

	"internal/admin":  {"internal/certs", "internal/hint", "internal/hold", "internal/record"},
	"internal/config": {"internal/hint", "internal/record", "internal/setting", "sinks"},
	"internal/destinations": {
		"internal/record", "internal/config", "internal/setting", "batcher", "replicate", "sinks",
	},
	"internal/dryrun":    {"internal/config", "internal/datadir", "internal/node", "internal/record", "internal/repair/offline", "sinks"},
	"internal/forward":   {"internal/record", "internal/admin", "replicate"},
	"internal/page":      {"internal/admin", "internal/record"},
	"internal/kafkaauth": {"internal/setting"},
	"internal/reload":    {"internal/admin", "internal/config", "internal/forward", "internal/record"},
	"internal/support":   {"internal/record", "internal/admin"},
	"internal/membership": {
		"internal/admin", "internal/config", "internal/datadir", "internal/forward", "internal/record",
		"replicate",
	},

	"internal/support/gather": {
		"internal/admin", "internal/config", "internal/datadir", "internal/node",
		"internal/repair/offline", "internal/support",
	},

	"internal/advice":       {},
	"internal/backpressure": {},
	"internal/certs":        {},
	"internal/dirs":         {},
	"internal/hint":         {},
	"internal/hold":         {},
	"internal/logwriter":    {},
	"internal/metrics":      {},
	"internal/record":       {},
	"internal/retry":        {},
	"internal/setting":      {},
	"internal/system":       {},
	"internal/systemd":      {},
	"internal/terminal":     {},
}

// anyRoom lists small rooms that every room may import.
var anyRoom = []string{
	"internal/advice", "internal/dirs", "internal/metrics", "internal/retry", "internal/system",
}

// allowedInTests lists the further rooms that a room's tests may import.
var allowedInTests = map[string][]string{
	"receiver":                {"replicate"},
	"internal/admin":          {"internal/page"},
	"internal/membership":     {"wal"},
	"internal/repair":         {"wal"},
	"internal/repair/mend":    {"wal"},
	"internal/repair/offline": {"wal"},
	"sinks":                   {"internal/e2e"},
}

func TestImportsGoOneWay(t *testing.T) {
	checkImports(t, `{{join .Imports " "}}`, nil)
	checkImports(t, `{{join .TestImports " "}} {{join .XTestImports " "}}`, allowedInTests)
}

// TestRepairNeedsNeitherNodeNorLiveLog also follows the imports through other rooms.
func TestRepairNeedsNeitherNodeNorLiveLog(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-f",
		`{{.ImportPath}}: {{join .Deps " "}}`, "forebay/internal/repair/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	if len(out) == 0 {
		t.Fatal("no package was looked at")
	}
	for line := range strings.Lines(string(out)) {
		path, deps, _ := strings.Cut(line, ":")
		for dep := range strings.FieldsSeq(deps) {
			if room := roomOf(dep); room == "wal" || room == "internal/node" {
				t.Errorf("%s depends on %s", path, dep)
			}
		}
	}
}

// checkImports checks the imports that a template of `go list` prints.
func checkImports(t *testing.T, template string, further map[string][]string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-f",
		"{{.ImportPath}}: "+template, "forebay/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for line := range strings.Lines(string(out)) {
		path, imports, _ := strings.Cut(strings.TrimSpace(line), ":")
		room := roomOf(path)
		may, bound := allowed[room]
		if !bound {
			continue
		}
		seen[room] = true
		may = slices.Concat(may, further[room])
		for imported := range strings.FieldsSeq(imports) {
			target := roomOf(imported)
			if target == "" || target == room || slices.Contains(may, target) || slices.Contains(anyRoom, target) {
				continue
			}
			t.Errorf("%s imports %s: %s may import only %v of ours", path, imported, room, may)
		}
	}
	for room := range allowed {
		if !seen[room] {
			t.Errorf("no package of room %s was looked at", room)
		}
	}
}

// roomOf maps an import path of ours to its room, anything else to "".
func roomOf(path string) string {
	path, ours := strings.CutPrefix(path, "forebay/")
	if !ours {
		return ""
	}
	parts := strings.Split(path, "/")
	if strings.HasPrefix(path, "internal/repair/") {
		return path // These import more than package repair, which wal imports.
	}
	if strings.HasPrefix(path, "internal/support/") {
		return path // These import more than package support, which internal/node imports.
	}
	if parts[0] == "internal" && len(parts) > 1 {
		return parts[0] + "/" + parts[1]
	}
	return parts[0]
}
