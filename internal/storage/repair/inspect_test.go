package repair_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
	"forebay/internal/storage/repair"
)

func mustInspect(t *testing.T, dir string) *repair.Reader {
	t.Helper()
	r, err := repair.Inspect(dir)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestInspectListsSegments(t *testing.T) {
	t.Parallel()
	cfg := sampleLog(t)
	r := mustInspect(t, cfg.Dir)
	got := r.Segments()
	if len(got) != 11 || len(r.Damage()) != 0 || r.First() != 1 || r.Synced() != 120 {
		t.Fatalf("%d segments, damage %v, first %d, synced %d", len(got), r.Damage(), r.First(), r.Synced())
	}
	want := []repair.SegmentInfo{
		{Name: "00000000000000000109", First: 109, Last: 120, Bytes: 12 * logfile.DiskSize(300), Sealed: true},
		{Name: "00000000000000000121", First: 121},
	}
	if diff := cmp.Diff(want, got[9:]); diff != "" {
		t.Error(diff)
	}
}

func TestInspectReadsEntries(t *testing.T) {
	t.Parallel()
	cfg := sampleLog(t)
	for _, from := range []uint64{0, 1, 12, 13, 60, 120, 121} {
		next := max(from, 1)
		for e, err := range mustInspect(t, cfg.Dir).Entries(from) {
			if err != nil {
				t.Fatal(err)
			}
			got := &raft.Log{Index: e.Index, Term: e.Term, Type: e.Type, Data: e.Data, Extensions: e.Extensions}
			if err := logtest.SameEntry(got, logtest.Entry(next, 1, 300)); err != nil {
				t.Fatal(err)
			}
			if _, crc := logfile.AppendFrame(nil, got, logfile.SyncMark{}); crc != e.CRC {
				t.Fatalf("entry %d has CRC %08x, want %08x", e.Index, e.CRC, crc)
			}
			next++
		}
		if next != 121 {
			t.Fatalf("from %d: ended before entry %d", from, next)
		}
	}
	for e, err := range mustInspect(t, cfg.Dir).Entries(5) {
		if err != nil || e.Index != 5 {
			t.Fatalf("%d, %v", e.Index, err)
		}
		break
	}
}
