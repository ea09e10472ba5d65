package wal

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
)

// TestVerifyTellsTornFromDamaged: a torn tail alone is no damage, and damage in
// the middle does not end the reading.
func TestVerifyTellsTornFromDamaged(t *testing.T) {
	im := newTailImage(t, true)
	im.put(t, im.whole[:len(im.whole)-9], 18)
	var calls int
	rep, err := mustInspect(t, im.cfg.Dir).Verify(func(p Progress) error {
		calls++
		if p.Bytes != p.Total {
			return fmt.Errorf("after the only segment: %+v", p)
		}
		return nil
	})
	if err != nil || calls != 1 {
		t.Fatalf("%v after %d calls", err, calls)
	}
	want := &Report{
		First: 1, Last: 19, Entries: 19, Segments: 1, Bytes: int64(len(im.whole) - 9), Runs: []Run{{First: 1, Last: 19}},
		Torn: &Torn{Segment: "log/00000000000000000001", Offset: int64(im.end19), Bytes: logfile.DiskSize(tailEntrySize) - 9, Index: 20},
	}
	if diff := cmp.Diff(want, rep, cmpopts.IgnoreFields(Torn{}, "Expected", "Found")); diff != "" {
		t.Error(diff)
	}
	for _, err := range mustInspect(t, im.cfg.Dir).Entries(20) {
		if _, ok := errors.AsType[*Torn](err); !ok {
			t.Fatalf("reading a torn tail: %v", err)
		}
	}

	cfg := sampleLog(t)
	segs := logtest.SegmentFiles(t, cfg.Dir)
	for _, i := range []int{2, 5} {
		b := logtest.ReadFile(t, segs[i])
		b[4*logfile.DiskSize(300)+100] ^= 1
		logtest.PutFile(t, segs[i], b)
	}
	rep, err = mustInspect(t, cfg.Dir).Verify(nil)
	if err != nil {
		t.Fatal(err)
	}
	if len(rep.Damage) != 2 || rep.Damage[0].Index != 29 || rep.Damage[1].Index != 65 || rep.Entries != 118 || rep.Last != 120 {
		t.Fatalf("%+v", rep)
	}
	enough := errors.New("enough")
	if _, err := mustInspect(t, cfg.Dir).Verify(func(Progress) error { return enough }); !errors.Is(err, enough) {
		t.Fatalf("progress did not end the reading: %v", err)
	}
}

func TestErrorTexts(t *testing.T) {
	got := (&CorruptError{
		Dir: "/data/lanes/0", Segment: "log/00000000000000000013", Offset: 366, Index: 14,
		Expected: "an entry with checksum 00000001", Found: "checksum 00000002",
	}).Error()
	want := "log is damaged: /data/lanes/0/log/00000000000000000013 at byte 366, entry 14: expected an entry with checksum 00000001, " +
		"found checksum 00000002; nothing was changed. Run `forebay wal verify` to list all damage " +
		`and the repair options (see "The log is damaged" in ops/RUNBOOK.md)`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestTornTailIsLoggedAndCounted(t *testing.T) {
	im := newTailImage(t, true)
	im.put(t, im.whole[:len(im.whole)-9], 18)
	reg := prometheus.NewRegistry()
	var lines strings.Builder
	im.cfg.Registerer, im.cfg.Lane = reg, "3"
	im.cfg.Logger = slog.New(slog.NewTextHandler(&lines, nil))
	l := mustOpen(t, im.cfg)
	if n := strings.Count(lines.String(), "\n"); n != 1 || !strings.Contains(lines.String(), "truncated a torn tail") {
		t.Fatalf("logged %q", lines.String())
	}
	logtest.MustStore(t, l, logtest.Entry(20, 1, 10))
	want := `
# HELP forebay_wal_bytes Total size of the segments on disk, in bytes.
# TYPE forebay_wal_bytes gauge
forebay_wal_bytes{lane="3"} 2070
# HELP forebay_wal_torn_tails_total Torn tails truncated when the log was opened. A torn tail was never acknowledged.
# TYPE forebay_wal_torn_tails_total counter
forebay_wal_torn_tails_total{lane="3"} 1
`
	if err := testutil.GatherAndCompare(reg, strings.NewReader(want), "forebay_wal_bytes", "forebay_wal_torn_tails_total"); err != nil {
		t.Error(err)
	}
	logtest.MustClose(t, l)
	if n, err := testutil.GatherAndCount(reg); err != nil || n != 0 {
		t.Fatalf("%d metrics after Close, %v", n, err)
	}
	// The reopened log can register its metrics with the same registry.
	logtest.MustClose(t, mustOpen(t, im.cfg))
}

// eager scrapes each metric as soon as it is registered.
type eager struct {
	*prometheus.Registry
	read func()
}

func (e eager) Register(c prometheus.Collector) error {
	defer e.read()
	return e.Registry.Register(c)
}

// TestMetricsTellOfAnOpenLog: no scrape sees a log that is still being opened.
func TestMetricsTellOfAnOpenLog(t *testing.T) {
	cfg := testConfig(t.TempDir())
	l := mustOpen(t, cfg)
	logtest.MustStore(t, l, logtest.Entries(1, 3, 1, 10)...)
	logtest.MustClose(t, l)
	reg := prometheus.NewRegistry()
	cfg.Registerer = eager{reg, func() {
		families, err := reg.Gather()
		if err != nil {
			t.Error(err)
		}
		for _, f := range families {
			if last := f.GetMetric()[0].GetGauge().GetValue(); f.GetName() == "forebay_wal_last_index" && last != 3 {
				t.Errorf("the last entry is %v", last)
			}
		}
	}}
	logtest.MustClose(t, mustOpen(t, cfg))
}

func TestConfigIsChecked(t *testing.T) {
	for _, cfg := range []Config{{}, {Dir: "x", SegmentSize: 100}, {Dir: "x", SegmentSize: 2 << 30}} {
		if _, err := Open(cfg); err == nil {
			t.Errorf("%+v was opened", cfg)
		}
	}
	dir := filepath.Join(t.TempDir(), "a", "b")
	l := mustOpen(t, Config{Dir: dir, Logger: slog.New(slog.DiscardHandler)})
	if err := l.StoreLog(&raft.Log{Index: 1, Data: make([]byte, MaxEntry+1)}); !errors.Is(err, ErrTooLarge) {
		t.Fatalf("got %v", err)
	}
	if err := l.StoreLogs([]*raft.Log{logtest.Entry(1, 1, 1), logtest.Entry(3, 1, 1)}); !errors.Is(err, ErrOutOfOrder) {
		t.Fatalf("got %v", err)
	}
	if l.Err() != nil {
		t.Fatalf("a refused group failed the log: %v", l.Err())
	}
	logtest.MustStore(t, l, &raft.Log{Index: 1, Term: 1}, logtest.Entry(2, 1, 3<<20))
	logtest.MustClose(t, l)
	if err := l.StoreLog(logtest.Entry(3, 1, 1)); !errors.Is(err, ErrClosed) {
		t.Fatalf("got %v", err)
	}
	var e raft.Log
	if err := l.GetLog(1, &e); !errors.Is(err, ErrClosed) {
		t.Fatalf("got %v", err)
	}
}

func mustInspect(t *testing.T, dir string) *Reader {
	t.Helper()
	r, err := Inspect(dir)
	if err != nil {
		t.Fatal(err)
	}
	return r
}
