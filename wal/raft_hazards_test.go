package wal

import (
	"encoding/binary"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/tidwall/wal"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
)

// These tests cover the hazards of raft 1.8.0 that concern the log, numbered as in DESIGN.md.
// Hazards 1, 2 and 7 are tested in package replicate, and hazard 3 in replicate/peer.

// TestRaftHazard4AWriteThatLandsLate: raft retries the same index after a store was given up. If
// the first write reached the disk after all, a bare log answers "out of order" for ever.
func TestRaftHazard4AWriteThatLandsLate(t *testing.T) {
	w, _ := bareLog(t, 2)
	if err := w.Write(2, nil); !errors.Is(err, wal.ErrOutOfOrder) {
		t.Fatalf("the bare library takes an index again: %v", err)
	}
	synctest.Test(t, func(t *testing.T) {
		hang := make(chan struct{})
		cfg := testConfig(t.TempDir())
		cfg.StallTimeout = time.Second
		armed := false
		cfg.Files = &logtest.HookedFiles{Files: logfile.OS{}, Before: func(op, _ string) error {
			if armed && op == "sync" {
				<-hang
			}
			return nil
		}}
		l, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		logtest.MustStore(t, l, logtest.Entry(1, 1, 10))
		armed = true
		time.AfterFunc(time.Hour, func() { close(hang) })
		for range 2 {
			if err := l.StoreLog(logtest.Entry(2, 1, 10)); !errors.Is(err, ErrStalled) {
				t.Errorf("the write that landed late returned %v", err)
			}
		}
		_ = l.Close() // closing a failed log may fail
		armed = false
		l, err = Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if last, _ := l.LastIndex(); last != 2 {
			t.Errorf("the log ends with %d; what landed is legal and stays", last)
		}
		logtest.MustClose(t, l)
	})
}

// badLog cannot read one entry.
type badLog struct {
	*raft.InmemStore
	index uint64
}

func (b *badLog) GetLog(index uint64, e *raft.Log) error {
	if index == b.index {
		return errDead
	}
	return b.InmemStore.GetLog(index, e)
}

// TestRaftHazard5AnEntryThatCannotBeRead: raft panics at its start. Our Open refuses such a log
// first.
func TestRaftHazard5AnEntryThatCannotBeRead(t *testing.T) {
	logs := &badLog{raft.NewInmemStore(), 2}
	if err := logs.StoreLogs(logtest.Entries(1, 3, 1, 10)); err != nil {
		t.Fatal(err)
	}
	if !panics(func() {
		c := raft.DefaultConfig()
		c.LocalID, c.Logger = "n1", hclog.NewNullLogger()
		_, transport := raft.NewInmemTransport("")
		_, _ = raft.NewRaft(c, &countFSM{}, logs, raft.NewInmemStore(), raft.NewInmemSnapshotStore(), transport)
	}) {
		t.Fatal("raft starts around an entry that cannot be read")
	}
	cfg := sampleLog(t)
	cfg.SnapshotIndex, cfg.SnapshotTerm = 90, 1
	refused := 0
	for _, segment := range logtest.SegmentFiles(t, cfg.Dir) {
		first, ok := logfile.ParseSegment(segment[len(segment)-20:])
		if !ok || first <= 96 {
			continue // the segment lies below the snapshot, or holds the snapshot's entry
		}
		b := logtest.ReadFile(t, segment)
		if len(b) == 0 {
			continue // the newest segment is still empty
		}
		b[len(b)/2] ^= 1
		logtest.PutFile(t, segment, b)
		wantRefused(t, cfg)
		refused++
		b[len(b)/2] ^= 1
		logtest.PutFile(t, segment, b)
	}
	mustOpen(t, cfg)
	if refused < 2 {
		t.Errorf("%d segments lie above the snapshot", refused)
	}
}

// TestRaftHazard6CompactionByCount: raft deletes everything below a snapshot, delivered
// or not. Ours keeps what lies above the floor.
func TestRaftHazard6CompactionByCount(t *testing.T) {
	const n, delivered = 100, 40
	run := func(logs raft.LogStore, applied func(*raft.Raft)) (first uint64) {
		r := startRaft(t, logs, raft.NewInmemStore(), raft.NewInmemSnapshotStore(), &countFSM{}, true)
		for i := range uint64(n) {
			if err := r.Apply(binary.LittleEndian.AppendUint64(nil, i), testWait).Error(); err != nil {
				t.Fatal(err)
			}
		}
		applied(r)
		if err := r.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		first, _ = logs.FirstIndex()
		if err := r.Shutdown().Error(); err != nil {
			t.Fatal(err)
		}
		return first
	}
	if first := run(raft.NewInmemStore(), func(*raft.Raft) {}); first > 0 && first <= delivered {
		t.Fatalf("raft keeps entries from %d on", first)
	}
	l := mustOpen(t, testConfig(t.TempDir()))
	if first := run(l, func(r *raft.Raft) {
		l.SetApplied(r.AppliedIndex())
		l.SetFloor(delivered)
	}); first != delivered {
		t.Errorf("the log begins with %d, the floor is %d", first, delivered)
	}
}
