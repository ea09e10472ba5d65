package repair_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
	"forebay/internal/storage/repair"
)

func TestASeekerReadsInAnyOrderUntilATrim(t *testing.T) {
	t.Parallel()
	cfg := quickConfig(t)
	cfg.SegmentSize = 200 << 10
	l := mustOpen(t, cfg)
	logtest.Fill(t, l, 1, 120, 1, 5000)
	r := mustInspect(t, cfg.Dir)
	want := map[uint64][]byte{}
	for e, err := range r.Entries(0) {
		if err != nil {
			t.Fatal(err)
		}
		want[e.Index] = bytes.Clone(e.Data)
	}
	s, random := r.Seeker(), rand.New(rand.NewPCG(1, 2))
	defer s.Close()
	for range 500 {
		index := 1 + random.Uint64N(120)
		if e, err := s.Entry(index); err != nil || !bytes.Equal(e.Data, want[index]) {
			t.Fatalf("entry %d differs: %v", index, err)
		}
	}
	if _, err := s.Entry(121); err == nil {
		t.Error("it reads beyond the end")
	}
	l.SetApplied(120)
	l.SetFloor(101)
	if err := l.DeleteRange(1, 100); err != nil {
		t.Fatal(err)
	}
	awaitRemoval(t, logfile.PathsOf(cfg.Dir).Segment(1))
	if _, err := s.Entry(1); !errors.Is(err, repair.ErrTrimmed) {
		t.Errorf("got %v for a trimmed entry", err)
	}
}
