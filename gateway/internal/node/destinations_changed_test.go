package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/sinks"
)

// These tests cover the changes that people make to destinations (HARD-CASES 41 to 46).

// A destination that is restored from a copy gets the batches that it lacks. It gets no record
// twice (HARD-CASES 41).
func TestAStorePutBackFromACopyGetsWhatItLacks(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	if err := os.Mkdir(p.path("db"), 0o750); err != nil {
		t.Fatal(err)
	}
	p.sinks += p.rowsSink("db/rows.db", "")
	p.run(b, 0, 10)
	p.copied("db", "night/db")
	p.copied("files", "night/files")
	p.run(b, 10, 10)
	p.run(b, 20, 10)
	p.move("db", "gone/db")
	p.move("files", "gone/files")
	p.move("night/db", "db")
	p.move("night/files", "files")
	r := p.up()
	p.take(r, b, 30, 10)
	for _, sink := range []string{"files", "rows"} {
		if said := r.logs.lines("level=WARN", "sink="+sink, "redelivering the missing batches"); len(said) != 1 {
			t.Errorf("the log says of %s: %q", sink, said)
		}
	}
	// The same works while the node runs.
	p.copied("files", "noon/files")
	p.take(r, b, 40, 10)
	p.move("files", "gone/files2")
	p.move("noon/files", "files")
	p.take(r, b, 50, 10)
	r.stop()
	p.wantValues("files", numbers(0, 60))
	if got := p.rows("db/rows.db"); !slices.Equal(got, numbers(0, 60)) {
		t.Errorf("the rows are %q", got)
	}
}

// Nothing is delivered over a hole until an operator accepts it. Meanwhile the log keeps the
// missing batches that it still has (HARD-CASES 41).
func TestWhatTheLogHasNoMoreIsAskedFor(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	firstMissing := p.run(b, 0, 10)
	p.copied("files", "night")
	r := p.up()
	p.take(r, b, 10, 10)
	l, _ := r.view()
	gone := l.LastSeq()
	r.stop()
	p.release()
	p.run(b, 20, 10)
	p.move("files", "gone")
	p.move("night", "files")

	missing := record.ShortBatch(firstMissing) + " to " + record.ShortBatch(batchID(gone))
	for range 2 { // the second start asks as well
		r = p.start()
		s := r.awaitSink("files", "failed")
		for _, words := range []string{missing, "`forebay sinks resume files --accept-missing`"} {
			if !strings.Contains(s.LastError, words) {
				t.Errorf("the sink says %q, not %q", s.LastError, words)
			}
		}
		if want := batchID(gone + 1).String(); s.Cursor != want {
			t.Errorf("the cursor is %s, want the first batch that the log has, %s", s.Cursor, want)
		}
		await.That(t, "the node to say so", func() bool { return strings.Contains(strings.Join(r.Ready(), "\n"), missing) }, func() string { return fmt.Sprintf("%+v", r.Ready()) })
		// A plain resume does not accept the missing batches.
		if err := r.PauseSink(t.Context(), "files", false); err != nil {
			t.Fatal(err)
		}
		p.wantValues("files", numbers(0, 10))
		r.stop()
	}
	r = p.start()
	r.awaitSink("files", "failed")
	if err := r.AcceptMissing(t.Context(), "files"); err != nil {
		t.Fatal(err)
	}
	r.awaitCaughtUp()
	await.That(t, "the node to be ready", func() bool { return len(r.Ready()) == 0 }, func() string { return fmt.Sprintf("%+v", r.Ready()) })
	if err := r.AcceptMissing(t.Context(), "files"); !errors.Is(err, api.ErrConflict) {
		t.Errorf("accepting what is not missing: %v", err)
	}
	r.stop()
	p.run(b, 30, 10)
	p.wantValues("files", slices.Concat(numbers(0, 10), numbers(20, 20)))
}

// Nothing is written to the mount point of an unmounted disk. Status and readiness give the
// reason. The sink continues by itself when the disk is back (HARD-CASES 45).
func TestAnUnmountedDiskIsWaitedFor(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	if err := os.Mkdir(p.path("db"), 0o750); err != nil {
		t.Fatal(err)
	}
	p.sinks += p.rowsSink("db/rows.db", "")
	p.run(b, 0, 10)
	away := func() {
		t.Helper()
		for _, dir := range []string{"files", "db"} {
			p.move(dir, "away/"+dir)
			if err := os.Mkdir(p.path(dir), 0o750); err != nil { // the mount point
				t.Fatal(err)
			}
		}
	}
	back := func() {
		t.Helper()
		for _, dir := range []string{"files", "db"} {
			if err := os.Remove(p.path(dir)); err != nil {
				t.Errorf("something was written where no disk was mounted: %v", err)
			}
			p.move("away/"+dir, dir)
		}
	}
	said := func(r *running) {
		t.Helper()
		for _, sink := range []string{"files", "rows"} {
			await.That(t, sink+" to say so", func() bool { return strings.Contains(r.sink(sink).LastError, sinks.ErrAbsent.Error()) }, func() string { return fmt.Sprintf("%+v", r.sink(sink)) })
			await.That(t, "the node to say so", func() bool {
				return slices.ContainsFunc(r.Ready(), func(reason string) bool { return strings.HasPrefix(reason, "sink "+sink+": ") })
			}, func() string { return fmt.Sprintf("%+v", r.Ready()) })
		}
	}
	away()
	r := p.start()
	said(r)
	b.produce("clicks", 0, numbers(10, 10)...)
	r.awaitNext("clicks", 0, 20) // the intake goes on
	back()
	r.awaitCaughtUp()
	await.That(t, "the node to be ready", func() bool { return len(r.Ready()) == 0 }, func() string { return fmt.Sprintf("%+v", r.Ready()) })
	away() // the same while the node runs
	b.produce("clicks", 0, numbers(20, 10)...)
	said(r)
	back()
	r.awaitCaughtUp()
	r.stop()
	p.wantValues("files", numbers(0, 30))
	if got := p.rows("db/rows.db"); !slices.Equal(got, numbers(0, 30)) {
		t.Errorf("the rows are %q", got)
	}
}

// A sink starts over in an emptied destination after the operator runs the command that its error
// names.
func TestAnEmptyStoreIsBegunWhenToldSo(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks += p.rowsSink("rows.db", "")
	p.run(b, 0, 10)
	for _, name := range []string{"files", "rows.db", "rows.db-wal", "rows.db-shm"} {
		if err := os.RemoveAll(p.path(name)); err != nil {
			t.Fatal(err)
		}
	}
	r := p.start()
	for _, sink := range []string{"files", "rows"} {
		await.That(t, sink+" to ask", func() bool {
			return strings.Contains(r.sink(sink).LastError, "`forebay sinks resume "+sink+" --accept-missing`")
		}, func() string { return fmt.Sprintf("%+v", r.sink(sink)) })
		if err := r.AcceptMissing(t.Context(), sink); err != nil {
			t.Fatal(err)
		}
	}
	p.take(r, b, 10, 10)
	r.stop()
	p.run(b, 20, 10) // the next start does not ask again
	p.wantValues("files", numbers(10, 20))
	if got := p.rows("rows.db"); !slices.Equal(got, numbers(10, 20)) {
		t.Errorf("the rows are %q", got)
	}
}

// Consumers may take everything from a destination while the node runs. That does not stop a later
// start (HARD-CASES 45).
func TestEmptiedWhileItRuns(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	r := p.up()
	p.take(r, b, 0, 10)
	entries, err := os.ReadDir(p.path("files"))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if err := os.Remove(filepath.Join(p.path("files"), e.Name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
	}
	p.take(r, b, 10, 10)
	r.stop()
	p.run(b, 20, 10)
	p.wantValues("files", numbers(10, 20))
}

// A moved destination is recognised at its new path. The copy that was left behind is refused
// (HARD-CASES 44 and 46).
func TestADestinationIsMoved(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks += p.rowsSink("rows.db", "")
	p.run(b, 0, 10)
	old := p.sinks
	p.copied("files", "big/files")
	p.move("rows.db", "big/rows.db")
	p.sinks = strings.NewReplacer(p.path("files"), p.path("big/files"), p.path("rows.db"), p.path("big/rows.db")).Replace(old)
	p.run(b, 10, 10)
	p.run(b, 20, 10)
	p.wantValues("big/files", numbers(0, 30))
	if got := p.rows("big/rows.db"); !slices.Equal(got, numbers(0, 30)) {
		t.Errorf("the rows are %q", got)
	}
	now := p.sinks
	p.sinks = old
	_ = p.mustFail("sink files: ", p.path("files"), "is an outdated copy that was left behind", p.path("big/files"))
	p.wantValues("files", numbers(0, 10))
	p.sinks = now // this is the remedy
	p.run(b, 30, 10)
	p.wantValues("big/files", numbers(0, 40))
}

// A renamed sink continues at its cursor.
func TestASinkIsRenamed(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks += p.rowsSink("rows.db", "")
	next := p.run(b, 0, 10)
	r := p.up()
	if err := r.PauseSink(t.Context(), "rows", true); err != nil {
		t.Fatal(err)
	}
	b.produce("clicks", 0, numbers(10, 10)...)
	r.awaitDelivered("files", 20)
	r.stop()
	p.sinks = strings.NewReplacer("sinks.files", "sinks.copies", "sinks.rows", "sinks.lines").Replace(p.sinks)
	r = p.up()
	if s := r.awaitSink("lines", "paused"); s.Cursor != next.String() {
		t.Errorf("the renamed sink stands at %s", s.Cursor)
	}
	if err := r.PauseSink(t.Context(), "lines", false); err != nil {
		t.Fatal(err)
	}
	p.take(r, b, 20, 10)
	if left := r.lane0().Sinks; len(left) != 2 {
		t.Errorf("the log knows %+v", left)
	}
	r.stop()
	p.run(b, 30, 10)
	p.wantValues("files", numbers(0, 40))
	if got := p.rows("rows.db"); !slices.Equal(got, numbers(0, 40)) {
		t.Errorf("the rows are %q", got)
	}
}

// A sink's narrower list of topics applies from the next batch on. Records that were already taken
// in for the sink are still delivered.
func TestNarrowedTopicsHoldFromTheNextBatchOn(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks", "views")
	p := newPlace(t, b, "clicks", "views")
	wide := p.sinks
	r := p.up()
	if err := r.PauseSink(t.Context(), "files", true); err != nil {
		t.Fatal(err)
	}
	b.produce("views", 0, "seen")
	r.awaitNext("views", 0, 1)
	r.stop()
	p.sinks = strings.Replace(wide, "[sinks.files]", "[sinks.files]\ntopics = [\"clicks\"]", 1)
	r = p.up()
	if err := r.PauseSink(t.Context(), "files", false); err != nil {
		t.Fatal(err)
	}
	r.awaitCaughtUp()
	p.wantValues("files", []string{"seen"})
	b.produce("views", 0, "not for it")
	r.awaitNext("views", 0, 2)
	b.produce("clicks", 0, "clicked")
	r.awaitNext("clicks", 0, 1)
	r.awaitCaughtUp()
	r.stop()
	p.wantValues("files", []string{"seen", "clicked"})
}

// A parked record stays out when its batch is delivered again, even if the sink would now take it
// (HARD-CASES 41).
func TestWhatWasParkedStaysOut(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	p.sinks = p.fileSink("files", `refused = "park"`)
	p.run(b, 0, 5)
	p.copied("files", "night")
	r := p.up()
	b.produce("clicks", 0, "5", "\xff", "7")
	r.awaitNext("clicks", 0, 8)
	r.awaitCaughtUp()
	r.stop()
	p.move("files", "gone")
	p.move("night", "files")
	p.sinks = strings.Replace(p.sinks, `encoding = "utf8"`, `encoding = "base64"`, 1)
	r = p.up()
	p.take(r, b, 8, 2)
	if parked := r.parked(); len(parked) != 1 || parked[0].Offset != 6 {
		t.Errorf("parked: %+v", parked)
	}
	r.stop()
	files, err := filepath.Glob(p.path("files/batch-*"))
	if err != nil {
		t.Fatal(err)
	}
	lines := 0
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		lines += strings.Count(string(text), "\n")
		if strings.Contains(string(text), `"offset":6,`) {
			t.Errorf("%s holds the record that was parked", name)
		}
	}
	if lines != 9 {
		t.Errorf("the files hold %d records, want 9", lines)
	}
}

// A new destination needs a new sink name. The old sink keeps its cursor until it is removed.
func TestAnotherDestinationTakesAnotherName(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	next := p.run(b, 0, 10)
	p.sinks = strings.ReplaceAll(p.sinks, p.path("files"), p.path("new"))
	_ = p.mustFail("Use a new sink name for the new destination", "`forebay sinks remove files")
	p.sinks = p.fileSink("new", `startFrom = "newest"`)
	r := p.up()
	p.take(r, b, 10, 10)
	old := r.sink("files")
	if old.Configured || old.Cursor != next.String() {
		t.Errorf("the old sink shows as %+v", old)
	}
	if err := r.RemoveSink(t.Context(), "files", next, false); err != nil {
		t.Error(err)
	}
	r.stop()
	p.wantValues("new", numbers(10, 10))
	p.wantValues("files", numbers(0, 10))
	// The name is free again, so a new sink can use it with another directory.
	p.sinks += p.fileSink("files", `startFrom = "newest"`)
	p.sinks = strings.ReplaceAll(p.sinks, p.path("files"), p.path("later"))
	p.run(b, 20, 10)
	p.wantValues("later", numbers(20, 10))
}
