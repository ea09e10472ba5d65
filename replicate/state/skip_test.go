package state

import (
	"testing"
)

func TestSkip(t *testing.T) {
	runSteps(t, []step{
		{
			name: "gives up numbers", setup: func(l *log) {
				l.ok(SinkAdd{Name: "a", At: at0})
				l.ok(small(t, from("t", 0, 100, 1)))
				l.cut()
				l.ok(small(t, from("t", 0, 101, 1)))
			},
			entry: entry(Skip{Term: 1, Seq: 1_000_001, At: at0}), check: func(t *testing.T, l *log) {
				diff(t, []uint64{1}, seqs(l.s.Batches(0, 9)))
				if o := l.s.Open(); o.Seq != 1_000_002 || o.Records != 1 {
					t.Errorf("the open batch is %+v", o)
				}
			},
		},
		{name: "another term", entry: entry(Skip{Term: 2, Seq: 3}), words: "the current term is 1"},
		{
			name: "numbers that are used", setup: func(l *log) { l.ok(small(t, from("t", 0, 100, 1))); l.cut() },
			entry: entry(Skip{Term: 1, Seq: 1}), words: "number 1 is already used",
		},
		{name: "too many", entry: entry(Skip{Term: 1, Seq: maxSkip + 1}), words: "the limit is 1000000000"},
		{name: "a clock that is broken", entry: entry(Skip{Term: 1, Seq: 1, At: -1}), words: "the clock is wrong"},
	})
}

// TestSinksGoOverGivenUpNumbers: a sink that has all batches passes the numbers at once. A sink
// that is behind gets the kept batches first. A sink that is added later never needs such a
// number.
func TestSinksGoOverGivenUpNumbers(t *testing.T) {
	for name, restart := range map[string]bool{"in one run": false, "through snapshots": true} {
		t.Run(name, func(t *testing.T) {
			l := newLog(t)
			again := func() {
				if restart {
					l.restart()
				}
			}
			cursors := func() (out []uint64) {
				for _, k := range l.s.Sinks() {
					out = append(out, k.Cursor)
				}
				return out
			}
			l.ok(SinkAdd{Name: "all", At: at0})
			l.ok(SinkAdd{Name: "late", At: at0})
			for i := range int64(2) {
				l.ok(small(t, from("t", 0, 100+i, 1)))
				l.cut()
				l.done("all")
			}
			l.ok(Skip{Term: 1, Seq: 50, At: at0})
			again()
			diff(t, []uint64{51, 1}, cursors())
			l.no(Release{Term: 1, Seq: 50, At: at0}, `"late" still needs batch 1`)
			l.done("late")
			again()
			diff(t, []uint64{51, 2}, cursors())
			l.ok(Skip{Term: 1, Seq: 60, At: at0})
			l.ok(small(t, from("t", 0, 102, 1)))
			l.cut()
			again()
			l.done("late")
			diff(t, []uint64{61, 61}, cursors())
			diff(t, []string{"t/0@102"}, l.read(61))
			l.ok(SinkAdd{Name: "new", At: at0})
			diff(t, []uint64{61, 61, 1}, cursors())
			l.ok(SinkRemove{Name: "new", GivesUpFrom: 1, At: at0})
			l.ok(Release{Term: 1, Seq: 55, At: at0})
			again()
			if l.s.FirstSeq() != 61 || l.s.Released() != 60 || l.s.Kept(61) != 1 {
				t.Errorf("the first batch is %d, want 61", l.s.FirstSeq())
			}
			l.ok(SinkAdd{Name: "new", At: at0})
			diff(t, []uint64{61, 61, 61}, cursors())
		})
	}
}

// TestGivenUpNumbersCostNothing: giving up a million batch numbers does not make the state larger.
func TestGivenUpNumbersCostNothing(t *testing.T) {
	l := fullLog(t)
	before := len(l.s.Marshal(nil))
	l.ok(Skip{Term: 1, Seq: 1_000_002, At: at0})
	l.cut()
	if after := len(l.s.Marshal(nil)); after > before+100 {
		t.Errorf("the snapshot grew from %d bytes to %d", before, after)
	}
}
