package iceberg

import (
	"crypto/rand"
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/draft"
)

// trickle lets some lanes take turns with small commits.
type trickle struct {
	*lake
	lanes  []*Sink
	values []string
}

func newTrickle(l *lake, lanes uint32, keep time.Duration) *trickle {
	l.settings.Compact, l.settings.KeepSnapshots = true, sinks.Duration(keep)
	r := &trickle{lake: l}
	for lane := range lanes {
		r.lanes = append(r.lanes, l.open(at(lane, 1)))
	}
	return r
}

// commit returns the CPU time that so many commits have taken.
func (r *trickle) commit(count int) time.Duration {
	before := processTime(r.t)
	for i := range count {
		s := r.lanes[i%len(r.lanes)]
		start := len(r.values)
		for range 10 {
			r.values = append(r.values, rand.Text())
		}
		r.deliver(s, s.lane.held, r.values[start:]...)
		s.table.expiry.Wait()
	}
	return processTime(r.t) - before
}

func processTime(t testing.TB) time.Duration {
	var usage syscall.Rusage
	check(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func (r *trickle) staysBelow(files int) {
	r.t.Helper()
	r.has("value", r.values...)
	r.hasNoOrphans()
	table, m := r.read(), r.metadata()
	r.t.Logf("%d data files, %d manifests, %d snapshots, %d bytes of metadata", len(table.Entries), len(table.Manifests), len(m.Snapshots), m.Bytes)
	if len(table.Entries) >= files || len(table.Manifests) >= files || m.Bytes >= 1e6 {
		r.t.Errorf("want under %d files and manifests, and under 1 MB", files)
	}
}

func TestSmallCommitsLeaveASmallTable(t *testing.T) {
	t.Parallel()
	r := newTrickle(newLake(t, ""), 3, time.Millisecond)
	r.commit(2*draft.MergeCount + 3)
	r.staysBelow(draft.MergeCount)
}

func TestBacklogOfAnotherLaneIsMerged(t *testing.T) {
	t.Parallel()
	r := newTrickle(newLake(t, ""), 1, 0)
	r.lanes[0].settings.Compact = false
	r.commit(2*draft.MergeCount + 3)
	s := r.open(at(1, 1))
	r.compactLater(s)
	r.hasFiles(s, 5)
	r.compactLater(s)
	r.hasFiles(s, 1)
	r.has("value", r.values...)
}

// The catalog is another process, so the CPU time is the sink's.
func TestThousandsOfSmallCommits(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("set FOREBAY_BENCH=1: it is a measurement")
	}
	url := "http://" + testserver.Iceberg(t, testserver.Options{}).Addr
	for _, lanes := range []uint32{1, 3} {
		t.Run(fmt.Sprint(lanes, " lanes"), func(t *testing.T) {
			const commits, measured = 3000, 300
			r := newTrickle(newLake(t, url), lanes, time.Second)
			first := r.commit(measured)
			r.commit(commits - 2*measured)
			last := r.commit(measured)
			t.Logf("CPU for a commit: %v in the first %d, and %v in the last", first/measured, measured, last/measured)
			r.staysBelow(100)
		})
	}
}
