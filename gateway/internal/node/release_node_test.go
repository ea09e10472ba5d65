package node

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"forebay/internal/base/release"
	"forebay/internal/test/await"
	"forebay/internal/test/releaselist"
	"forebay/replicate/state"

	"github.com/google/go-cmp/cmp"
)

// nodeData holds the data and the destinations of a release's stopped node. Its told.txt has
// what the node reported before the stop. The newest snapshot has version 2, because batch numbers
// were skipped after undelivered batches. Never change an archive. To make the archive of
// another release, run this in that release's sources:
//
//	FOREBAY_MAKE_DATA=1 go test -run TestTheDataOfANodeOfTheLastRelease ./gateway/internal/node
const nodeData = "testdata/node-%s.zip"

// A node continues with the data of each release. No delivered record is repeated, and each
// undelivered record arrives once.
func TestTheDataOfANodeOfTheLastRelease(t *testing.T) {
	t.Parallel()
	if os.Getenv("FOREBAY_MAKE_DATA") != "" {
		makeNodeData(t)
	}
	eachRelease(t, nodeData, nodeContinues)
}

func nodeContinues(t *testing.T, path string) {
	archive, err := zip.OpenReader(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = archive.Close() }()
	p := newReleasePlace(t, nil)
	if err := os.CopyFS(p.dir, archive); err != nil {
		t.Fatal(err)
	}
	want, err := fs.ReadFile(archive, "told.txt")
	if err != nil {
		t.Fatal(err)
	}
	before := p.values("files")
	r := p.start()
	told := func() string {
		var text strings.Builder
		if lane, _ := r.view(); lane != nil {
			tell(t.Context(), &text, lane)
		}
		return text.String()
	}
	await.That(t, "the log to tell what was told", func() bool { return told() == string(want) }, func() string { return cmp.Diff(string(want), told()) })
	await.That(t, "the sink to be resumed", func() bool { return r.PauseSink(t.Context(), "later", false) == nil })
	await.That(t, "what waited for a sink", func() bool { return len(p.values("later")) >= len(before) }, func() string { return fmt.Sprintf("%+v", r.sink("later")) })
	r.stop()
	p.wantValues("files", before)
	p.wantValues("later", before)
	if len(before) == 0 || !slices.IsSorted(before) {
		t.Errorf("it has %v", before)
	}
}

// newReleasePlace configures two sinks. The test pauses the sink "later".
func newReleasePlace(t *testing.T, b *broker) *place {
	t.Helper()
	p := newPlace(t, b, "clicks")
	const weak = `delivery = "at-least-once"`
	p.snapshotBytes = 4000
	p.sinks = p.fileSink("files", weak) + p.fileSink("later", weak)
	return p
}

// makeNodeData makes nodeData.
func makeNodeData(t *testing.T) {
	t.Helper()
	b := newBroker(t, 1, "clicks")
	p := newReleasePlace(t, b)
	r := p.up()
	produced := 0
	produce := func() {
		b.produce("clicks", 0, numbers(1000+produced, 20)...)
		produced += 20
		r.awaitDelivered("files", int64(produced))
	}
	// One sink still needs every batch. So no batch expires, however old the archive gets.
	if err := r.PauseSink(t.Context(), "later", true); err != nil {
		t.Fatal(err)
	}
	produce()
	lane, lead := r.view()
	if err := lead.Term.Skip(t.Context(), lane.LastSeq()+1_000_000); err != nil {
		t.Fatal(err)
	}
	for given := lane.AppliedIndex(); lane.Status().Snapshot <= given; {
		produce()
	}
	produce()
	var told strings.Builder
	tell(t.Context(), &told, lane)
	r.stop()
	err := os.WriteFile(p.path("told.txt"), []byte(told.String()), 0o600)
	if err == nil {
		err = os.Remove(p.path("data/reserve")) // a start recreates it
	}
	if err != nil {
		t.Fatal(err)
	}
	archived(t, fmt.Sprintf(nodeData, state.Newest), p.dir)
}

// archived writes a directory to a file.
func archived(t testing.TB, name, dir string) {
	t.Helper()
	file, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	w := zip.NewWriter(file)
	if err := w.AddFS(os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
}

// eachRelease runs a test on the archive of each release.
func eachRelease(t *testing.T, pattern string, test func(t *testing.T, path string)) {
	for _, r := range releaselist.All() {
		t.Run(r.Minor.String(), func(t *testing.T) {
			t.Parallel()
			test(t, fmt.Sprintf(pattern, r.Minor))
		})
	}
}

func TestTheProgramKnowsTheEntriesOfItsOwnVersion(t *testing.T) {
	if v, err := state.ParseVersion(release.Version); err != nil || v != state.Newest {
		t.Errorf("release.Version is %s and state.Newest is %s (%v): raise them together", release.Version, state.Newest, err)
	}
}
