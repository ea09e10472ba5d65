package replicate

import (
	"context"
	"errors"
	"testing"
	"time"
)

// These tests cover the hazards of raft that concern this package. wal/DESIGN.md numbers and lists
// all hazards.

// TestRaftHazard1LatencyIsWaitPlusSync: raft syncs on its main loop, so whatever
// came during one sync must share the next.
func TestRaftHazard1LatencyIsWaitPlusSync(t *testing.T) {
	const blocks = 30
	store := newMemStore()
	l := start(t, testConfig(t, t.TempDir(), store))
	l.bases("a")
	release := store.hold()
	defer release()
	before := store.stored
	outcomes := make(chan error, blocks)
	for i := range int64(blocks) {
		if err := l.term.Append(t.Context(), seal(t, "a", i, 1, 100), func(err error) { outcomes <- err }); err != nil {
			t.Fatal(err)
		}
	}
	release()
	for range blocks {
		if err := <-outcomes; err != nil {
			t.Fatal(err)
		}
	}
	store.mu.Lock()
	defer store.mu.Unlock()
	if syncs := store.stored - before; syncs > 3 {
		t.Errorf("%d blocks took %d syncs", blocks, syncs)
	}
}

// TestRaftHazard2GroupsHaveNoLimitInBytes: raft groups up to 64 entries of any size. So the lane
// limits the bytes that it gives to raft at once.
func TestRaftHazard2GroupsHaveNoLimitInBytes(t *testing.T) {
	const size = 200_000
	store := newMemStore()
	l := start(t, testConfig(t, t.TempDir(), store))
	l.bases("a")
	before := store.Bytes()
	release := store.hold()
	defer release()
	outcomes := make(chan error, maxAppendEntries)
	handed := int64(0)
	for ; handed < maxAppendEntries; handed++ {
		wait := 50 * time.Millisecond
		if (handed+2)*size <= defaultInFlightBytes { // this block surely fits
			wait = patience
		}
		ctx, cancel := context.WithTimeout(t.Context(), wait)
		err := l.term.Append(ctx, seal(t, "a", handed, 1, size), func(err error) { outcomes <- err })
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	release()
	for range handed {
		if err := <-outcomes; err != nil {
			t.Fatal(err)
		}
	}
	if got := store.Bytes() - before; handed == 0 || got > defaultInFlightBytes {
		t.Errorf("%d blocks with %d bytes were with raft at once, the limit is %d", handed, got, defaultInFlightBytes)
	}
}

// TestRaftHazard7RestoringCommittedLogs: the option RestoreCommittedLogs must be off. With it,
// Open can hang if more entries follow the snapshot than raft's channels hold.
func TestRaftHazard7RestoringCommittedLogs(t *testing.T) {
	const entries = 128*maxAppendEntries + 500
	cfg := testConfig(t, t.TempDir(), newMemStore())
	cfg.SnapshotEntries = 4 * entries
	if cfg.raftConfig().RestoreCommittedLogs {
		t.Error("committed logs are restored")
	}
	l := start(t, cfg)
	l.bases("a")
	outcomes := make(chan error, entries)
	for i := range int64(entries) {
		if err := l.term.Append(t.Context(), seal(t, "a", i, 1, 8), func(err error) { outcomes <- err }); err != nil {
			t.Fatal(err)
		}
	}
	for range entries {
		if err := <-outcomes; err != nil {
			t.Fatal(err)
		}
	}
	l.stop()
	l = start(t, cfg)
	if got := l.next("a"); got != entries {
		t.Errorf("the log goes on at %d", got)
	}
}
