package internal_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// allowed lists the rooms that each room may import, besides those of anyRoom. The rooms of the
// pipeline do not import one another: gateway/internal/node joins them.
var allowed = map[string][]string{
	"receiver":  {"internal/base/hint", "internal/base/kafkaauth", "internal/base/setting", "internal/record"},
	"wal":       {"internal/storage/logfile", "internal/storage/repair"},
	"replicate": {"internal/base/hold", "internal/storage/lanefile", "internal/record", "internal/storage/repair/stopped"},
	"batcher":   {"internal/record"},
	"sinks":     {"internal/base/kafkaauth", "internal/record", "internal/base/setting", "internal/test/testserver"},

	"internal/storage/datadir":        {"internal/storage/lanefile", "replicate"},
	"internal/storage/lanefile":       {"replicate"},
	"internal/storage/logfile":        {},
	"internal/storage/repair":         {"internal/storage/logfile"},
	"internal/storage/repair/stopped": {"internal/storage/lanefile", "replicate"},
	"internal/storage/repair/mend": {
		"internal/storage/datadir", "internal/storage/lanefile", "internal/storage/logfile", "internal/storage/repair", "replicate",
	},
	"gateway/internal/offline": {
		"gateway/internal/config", "internal/storage/datadir", "internal/base/hint", "internal/storage/lanefile", "internal/storage/logfile",
		"internal/record", "internal/storage/repair", "internal/storage/repair/mend", "internal/storage/repair/stopped", "replicate",
	},

	"gateway/internal/admin":  {"internal/base/certs", "internal/base/hint", "internal/base/hold", "internal/record"},
	"gateway/internal/config": {"internal/base/hint", "internal/record", "internal/base/setting", "sinks"},
	"gateway/internal/destinations": {
		"internal/record", "gateway/internal/config", "internal/base/setting", "batcher", "replicate", "sinks",
	},
	"gateway/internal/dryrun":          {"gateway/internal/config", "internal/storage/datadir", "gateway/internal/node", "internal/record", "gateway/internal/offline", "sinks"},
	"gateway/internal/cluster/forward": {"internal/record", "gateway/internal/admin", "replicate"},
	"gateway/internal/page":            {"gateway/internal/admin", "internal/record"},
	"internal/base/kafkaauth":          {"internal/base/setting"},
	"gateway/internal/cluster/reload":  {"gateway/internal/admin", "gateway/internal/config", "gateway/internal/cluster/forward", "internal/record"},
	"gateway/internal/support":         {"internal/record", "gateway/internal/admin"},
	"gateway/internal/cluster/membership": {
		"gateway/internal/admin", "gateway/internal/config", "internal/storage/datadir", "gateway/internal/cluster/forward", "internal/record",
		"replicate",
	},

	"gateway/internal/support/gather": {
		"gateway/internal/admin", "gateway/internal/config", "internal/storage/datadir", "gateway/internal/node",
		"gateway/internal/offline", "gateway/internal/support",
	},

	"internal/base/advice":          {},
	"gateway/internal/backpressure": {},
	"internal/base/certs":           {},
	"internal/base/dirs":            {},
	"internal/base/hint":            {},
	"internal/base/hold":            {},
	"internal/base/logwriter":       {},
	"internal/base/metrics":         {},
	"internal/record":               {},
	"internal/base/retry":           {},
	"internal/base/setting":         {},
	"internal/base/system":          {},
	"internal/base/systemd":         {},
	"internal/base/terminal":        {},
}

// anyRoom lists small rooms that every room may import.
var anyRoom = []string{
	"internal/base/advice", "internal/base/dirs", "internal/base/metrics", "internal/base/retry", "internal/base/system",
}

// allowedInTests lists the further rooms that a room's tests may import.
var allowedInTests = map[string][]string{
	"receiver":                            {"replicate"},
	"gateway/internal/admin":              {"gateway/internal/page"},
	"gateway/internal/cluster/membership": {"wal"},
	"internal/storage/repair":             {"wal"},
	"internal/storage/repair/mend":        {"wal"},
	"gateway/internal/offline":            {"wal"},
	"sinks":                               {"gateway/internal/e2e"},
}

func TestImportsGoOneWay(t *testing.T) {
	checkImports(t, `{{join .Imports " "}}`, nil)
	checkImports(t, `{{join .TestImports " "}} {{join .XTestImports " "}}`, allowedInTests)
}

// TestRepairNeedsNeitherNodeNorLiveLog also follows the imports through other rooms.
func TestRepairNeedsNeitherNodeNorLiveLog(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-f",
		`{{.ImportPath}}: {{join .Deps " "}}`, "forebay/internal/storage/repair/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	if len(out) == 0 {
		t.Fatal("no package was looked at")
	}
	for line := range strings.Lines(string(out)) {
		path, deps, _ := strings.Cut(line, ":")
		for dep := range strings.FieldsSeq(deps) {
			if room := roomOf(dep); room == "wal" || room == "gateway/internal/node" {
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
	if strings.HasPrefix(path, "internal/storage/repair/") {
		return path // These import more than package repair, which wal imports.
	}
	if strings.HasPrefix(path, "gateway/internal/support/") {
		return path // These import more than package support, which gateway/internal/node imports.
	}
	if parts[0] == "internal" && len(parts) > 1 {
		return parts[0] + "/" + parts[1]
	}
	return parts[0]
}
