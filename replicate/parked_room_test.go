package replicate

import (
	"sync/atomic"
	"testing"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// park has a sink refuse the first record of the open batch, which is then delivered without it.
func (l *lane) park(offset int64) {
	l.t.Helper()
	n := l.cut()
	if err := l.term.Refuse(l.t.Context(), "files", n, false, []record.Refusal{refusal(offset)}); err != nil {
		l.t.Fatal(err)
	}
	l.done("files", n)
}

// TestARoomThatHasToBeMadeFirstIsNotCountedOn: a due batch waits for the copies of its parked
// records, and intake waits for the batch.
func TestARoomThatHasToBeMadeFirstIsNotCountedOn(t *testing.T) {
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	cfg.MaxBatches = 5
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	release := store.hold(state.Encode(state.Copy{})[0])
	defer release()
	l.mustAppend(seal(t, "a", 0, 2, 10))
	l.park(0)
	for i := range int64(4) {
		l.mustAppend(seal(t, "a", 2+i, 1, 10))
		// The last cut makes the first batch due, and nothing is stored after it.
		n := l.cut()
		if i < 3 {
			l.done("files", n)
		}
	}
	l.awaitHeld(HeldMaxBatches)
	release()
	l.awaitHeld("")
}

// TestParkedRecordsAreCopiedOnAFullDisk: other programs have filled the disk beyond HardFree. The
// batches that could free space wait for a copy.
func TestParkedRecordsAreCopiedOnAFullDisk(t *testing.T) {
	t.Parallel()
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	var size atomic.Int64
	size.Store(100 << 20)
	cfg.Free = func() (uint64, error) { return uint64(max(size.Load()-store.Bytes(), 0)), nil }
	cfg.MinFree, cfg.HardFree = 60<<20, 30<<20
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	l.mustAppend(seal(t, "a", 0, 2, 10))
	n := l.cut()
	for i := range int64(8) {
		l.mustAppend(seal(t, "a", 2+i, 1, 4<<20))
	}
	last := l.cut()
	size.Store(52 << 20) // some 20 MiB are free
	l.awaitHeld(HeldMinFree)
	if err := l.term.Refuse(t.Context(), "files", n, false, []record.Refusal{refusal(0)}); err != nil {
		t.Fatal(err)
	}
	l.done("files", n)
	l.done("files", last)
	l.eventually("the log to give back what it held", func() bool { return store.Bytes() < 10<<20 })
}

// TestCopiesOfParkedRecordsHoldNoDeliveredLog: the log after an old copy counts as kept. So more
// batches are released, until it pays to copy the record again.
func TestCopiesOfParkedRecordsHoldNoDeliveredLog(t *testing.T) {
	t.Parallel()
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	cfg.MaxBytes, cfg.ParkedMaxBytes = 2<<20, 1<<20
	cfg.SnapshotBytes = 20_000
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	l.mustAppend(seal(t, "a", 0, 1, 200_000))
	l.park(0)
	for i := range int64(250) {
		l.mustAppend(seal(t, "a", 1+i, 1, 20_000)) // hangs if intake stays held
		l.done("files", l.cut())
		l.space.measure()
	}
}
