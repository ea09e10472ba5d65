package replicate

import (
	"bytes"
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// TestLostPredecessorLooksLikeAHole: HARD-CASES 1. A block fails on the way, the
// same node leads again, and the block after it must not be accepted.
func TestLostPredecessorLooksLikeAHole(t *testing.T) {
	store := newMemStore()
	l := start(t, testConfig(t, t.TempDir(), store))
	l.bases("a")
	p0, p1, p2 := seal(t, "a", 0, 100, 10), seal(t, "a", 100, 100, 10), seal(t, "a", 200, 100, 10)
	l.mustAppend(p0)
	store.failNext()
	if err := l.append(p1); !errors.Is(err, record.ErrLeadLost) || !errors.Is(err, errDisk) {
		t.Fatalf("the lost block ended with %v", err)
	}
	if err := l.append(p2); !errors.Is(err, record.ErrLeadLost) {
		t.Fatalf("a block after the end of its term gave %v", err)
	}
	old := l.term
	l.term = l.nextTerm()
	if l.term.Number() <= old.Number() {
		t.Fatalf("term %d after %d", l.term.Number(), old.Number())
	}
	if err := l.append(p2); !errors.Is(err, record.ErrRefused) {
		t.Fatalf("the successor of a lost block ended with %v", err)
	}
	if got := l.next("a"); got != 100 {
		t.Fatalf("next is %d", got)
	}
	l.mustAppend(p1)
	l.mustAppend(p2)
	if diff := cmp.Diff(seq(0, 300), l.mustOffsets(l.cut())); diff != "" {
		t.Error(diff)
	}
}

func TestOutcomesComeInOrder(t *testing.T) {
	store := newMemStore()
	l := start(t, testConfig(t, t.TempDir(), store))
	l.bases("a")
	release := store.hold()
	defer release()
	const n = 40
	outcomes := make(chan int64, n)
	for i := range int64(n) {
		err := l.term.Append(t.Context(), seal(t, "a", i*10, 10, 5), func(err error) {
			if err != nil {
				t.Errorf("block %d: %v", i, err)
			}
			outcomes <- i
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	<-store.stall
	release()
	for i := range int64(n) {
		if got := <-outcomes; got != i {
			t.Fatalf("block %d ended when %d was due", got, i)
		}
	}
	// The blocks that waited for the first sync must have shared the second.
	if store.biggest < n/2 {
		t.Errorf("at most %d blocks shared a sync", store.biggest)
	}
}

func TestBytesInFlightAreBounded(t *testing.T) {
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	cfg.InFlightBytes = 10_000
	l := start(t, cfg)
	l.bases("a")
	release := store.hold()
	defer release()
	var outcomes atomic.Int64
	count := func(err error) {
		if err != nil {
			t.Error(err)
		}
		outcomes.Add(1)
	}
	next := int64(0)
	add := func(ctx context.Context, size int) error {
		err := l.term.Append(ctx, seal(t, "a", next, 1, size), count)
		if err == nil {
			next++
		}
		return err
	}
	for range 2 {
		if err := add(t.Context(), 4000); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := add(ctx, 4000); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("a third block was not held: %v", err)
	}
	release()
	if err := add(t.Context(), 4000); err != nil {
		t.Fatal(err)
	}
	// A block that is larger than the bound is proposed alone.
	if err := add(t.Context(), 50_000); err != nil {
		t.Fatal(err)
	}
	l.eventually("all outcomes", func() bool { return outcomes.Load() == 4 })
}

// TestBigBlocksTravelInParts: HARD-CASES 7.
func TestBigBlocksTravelInParts(t *testing.T) {
	store := newMemStore()
	l := start(t, testConfig(t, t.TempDir(), store))
	l.bases("a", "b")
	l.mustAppend(seal(t, "b", 0, 1, 10))
	big := seal(t, "a", 0, 1, 5<<20)
	if len(big) <= record.MaxEntry {
		t.Fatal("the block is not large")
	}
	l.mustAppend(big)
	l.mustAppend(seal(t, "a", 1, 3, 10))
	store.mu.Lock()
	for _, e := range store.entries {
		if len(e.Data) > record.MaxEntry {
			t.Errorf("entry %d has %d bytes", e.Index, len(e.Data))
		}
	}
	store.mu.Unlock()
	if diff := cmp.Diff([]int64{0, 0, 1, 2, 3}, l.mustOffsets(l.cut())); diff != "" {
		t.Error(diff)
	}
}

// TestBlockFailsWithAnyOfItsParts: a block fails if one of its early parts is lost.
func TestBlockFailsWithAnyOfItsParts(t *testing.T) {
	store := newMemStore()
	l := start(t, testConfig(t, t.TempDir(), store))
	l.bases("a")
	big := seal(t, "a", 0, 1, 3<<20)
	store.failNext()
	if err := l.append(big); !errors.Is(err, record.ErrLeadLost) {
		t.Fatalf("ended with %v", err)
	}
	l.term = l.nextTerm()
	if got := l.next("a"); got != 0 {
		t.Fatalf("next is %d", got)
	}
	l.mustAppend(big)
	if diff := cmp.Diff([]int64{0}, l.mustOffsets(l.cut())); diff != "" {
		t.Error(diff)
	}
}

func TestLostLeadEndsEachBlockOnce(t *testing.T) {
	store := newMemStore()
	l := start(t, testConfig(t, t.TempDir(), store))
	l.bases("a")
	release := store.hold()
	defer release()
	const n = 20
	var calls [n]atomic.Int64
	outcomes := make(chan error, 2*n)
	for i := range n {
		err := l.term.Append(t.Context(), seal(t, "a", int64(i), 1, 10), func(err error) {
			calls[i].Add(1)
			outcomes <- err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	<-store.stall
	store.failNext()
	release()
	lost := 0
	for range n {
		if err := <-outcomes; errors.Is(err, record.ErrLeadLost) {
			lost++
		} else if err != nil && !errors.Is(err, record.ErrRefused) {
			t.Errorf("outcome %v", err)
		}
	}
	if lost == 0 {
		t.Error("nothing was lost")
	}
	if err := l.term.Cut(t.Context(), 1, 1); !errors.Is(err, record.ErrLeadLost) {
		t.Errorf("a cut after the term gave %v", err)
	}
	l.nextTerm()
	for i := range calls {
		if n := calls[i].Load(); n != 1 {
			t.Errorf("block %d ended %d times", i, n)
		}
	}
}

func TestAppendEndsWithItsContext(t *testing.T) {
	l := start(t, testConfig(t, t.TempDir(), newMemStore()))
	l.bases("a")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := l.term.Append(ctx, seal(t, "a", 0, 1, 10), func(error) { t.Error("an outcome was reported") })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("error is %v", err)
	}
	if err := l.term.Cut(ctx, 1, 1); !errors.Is(err, context.Canceled) {
		t.Errorf("a cut gave %v", err)
	}
}

// TestProposalsReturnWhenTheDiskHangs: a call ends with its context, even while Raft waits for the
// disk.
func TestProposalsReturnWhenTheDiskHangs(t *testing.T) {
	store := newMemStore()
	l := start(t, testConfig(t, t.TempDir(), store))
	l.bases("a")
	release := store.hold()
	defer release()
	for range 2 * controlSlots {
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		if err := l.term.Cut(ctx, 1, 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a cut gave %v", err)
		}
		cancel()
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if err := l.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("closing gave %v", err)
	}
	release()
	if err := l.Close(t.Context()); err != nil {
		t.Errorf("closing at last gave %v", err)
	}
}

// TestLargeBlocksDoNotGoAtOnce: the parts of a block above InFlightBytes are proposed a few at a
// time. The next block follows the last parts at once, so the disks of all nodes stay busy.
func TestLargeBlocksDoNotGoAtOnce(t *testing.T) {
	store := newMemStore()
	cfg := testConfig(t, t.TempDir(), store)
	cfg.InFlightBytes = 4 << 20
	l := start(t, cfg)
	l.bases("a")
	first, second := seal(t, "a", 0, 1, 10<<20), seal(t, "a", 1, 1, 100)
	before := store.Bytes()
	release := store.hold()
	defer release()
	outcomes := make(chan error, 2)
	appended := make(chan error, 1)
	go func() {
		err := l.term.Append(t.Context(), first, func(err error) { outcomes <- err })
		appended <- errors.Join(err, l.term.Append(t.Context(), second, func(err error) { outcomes <- err }))
	}()
	<-store.stall
	select {
	case err := <-appended:
		t.Errorf("both are under way although nothing is stored: %v", err)
	case <-time.After(50 * time.Millisecond):
	}
	release()
	if err := errors.Join(<-appended, <-outcomes, <-outcomes); err != nil {
		t.Fatal(err)
	}
	if int64(store.mostBytes) > cfg.InFlightBytes {
		t.Errorf("%d bytes were stored at once", store.mostBytes)
	}
	if got := store.Bytes() - before; got < 10<<20 {
		t.Errorf("%d bytes were stored", got)
	}
	if diff := cmp.Diff(seq(0, 2), l.mustOffsets(l.cut())); diff != "" {
		t.Error(diff)
	}
}

// TestWhatIsNoBlockIsNotProposed: Append refuses bytes that are not a block. Applying them would
// stop every node, and would do so again at each start.
func TestWhatIsNoBlockIsNotProposed(t *testing.T) {
	cfg := testConfig(t, t.TempDir(), newMemStore())
	cfg.Lost = func(err error) { t.Errorf("the node has to end: %v", err) }
	l := start(t, cfg)
	l.bases("a")
	small, large := seal(t, "a", 0, 1, 10), seal(t, "a", 0, 1, 2<<20)
	edit := func(block []byte, at int, to byte) []byte {
		block = bytes.Clone(block)
		block[at] = to
		return block
	}
	last := l.Status().Last
	for name, bad := range map[string][]byte{
		"nothing": nil, "one byte": {record.TagBlock}, "words": []byte("hello, gateway"),
		"another kind of entry": state.Encode(state.Set{Key: "k", Value: "v"}), "a part": record.Split(large)[0],
		"a later version": edit(small, 1, 99), "an unknown compression": edit(small, 2, 99),
		"half a summary": small[:10], "a large one of another kind": edit(large, 0, 0x10), "a large part": edit(large, 0, record.TagPart),
	} {
		if err := l.term.Append(t.Context(), bad, func(error) { t.Errorf("%s got an outcome", name) }); err == nil {
			t.Errorf("%s was proposed", name)
		}
	}
	if got := l.Status().Last; got != last {
		t.Errorf("the log went on from %d to %d", last, got)
	}
	l.mustAppend(small)
}
