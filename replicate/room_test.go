package replicate

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"forebay/internal/record"
	"forebay/replicate/keep"
)

// addSink gives the lane a sink with its cursor at the oldest batch.
func (l *lane) addSink(name string) {
	l.t.Helper()
	if err := l.term.AddSink(l.t.Context(), name, "somewhere", false); err != nil {
		l.t.Fatal(err)
	}
}

// awaitHeld waits until intake is held for this reason.
func (l *lane) awaitHeld(want string) {
	l.t.Helper()
	l.eventually("intake held by \""+want+"\"", func() bool { got, _ := l.term.Held(); return got == want })
}

// awaitRelease waits until the first batch is released. Intake opens earlier, as soon as the
// release is due.
func (l *lane) awaitRelease() {
	l.t.Helper()
	l.eventually("a release", func() bool { return l.FirstSeq() > 1 })
}

// TestIntakeIsHeldAtMaxBytes: undelivered batches fill the log, so intake is held. Cuts and done
// entries still work. Intake resumes by itself when there is room.
func TestIntakeIsHeldAtMaxBytes(t *testing.T) {
	t.Parallel()
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	cfg.MaxBytes = 100_000
	cfg.SnapshotBytes = 10_000
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	next := int64(0)
	var err error
	for range 40 {
		wait := patience
		if l.space.measure() != "" { // time out early only while intake is held
			wait = 300 * time.Millisecond
		}
		ctx, cancel := context.WithTimeout(t.Context(), wait)
		outcomes := make(chan error, 1)
		err = l.term.Append(ctx, seal(t, "a", next, 1, 5_000), func(err error) { outcomes <- err })
		cancel()
		if err != nil {
			break
		}
		if err := <-outcomes; err != nil {
			t.Fatal(err)
		}
		next++
		if next%3 == 0 {
			l.cut()
		}
	}
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("a full log gave %v", err)
	}
	l.awaitHeld(HeldMaxBytes)
	if size := store.Bytes(); size < 100_000 || size > 110_000 {
		t.Errorf("held at %d bytes", size)
	}
	last := l.cut()
	for s := uint64(1); s <= last; s++ {
		if _, err := l.offsets(s); err != nil {
			t.Fatalf("undelivered batch %d: %v", s, err)
		}
		l.done("files", s)
	}
	l.awaitHeld("")
	l.mustAppend(seal(t, "a", next, 1, 5_000))
	l.awaitRelease()
	if _, err := l.offsets(1); !errors.Is(err, record.ErrReleased) {
		t.Errorf("a released batch gave %v", err)
	}
}

// TestIntakeIsHeldByAllLanesTogether: HARD-CASES 21. The limit is for the whole node. One lane may
// fill it, and then the others are held too.
func TestIntakeIsHeldByAllLanesTogether(t *testing.T) {
	t.Parallel()
	const limit = 1 << 20
	var beside atomic.Int64
	cfg := testConfig(t, t.TempDir(), newMemStore())
	cfg.Lanes = 3
	cfg.MaxBytes = limit
	cfg.Beside = func() (log, parked int64) { return beside.Load(), 0 }
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	l.mustAppend(seal(t, "a", 0, 1, limit/2)) // more than a third
	l.awaitHeld("")
	beside.Store(limit)
	l.awaitHeld(HeldMaxBytes)
	beside.Store(0)
	l.mustAppend(seal(t, "a", 1, 1, 10))
}

// TestNothingGoesForWhatIsLeaving: the log has deleted enough, but the files are still on disk. No
// lane releases a batch for the same bytes, and intake is not held for them.
func TestNothingGoesForWhatIsLeaving(t *testing.T) {
	const limit = 1 << 20
	store := newMemStore()
	store.leaving = limit
	cfg := testConfig(t, t.TempDir(), store)
	cfg.SnapshotBytes = 20_000
	cfg.MaxBytes, cfg.MinFree = limit, 2*limit
	cfg.Free = func() (uint64, error) { return uint64(3*limit - store.Bytes()), nil }
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	for i := range int64(10) {
		l.mustAppend(seal(t, "a", i, 1, 10_000))
		l.done("files", l.cut())
		if held := l.space.measure(); held != "" {
			t.Fatalf("intake is held by %q", held)
		}
	}
	if due := keep.DueByRoom(l.batchView(), l.space.limits(), l.space.usage()); due != 0 || l.FirstSeq() != 1 {
		t.Errorf("batch %d is due, and %d is the first", due, l.FirstSeq())
	}
	if size := l.LogBytes(); size != store.Bytes()-limit {
		t.Errorf("other lanes see %d bytes", size)
	}
}

// TestSteadyFlowIsNotHeld: with everything delivered, a full log makes room by itself.
func TestSteadyFlowIsNotHeld(t *testing.T) {
	t.Parallel()
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	cfg.MaxBytes = 400_000
	cfg.SnapshotBytes = 20_000
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	for i := range int64(300) {
		l.mustAppend(seal(t, "a", i, 1, 10_000))
		l.done("files", l.cut())
		l.space.measure()
	}
	l.awaitRelease()
	if kept := l.keptBatches(); kept < 10 {
		t.Errorf("only %d batches are kept", kept)
	}
}

func TestIntakeIsHeldBelowMinFree(t *testing.T) {
	t.Parallel()
	var free atomic.Uint64
	free.Store(1 << 20)
	cfg := testConfig(t, t.TempDir(), newMemStore())
	cfg.Free = func() (uint64, error) { return free.Load(), nil }
	cfg.MinFree, cfg.HardFree = 1000, 100
	l := start(t, cfg)
	l.bases("a")
	l.mustAppend(seal(t, "a", 0, 1, 10))
	_, changed := l.term.Held()
	free.Store(900)
	<-changed
	l.awaitHeld(HeldMinFree)
	l.cut() // cuts work while intake is held
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := l.term.Append(ctx, seal(t, "a", 1, 1, 10), func(error) {}); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("a block was not held: %v", err)
	}
	free.Store(1 << 20)
	l.mustAppend(seal(t, "a", 1, 1, 10))
	free.Store(0)
	l.awaitHeld(HeldMinFree)
	l.stop()
	if reason, _ := l.space.heldReason(); reason != "" {
		t.Errorf("held by %q although this node does not lead", reason)
	}
}

// TestIntakeIsHeldWhileAMajorityHasNoRoom: HARD-CASES 21. The followers store the blocks too, so
// their disks count.
func TestIntakeIsHeldWhileAMajorityHasNoRoom(t *testing.T) {
	t.Parallel()
	var free atomic.Int64 // free bytes on each of the two other nodes
	free.Store(1 << 20)
	cfg := testConfig(t, t.TempDir(), newMemStore())
	cfg.Free = func() (uint64, error) { return 1 << 20, nil }
	cfg.MinFree = 1000
	cfg.Others = func() map[string]Disk {
		d := Disk{Free: free.Load(), MinFree: 1000}
		return map[string]Disk{"n2": d, "n3": d}
	}
	l := start(t, cfg)
	l.bases("a")
	l.mustAppend(seal(t, "a", 0, 1, 10))
	free.Store(900)
	l.awaitHeld(HeldOthers + ": n2, n3")
	l.cut() // cuts work while intake is held
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := l.term.Append(ctx, seal(t, "a", 1, 1, 10), func(error) {}); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("a block was not held: %v", err)
	}
	if got := testutil.ToFloat64(l.metrics.held.WithLabelValues(HeldOthers)); got != 1 {
		t.Errorf("forebay_intake_held is %v for this reason", got)
	}
	free.Store(1 << 20)
	l.mustAppend(seal(t, "a", 1, 1, 10))
}

// TestDeliveredBatchesGoForAnotherNodesDisk: the leader releases batches although its own disk has
// room. The node that needs the room cannot release them itself.
func TestDeliveredBatchesGoForAnotherNodesDisk(t *testing.T) {
	t.Parallel()
	const minFree = 5 << 20
	var free atomic.Int64
	free.Store(1 << 30)
	cfg := testConfig(t, t.TempDir(), newMemStore())
	cfg.Free = func() (uint64, error) { return 1 << 30, nil }
	cfg.MinFree = minFree
	cfg.Others = func() map[string]Disk { return map[string]Disk{"n2": {Free: free.Load(), MinFree: minFree}, "n3": {}} }
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	for i := range int64(4) {
		l.mustAppend(seal(t, "a", i, 1, 500_000))
		l.done("files", l.cut())
	}
	if got := l.FirstSeq(); got != 1 {
		t.Fatalf("batch %d is the first, and there is room everywhere", got)
	}
	free.Store(minFree)
	l.awaitRelease()
}

// TestDrainedLogGivesTheDiskBack: the log is too small for a regular snapshot to be due. It still
// shrinks when disk space is low.
func TestDrainedLogGivesTheDiskBack(t *testing.T) {
	t.Parallel()
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	cfg.Free = func() (uint64, error) { return uint64(max(10<<20-store.Bytes(), 0)), nil }
	cfg.MinFree = 5 << 20
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	next := int64(0)
	for reason := ""; reason == ""; reason, _ = l.term.Held() {
		l.mustAppend(seal(t, "a", next, 1, 500_000))
		next++
		l.space.measure()
	}
	l.done("files", l.cut())
	l.mustAppend(seal(t, "a", next, 1, 500_000)) // waits until intake is resumed
}

// TestIntakeIsHeldWhenAReleaseFails: a due batch that cannot be released does not count as free
// room.
func TestIntakeIsHeldWhenAReleaseFails(t *testing.T) {
	t.Parallel()
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	cfg.MaxBatches = 5
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	for i := range int64(6) {
		if i == 1 { // the bytes of a parked record are damaged: its batch cannot go
			if err := l.term.Refuse(t.Context(), "files", 1, false, []record.Refusal{refusal(0)}); err != nil {
				t.Fatal(err)
			}
			ref := l.Parked()[0]
			store.mu.Lock()
			store.entries[ref.Indexes[0]-store.first].Data = nil
			store.mu.Unlock()
		}
		l.mustAppend(seal(t, "a", i, 1, 10))
		l.cut()
		if i > 0 {
			l.done("files", uint64(i))
		}
		if i == 4 {
			l.awaitHeld(HeldMaxBatches)
			break
		}
	}
	if got := l.FirstSeq(); got != 1 {
		t.Errorf("batch %d is the first", got)
	}
}

func TestIntakeIsHeldByTooManyBatches(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t, t.TempDir(), newMemStore())
	cfg.MaxBatches = 10
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	for i := range int64(10) {
		l.mustAppend(seal(t, "a", i, 1, 10))
		l.cut()
	}
	l.awaitHeld(HeldMaxBatches)
	l.done("files", 1)
	l.awaitHeld("")
	l.awaitRelease()
	if got := l.FirstSeq(); got != 2 {
		t.Errorf("first batch is %d", got)
	}
}

// TestRetentionReleasesDeliveredBatches: HARD-CASES 8. Retention is measured by the leader's
// clock.
func TestRetentionReleasesDeliveredBatches(t *testing.T) {
	var ahead atomic.Int64
	cfg := testConfig(t, t.TempDir(), newMemStore())
	began := time.Now() // the clock is frozen, so only the test ends the retention
	cfg.Clock = func() time.Time { return began.Add(time.Duration(ahead.Load())) }
	cfg.Retention = 2 * time.Second
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	for i := range int64(3) {
		l.mustAppend(seal(t, "a", i, 1, 10))
		l.cut()
	}
	l.done("files", 1)
	l.done("files", 2)
	if got := l.FirstSeq(); got != 1 {
		t.Fatalf("batch %d is the first before the retention is over", got)
	}
	ahead.Store(int64(time.Hour))
	l.eventually("two batches released", func() bool { return l.FirstSeq() == 3 })
	if diff := cmp.Diff([]int64{2}, l.mustOffsets(3)); diff != "" {
		t.Error(diff)
	}
}

// TestReleasedLogShrinksToASnapshot: HARD-CASES 10. The log keeps the entry at the floor's
// snapshot. Older snapshots are deleted.
func TestReleasedLogShrinksToASnapshot(t *testing.T) {
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	cfg.SnapshotEntries = 10
	cfg.MaxBatches = 16
	l := start(t, cfg)
	l.bases("a")
	l.addSink("files")
	for i := range int64(100) {
		l.mustAppend(seal(t, "a", i, 1, 10))
		l.done("files", l.cut())
		if i%20 == 19 {
			l.eventually("a snapshot", func() bool { return l.machine.entries.Load() < cfg.SnapshotEntries })
		}
	}
	l.eventually("the log to shrink to the floor's snapshot", func() bool {
		keep := l.snapshots.indexBelow(l.Floor())
		first, _ := store.FirstIndex()
		l.snapshots.mu.Lock()
		defer l.snapshots.mu.Unlock()
		n := len(l.snapshots.list)
		return keep > 50 && first == keep && l.snapshots.list[n-1].Meta.Index == keep
	})
}

// TestFastBlocksDoNotOutrunTheLimit: at most measureEvery bytes are admitted between two
// measurements of the log, however fast the blocks arrive.
func TestFastBlocksDoNotOutrunTheLimit(t *testing.T) {
	const maxBytes = 8 << 20
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	cfg.MaxBytes = maxBytes
	l := start(t, cfg)
	l.bases("a")
	for i := range int64(64) {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		err := l.term.Append(ctx, seal(t, "a", i, 1, 900_000), func(err error) {
			if err != nil {
				t.Error(err)
			}
		})
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if size := store.Bytes(); size > maxBytes+measureEvery+defaultInFlightBytes+1<<20 {
		t.Errorf("the log has %d bytes", size)
	}
}
