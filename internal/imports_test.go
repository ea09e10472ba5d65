package internal_test

import (
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

// The floors' paths.
const (
	gateway = "gateway/internal/"
	cluster = gateway + "cluster/"
	storage = "internal/storage/"
)

// allowed lists the rooms that each room may import, besides those of the ground. A package
// belongs to the nearest room around it. The rooms of the pipeline do not import one another: the
// node joins them. Go itself keeps everything outside gateway/ from importing gateway/internal.
var allowed = map[string][]string{
	"cmd/forebay": {"gateway"},

	gateway + "admin":        {"internal/api"},
	gateway + "backpressure": {},
	gateway + "config":       {"sinks"},
	gateway + "backfill":     {gateway + "positions", "batcher", "internal/api", "receiver", "replicate", "sinks"},
	gateway + "destinations": {gateway + "backfill", gateway + "config", gateway + "logpoint", gateway + "positions", gateway + "sinkbuild", gateway + "upserts", "batcher", "internal/readback", "replicate", "sinks"},
	gateway + "recoverytest": {"internal/api"},
	gateway + "upserts":      {"internal/readback"},
	gateway + "drain":        {cluster + "forward", "batcher", "internal/api", "replicate"},
	gateway + "dryrun":       {gateway + "config", gateway + "offline", gateway + "sinkbuild", "internal/typed", storage + "datadir", "sinks"},
	gateway + "listen":       {storage + "datadir"},
	gateway + "logpoint":     {gateway + "positions", "replicate"},
	gateway + "newest":       {gateway + "config", gateway + "origins", "receiver"},
	gateway + "origins":      {gateway + "config", "receiver", "sinks"},
	gateway + "page":         {"internal/api"},
	gateway + "positions":    {"internal/api", "receiver", "replicate"},
	gateway + "posts":        {gateway + "admin", gateway + "config", gateway + "listen", gateway + "resources", "internal/api", "receiver", "replicate"},
	gateway + "resources":    {gateway + "config", storage + "datadir", "replicate", "sinks"},
	gateway + "rewind": {
		"receiver", cluster + "forward", gateway + "backfill", gateway + "config", gateway + "destinations", gateway + "logpoint", gateway + "positions",
		gateway + "sinkbuild", gateway + "upserts", "internal/api", "internal/readback", "replicate", "sinks",
	},
	gateway + "scaffold":  {gateway + "config", gateway + "dryrun", gateway + "newest", gateway + "validate", "sinks"},
	gateway + "sinkbuild": {gateway + "config", "internal/poison", "internal/readback", "internal/api", "sinks"},
	gateway + "support":   {gateway + "resources", "internal/api"},
	gateway + "support/gather": {
		gateway + "config", gateway + "offline", gateway + "support", "internal/api", storage + "datadir",
	},
	gateway + "peek": {
		gateway + "backfill", cluster + "forward", gateway + "config", gateway + "destinations", gateway + "positions", gateway + "sinkbuild",
		"internal/api", "replicate", "sinks",
	},
	gateway + "audit": {
		gateway + "config", gateway + "destinations", gateway + "logpoint", gateway + "offline", gateway + "positions",
		gateway + "backfill", gateway + "sinkbuild", "internal/readback", "receiver", "sinks",
	},
	gateway + "offline": {
		gateway + "config", storage + "datadir", storage + "lanefile", storage + "logfile", storage + "repair",
		storage + "repair/stopped", "replicate",
	},
	gateway + "adopt": {
		gateway + "backfill", cluster + "membership", gateway + "config", gateway + "destinations", gateway + "offline", gateway + "positions",
		gateway + "sinkbuild", "internal/api", storage + "datadir", storage + "repair/stopped", "receiver", "replicate", "sinks",
	},
	gateway + "replay": {
		gateway + "config", gateway + "destinations", gateway + "logpoint", gateway + "offline", gateway + "origins",
		gateway + "positions", gateway + "sinkbuild", "internal/api", storage + "datadir", "receiver", "sinks",
	},
	gateway + "validate": {
		gateway + "config", gateway + "destinations", gateway + "newest", gateway + "origins", gateway + "sinkbuild",
		storage + "datadir", storage + "repair/stopped", "receiver", "replicate", "sinks", "wal",
	},
	cluster + "forward":    {"internal/api", "replicate"},
	cluster + "membership": {cluster + "forward", gateway + "config", "internal/api", storage + "datadir", "replicate"},
	cluster + "reload":     {cluster + "forward", gateway + "config", "internal/api"},

	"receiver":  {},
	"wal":       {storage + "logfile", storage + "repair"},
	"replicate": {storage + "lanefile", storage + "repair/stopped"},
	"batcher":   {"internal/poison"},
	"sinks":     {"internal/poison", "internal/readback", "internal/typed"},

	storage + "logfile": {},
	storage + "repair":  {storage + "logfile"},
	"internal/base":     {},
	"internal/poison":   {},
	"internal/readback": {},
	"internal/record":   {},
	"internal/typed":    {},

	// The rooms below are not on the floor that their imports suggest.

	// The demo was released at this path. A forward here could not import gateway/internal.
	"cmd/forebay/demo": {"internal/api"},
	// The demo and the benchmarks call the API, so its types and client stay outside gateway/.
	"internal/api": {},
	// These names of 0.2 forward to repair/mend, which keeps that and datadir outside gateway/.
	"replicate/mend":        {storage + "logfile", storage + "repair", storage + "repair/mend"},
	storage + "repair/mend": {storage + "datadir", storage + "lanefile", storage + "logfile", storage + "repair", "replicate"},
	storage + "datadir":     {storage + "lanefile", "replicate"},
	// Package replicate imports these two, and forwards released names to them. They need only its
	// subpackages state and peer.
	storage + "lanefile":       {"replicate"},
	storage + "repair/stopped": {storage + "lanefile", "replicate"},
}

// ground lists the rooms that every room may import.
var ground = []string{"internal/base", "internal/record"}

// free lists the rooms that join others, or test them together. They may import anything.
var free = []string{
	"gateway", gateway + "cli", gateway + "node", gateway + "describe", gateway + "e2e", gateway + "opstest",
	"internal/test", "bench", "ops",
}

// allowedInTests lists the further rooms that a room's tests may import, besides internal/test.
var allowedInTests = map[string][]string{
	"receiver":              {"replicate"},
	gateway + "admin":       {gateway + "page"},
	gateway + "adopt":       {"gateway", gateway + "node", gateway + "origins", "wal"},
	gateway + "audit":       {"replicate"},
	gateway + "offline":     {"wal"},
	gateway + "replay":      {"replicate", "wal"},
	gateway + "page":        {gateway + "admin", "replicate"},
	cluster + "membership":  {"wal"},
	cluster + "reload":      {"sinks"},
	storage + "repair":      {"wal"},
	storage + "repair/mend": {"wal", "replicate/mend"},
}

func TestImportsGoOneWay(t *testing.T) {
	seen := map[string]bool{}
	for pkg, imports := range list(t, `{{join .Imports " "}}`, "forebay/...") {
		seen[roomOf(pkg)] = true
		checkImports(t, pkg, imports, strings.HasSuffix(pkg, "test"))
	}
	for pkg, imports := range list(t, `{{join .TestImports " "}} {{join .XTestImports " "}}`, "forebay/...") {
		checkImports(t, pkg, imports, true)
	}
	for room := range allowed {
		if !seen[room] {
			t.Errorf("room %s has no package", room)
		}
	}
}

// TestRepairNeedsNeitherNodeNorLiveLog also follows the imports through other rooms.
func TestRepairNeedsNeitherNodeNorLiveLog(t *testing.T) {
	for pkg, deps := range list(t, `{{join .Deps " "}}`, "forebay/"+storage+"repair/...", "forebay/"+gateway+"offline") {
		for _, dep := range deps {
			if room := roomOf(dep); room == "wal" || room == gateway+"node" {
				t.Errorf("%s depends on %s", pkg, dep)
			}
		}
	}
}

func checkImports(t *testing.T, pkg string, imports []string, inTests bool) {
	t.Helper()
	room := roomOf(pkg)
	if slices.Contains(free, room) {
		return
	}
	may := slices.Concat([]string{room}, ground, allowed[room])
	if inTests {
		may = slices.Concat(may, allowedInTests[room], []string{"internal/test"})
	}
	for _, imported := range imports {
		if !slices.Contains(may, roomOf(imported)) {
			t.Errorf("%s imports %s: %s may import only %v of ours", pkg, imported, room, may[1:])
		}
	}
}

// list maps each package to those of ours that a template of `go list` prints for it. The paths
// lack the module's name.
func list(t *testing.T, template string, patterns ...string) map[string][]string {
	t.Helper()
	args := append([]string{"list", "-f", "{{.ImportPath}} " + template}, patterns...)
	out, err := exec.CommandContext(t.Context(), "go", args...).Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("listing %v: %q, %v", patterns, out, err)
	}
	packages := map[string][]string{}
	for line := range strings.Lines(string(out)) {
		var ours []string
		for field := range strings.FieldsSeq(line) {
			if pkg, ok := strings.CutPrefix(field, "forebay/"); ok {
				ours = append(ours, pkg)
			}
		}
		packages[ours[0]] = ours[1:]
	}
	return packages
}

// roomOf finds a package's room. An unlisted package is a room that may import only the ground.
func roomOf(pkg string) string {
	for dir := pkg; dir != "." && dir+"/" != gateway; dir = path.Dir(dir) {
		if _, listed := allowed[dir]; listed || slices.Contains(free, dir) {
			return dir
		}
	}
	return pkg
}

func TestOnlyKafkaLogsInByKafkaauth(t *testing.T) {
	for pkg, deps := range list(t, `{{join .Deps " "}}`, "forebay/sinks/internal/...", "forebay/sinks/s3", "forebay/sinks/registry") {
		if slices.Contains(deps, "internal/base/kafkaauth") {
			t.Errorf("%s depends on kafkaauth", pkg)
		}
	}
}
