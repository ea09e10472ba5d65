package node

import (
	"archive/zip"
	"io/fs"
	"os"
	"slices"
	"testing"
	"time"

	"forebay/internal/api"
)

// runsData holds a stopped node of 0.4 with its destinations, and the formats that came with that
// release: blocks with fingerprints, a run in a snapshot, a run in a later entry, and positions
// in a directory and in SQLite. "backup" is the directory "large" before the runs. The last record
// waits for both sinks that gather. makeRunsData made it in the sources of 0.4. Never change this
// archive.
const runsData = "testdata/runs-0.4.zip"

func newRunsPlace(t *testing.T, b *broker, gather string) *place {
	t.Helper()
	p := newPlace(t, b, "clicks")
	p.snapshotBytes = 4000
	p.retention = 250 * 365 * 24 * time.Hour
	p.sinks += p.rowsSink("rows.db", gather) + p.fileSink("large", gather)
	return p
}

// A restored destination gets the runs that the release has fixed, even without gather.
func TestRunsOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat(runsData); err != nil && os.Getenv("FOREBAY_MAKE_DATA") != "" {
		makeRunsData(t)
	}
	archive, err := zip.OpenReader(runsData)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = archive.Close() }()
	p := newRunsPlace(t, nil, "")
	if err := os.CopyFS(p.dir, archive); err != nil {
		t.Fatal(err)
	}
	all := p.values("files")
	p.move("large", "lost")
	p.move("backup", "large")
	r := p.start()
	r.awaitLead()
	p.awaitValues("large", all...)
	r.awaitCaughtUp()
	r.stop()
	if got := p.rows("rows.db"); !slices.Equal(got, all) {
		t.Errorf("the rows are %q, want %q", got, all)
	}
	before, _ := fs.Glob(os.DirFS(p.path("lost")), "batch-*")
	after, _ := fs.Glob(os.DirFS(p.path("large")), "batch-*")
	if len(after) != len(before)+1 || !slices.Equal(after[:len(before)], before) {
		t.Errorf("the files are %q, want %q and one more", after, before)
	}
}

func makeRunsData(t *testing.T) {
	t.Helper()
	b := newBroker(t, 1, "clicks")
	p := newRunsPlace(t, b, "gather.time = '1h'\n")
	r := p.up()
	p.take(r, b, 0, 1)
	p.copied("large", "backup")
	produced := 1
	produce := func() {
		b.produce("clicks", 0, numbers(produced, 1)...)
		produced++
		r.awaitDelivered("files", int64(produced))
	}
	deliverRun := func() {
		produce()
		produce()
		for _, undo := range []bool{false, true} {
			if _, err := r.Drain(t.Context(), api.DrainOrder{Undo: undo}); err != nil {
				t.Fatal(err)
			}
			r.awaitCaughtUp()
		}
	}
	deliverRun()
	lane, _ := r.view()
	for applied := lane.AppliedIndex(); lane.Status().Snapshot <= applied; {
		produce()
	}
	deliverRun()
	produce()
	r.stop()
	if err := os.Remove(p.path("data/reserve")); err != nil {
		t.Fatal(err)
	}
	archived(t, runsData, p.dir)
}
