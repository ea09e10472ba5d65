package batcher

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

// TestACutThatOthersMade: the log cuts by itself before offsets repeat. Each sink gets both
// batches and each record once, whether or not it had started the open batch. Records after the
// cut wait for their own boundary.
func TestACutThatOthersMade(t *testing.T) {
	for name, early := range map[string]bool{"a sink that waits": false, "a sink that had begun": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink := newFakeLog("a"), newFakeSink()
				cfg := sink.config("a")
				cfg.OpenBatches = early
				r := run(t, testConfig(cfg), l)
				l.accept("t", 1, 2)
				pass(time.Second)
				l.batch("t", 3)
				l.accept("t", 2, 3) // the same offsets again, as after a rewind
				pass(3 * time.Second)
				first := try{Seq: 1, Offsets: []int64{1, 2, 3}, At: time.Second}
				if d := cmp.Diff([]try{first}, sink.took()); d != "" {
					t.Error("before the boundary (-want +got)", d)
				}
				pass(2 * time.Second)
				if d := cmp.Diff([]try{first, {Seq: 2, Offsets: []int64{2, 3}, At: 5 * time.Second}}, sink.took()); d != "" {
					t.Error("after the boundary (-want +got)", d)
				}
				expect(t, "cursor", l.cursor("a"), 3)
				r.end()
			})
		})
	}
}

// TestACutThatCameFirst: the batcher's own cut is refused, because the batch has already ended.
// Nothing is lost or delivered twice.
func TestACutThatCameFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		cuts := 0
		l.onCut = func() error {
			cuts++
			if cuts == 1 {
				l.batch("t", 2)
				l.accept("t", 1, 2)
			}
			return nil
		}
		r := run(t, testConfig(eager(sink)), l)
		l.accept("t", 1)
		pass(20 * time.Second)
		var got [][]int64
		for _, took := range sink.took() {
			got = append(got, took.Offsets)
		}
		if d := cmp.Diff([][]int64{{1, 2}, {1, 2}}, got); d != "" {
			t.Error("(-want +got)", d)
		}
		expect(t, "cursor", l.cursor("a"), 3)
		r.end()
	})
}
