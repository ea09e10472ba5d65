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
	gateway  = "gateway/internal/"
	cluster  = gateway + "cluster/"
	delivery = gateway + "delivery/"
	inspect  = gateway + "inspect/"
	recovery = gateway + "recovery/"
	server   = gateway + "server/"
	setup    = gateway + "setup/"
	storage  = "internal/storage/"
)

// allowed lists the rooms that each room may import, besides those of the ground. A package
// belongs to the nearest room around it. The rooms of the pipeline do not import one another: the
// node joins them. Go itself keeps everything outside gateway/ from importing gateway/internal.
var allowed = map[string][]string{
	"cmd/forebay": {"gateway"},

	server + "admin":              {"internal/api"},
	gateway + "node/backpressure": {},
	gateway + "config":            {"sinks"},
	delivery + "backfill":         {delivery + "positions", delivery + "sinkstate", "batcher", "internal/api", "receiver", "replicate", "sinks"},
	delivery + "hiding":           {gateway + "config", delivery + "sinkbuild", "internal/typed", "sinks"},
	delivery + "destinations":     {delivery + "deletions", delivery + "aging", delivery + "sinkstate", delivery + "backfill", gateway + "config", delivery + "hiding", delivery + "logpoint", delivery + "positions", delivery + "sinkbuild", delivery + "upserts", "batcher", "internal/api", "internal/readback", "replicate", "sinks"},
	gateway + "test/recoverytest": {"internal/api"},
	delivery + "deletions":        {delivery + "positions", delivery + "sinkstate", "internal/api", "replicate"},
	delivery + "aging":            {gateway + "config", delivery + "sinkbuild", "internal/typed", "sinks"},
	delivery + "topictables":      {gateway + "config"},
	delivery + "sinkstate":        {"replicate"},
	delivery + "upserts":          {delivery + "aging", "internal/readback"},
	gateway + "node/drain":        {cluster + "forward", "batcher", "internal/api", "replicate"},
	setup + "dryrun":              {gateway + "config", recovery + "waltool", delivery + "hiding", delivery + "sinkbuild", "internal/typed", storage + "datadir", "sinks"},
	server + "listen":             {storage + "datadir"},
	delivery + "logpoint":         {delivery + "positions", "replicate"},
	setup + "topicsample":         {gateway + "config", delivery + "topicinfo", "receiver"},
	delivery + "topicinfo":        {gateway + "config", "receiver", "sinks"},
	server + "page":               {"internal/api"},
	delivery + "positions":        {delivery + "sinkstate", "internal/api", "receiver", "replicate"},
	server + "httpingest":         {server + "admin", gateway + "config", server + "listen", gateway + "config/resources", "internal/api", "receiver", "replicate"},
	gateway + "config/resources":  {gateway + "config", storage + "datadir", "replicate", "sinks"},
	recovery + "redrive": {
		delivery + "deletions", delivery + "backfill", gateway + "config", delivery + "destinations", delivery + "positions", delivery + "sinkbuild", delivery + "sinkstate",
		"internal/api", "internal/readback", "replicate",
	},
	recovery + "rewind": {
		delivery + "deletions", delivery + "aging", delivery + "topictables", "receiver", cluster + "forward", delivery + "backfill", gateway + "config", delivery + "destinations", delivery + "logpoint", delivery + "positions",
		delivery + "sinkbuild", delivery + "upserts", "internal/api", "internal/readback", "internal/typed", "replicate", "sinks",
	},
	setup + "connect":      {gateway + "config", setup + "tomldoc", setup + "topicsample", "internal/typed", "sinks"},
	setup + "tomldoc":      {setup + "dryrun"},
	setup + "scaffold":     {gateway + "config", setup + "connect", setup + "dryrun", setup + "tomldoc", setup + "topicsample", setup + "validate", "sinks"},
	delivery + "sinkbuild": {gateway + "config", "internal/poison", "internal/readback", "internal/api", "internal/typed", "sinks"},
	inspect + "display":    {"internal/api"},
	inspect + "statusview": {inspect + "display", "internal/api"},
	inspect + "support":    {gateway + "config/resources", "internal/api"},
	inspect + "support/gather": {
		gateway + "config", recovery + "waltool", inspect + "support", "internal/api", storage + "datadir",
	},
	inspect + "recordview": {
		delivery + "deletions", delivery + "backfill", cluster + "forward", gateway + "config", delivery + "destinations", delivery + "positions", delivery + "sinkbuild",
		"internal/api", "internal/typed", "replicate", "sinks",
	},
	recovery + "audit": {
		"internal/storage/datadir",
		delivery + "deletions", delivery + "aging", delivery + "topictables", gateway + "config", delivery + "destinations", delivery + "logpoint", recovery + "waltool", delivery + "positions",
		delivery + "backfill", delivery + "sinkbuild", "internal/api", "internal/readback", "receiver", "replicate", "sinks",
	},
	recovery + "audit/continuous": {
		delivery + "deletions", recovery + "audit", gateway + "config", delivery + "backfill", delivery + "destinations", delivery + "positions",
		delivery + "sinkbuild", "internal/api", "replicate", "sinks",
	},
	recovery + "waltool": {
		gateway + "config", storage + "datadir", storage + "lanefile", storage + "logfile", storage + "repair",
		storage + "repair/stopped", "replicate",
	},
	recovery + "adopt": {
		delivery + "deletions", delivery + "backfill", cluster + "membership", gateway + "config", delivery + "destinations", delivery + "hiding", recovery + "waltool", delivery + "positions",
		delivery + "sinkbuild", delivery + "sinkstate", "internal/api", "internal/readback", storage + "datadir", storage + "repair/stopped",
		"receiver", "replicate", "sinks",
	},
	recovery + "replay": {
		delivery + "deletions", delivery + "aging", gateway + "config", delivery + "destinations", delivery + "hiding", delivery + "logpoint", recovery + "waltool", delivery + "topicinfo",
		delivery + "positions", delivery + "sinkbuild", "internal/api", storage + "datadir", "receiver", "sinks",
	},
	setup + "validate": {
		gateway + "config", delivery + "destinations", delivery + "hiding", setup + "rehearsal", setup + "topicsample", delivery + "topicinfo", delivery + "sinkbuild",
		"internal/readback", storage + "datadir", storage + "repair/stopped", "receiver", "replicate", "sinks", "wal",
	},
	setup + "rehearsal":    {"internal/readback", "internal/typed", "sinks"},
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
var ground = []string{"internal/base", "internal/notice", "internal/record", "internal/selection"}

// free lists the rooms that join others, or test them together. They may import anything.
var free = []string{
	"gateway", gateway + "cli", gateway + "node", gateway + "describe", gateway + "test/e2e", gateway + "test/opstest",
	"internal/test", "bench", "ops",
}

// allowedInTests lists the further rooms that a room's tests may import, besides internal/test.
var allowedInTests = map[string][]string{
	"receiver":              {"replicate"},
	"replicate":             {"wal"},
	server + "admin":        {server + "page"},
	recovery + "adopt":      {"gateway", gateway + "node", delivery + "topicinfo", "wal"},
	recovery + "waltool":    {"wal"},
	recovery + "replay":     {"replicate", "wal"},
	server + "page":         {server + "admin", "replicate"},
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

// layers numbers the groups of gateway/internal, as the diagram in ARCHITECTURE.md does.
var layers = map[string]int{
	"config": 1, "cluster": 2, "delivery": 2, "recovery": 3, "inspect": 4, "server": 4, "setup": 4, "node": 5, "cli": 6,
	"describe": 7, "test": 7,
}

func TestGatewayGroupsImportOnlyLowerLayers(t *testing.T) {
	groupOf := func(pkg string) (group string, inGateway bool) {
		rest, inGateway := strings.CutPrefix(pkg, gateway)
		group, _, _ = strings.Cut(rest, "/")
		return group, inGateway
	}
	for pkg, imports := range list(t, `{{join .Imports " "}}`, "forebay/"+gateway+"...") {
		own, _ := groupOf(pkg)
		if layers[own] == 0 {
			t.Errorf("%s is in none of the groups of ARCHITECTURE.md", pkg)
		}
		for _, imported := range imports {
			if other, inGateway := groupOf(imported); inGateway && other != own && layers[other] >= layers[own] {
				t.Errorf("%s imports %s, which is not in a lower layer", pkg, imported)
			}
		}
	}
}

// TestRepairNeedsNeitherNodeNorLiveLog also follows the imports through other rooms.
func TestRepairNeedsNeitherNodeNorLiveLog(t *testing.T) {
	for pkg, deps := range list(t, `{{join .Deps " "}}`, "forebay/"+storage+"repair/...", "forebay/"+recovery+"waltool") {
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
