package sinktest

import (
	"errors"
	"fmt"
	"testing"

	"forebay/sinks"
)

// recoveryCases play an adoption and a rewind.
func recoveryCases() []testCase {
	return append(only[sinks.Adoptable]([]testCase{
		{"AdoptNothing", adoptNothing},
		{"AdoptFences", adoptFences},
		{"AdoptAfterAFault", adoptAfterAFault},
		{"AdoptOtherLanes", adoptOtherLanes},
		{"AdoptAndPutBack", adoptAndPutBack},
	}), only[sinks.Forgetter]([]testCase{
		{"Forget", forget},
		{"ForgetOfALowerTerm", forgetOfALowerTerm},
	})...)
}

// leap is how far an adoption raises terms and batch numbers.
const leap = 1_000_000

// fencer returns the identity that Fence gets.
func fencer(lane uint32, term uint64) sinks.Identity {
	return sinks.Identity{Gateway: gatewayName, LogID: logID, Sink: sinkName, Node: "n1", Lane: lane, Term: term}
}

// adopter returns the identity with which an adoption writes a mark.
func adopter(m sinks.Mark, generation uint64) sinks.Identity {
	id := fencer(m.Lane, m.Term)
	id.Next, id.Newest = sinks.BatchID{Lane: m.Lane, Seq: m.Next}, sinks.BatchID{Lane: m.Lane, Seq: m.Next - 1}
	id.Generation, id.Positions = generation, m.Positions
	return id
}

// heir returns the identity of the node that starts after an adoption.
func heir(id sinks.Identity) sinks.Identity {
	id.Term, id.Claimed, id.Held = id.Term+1, true, id.Next.Seq
	return id
}

func (s *suite) fence(t testing.TB, id sinks.Identity) (sinks.Mark, error) {
	t.Helper()
	sink := s.Make(t, 0)
	defer closed(t, sink)
	return sink.(sinks.Adoptable).Fence(t.Context(), id)
}

// fencesAt fences with the lane and term of a mark, and expects its batch and positions.
func (s *suite) fencesAt(t testing.TB, want sinks.Mark) {
	t.Helper()
	got, err := s.fence(t, fencer(want.Lane, want.Term))
	if err != nil || got.Lane != want.Lane || got.Next != want.Next || got.Positions != want.Positions {
		t.Fatalf("Fence returned %s (%v), want %s", describeMarks(got), err, describeMarks(want))
	}
}

func adoptNothing(t *testing.T, s *suite) {
	for range 2 { // the first call must not make anything
		if marks, err := s.marks(t); !errors.Is(err, sinks.ErrAbsent) {
			t.Fatalf("an unclaimed destination has the marks %s (%v), want ErrAbsent", describeMarks(marks...), err)
		}
	}
}

// adoptFences: the old gateway still runs, and is in the middle of a batch.
func adoptFences(t *testing.T, s *suite) {
	older := s.begun(t)
	defer closed(t, older)
	final := sinks.Mark{Term: leap, Next: 2, Positions: textAt(2)}
	st := &settler{before: func() { s.fencesAt(t, final) }}
	if !s.Fences { // a delivery may hold a lock that Fence needs
		s.fencesAt(t, final)
		st = &settler{}
	}
	err := positionedSink{older, textAt(3)}.Deliver(t.Context(), NewBatch(1, 2, recordsOf(2)), st.settle)
	refuses(t, "delivering after Fence", err, sinks.ErrFenced)
	restarted := s.Make(t, 0)
	refuses(t, "opening after Fence", restarted.Open(t.Context(), positioned(2, 2, "late")), sinks.ErrFenced)
	closed(t, restarted)
	_, err = s.fence(t, fencer(0, leap-1))
	refuses(t, "fencing with a lower term", err, sinks.ErrFenced)
	s.fencesAt(t, final)
	s.hasMarks(t, final)
	s.sees(t, recordsOf(1))
}

// adoptAfterAFault: the log is lost in the middle of a batch. The destination then has the whole
// batch and its positions, or neither.
func adoptAfterAFault(t *testing.T, s *suite) {
	s.eachFault(t, func(t *testing.T, s *suite, p Point, kind Kind) {
		sink := s.begun(t)
		s.failSecond(t, sink, p, kind)
		if kind != Crash {
			closed(t, sink)
		}
		m, err := s.fence(t, fencer(0, leap))
		if err != nil || (m.Next != 2 && m.Next != 3) || m.Positions != textAt(m.Next) {
			t.Fatalf("Fence returned %s (%v), want the mark before or after batch 2", describeMarks(m), err)
		}
		held := [][]sinks.Record{recordsOf(1), recordsOf(2)}[:m.Next-1]
		s.sees(t, held...)
		s.hasMark(t, leap, m.Next, m.Positions)
		closed(t, s.open(t, 0, adopter(sinks.Mark{Term: leap, Next: leap, Positions: "adopted"}, 0)))
		s.sees(t, held...)
		s.clean(t)
	})
}

// adoptOtherLanes adopts one destination again and again, with fewer and with more lanes. Each
// adoption runs twice, as it does after a crash.
func adoptOtherLanes(t *testing.T, s *suite) {
	const generation = 2
	counts := []int{2, 1, 3}
	if s.OneLane {
		counts = []int{1, 1, 1}
	}
	var marks []sinks.Mark
	records := 0
	for round, lanes := range counts {
		start := uint64(round*leap + 1)
		for range 2 {
			marks = s.adopt(t, marks, max(lanes, len(marks)), start, generation)
		}
		for lane, m := range marks[:lanes] {
			id := heir(adopter(m, generation))
			sink := s.open(t, 0, id)
			b := NewBatch(id.Term, start, Records(int64(records), 5))
			b.ID.Lane, records = m.Lane, records+5
			marks[lane] = sinks.Mark{Lane: m.Lane, Term: id.Term, Next: start + 1, Positions: fmt.Sprint("up to ", records)}
			s.deliver(t, positionedSink{sink, marks[lane].Positions}, b)
			closed(t, sink)
		}
		s.hasMarks(t, marks...)
		if n := count(s.Read(t)); n != records {
			t.Fatalf("the consumer sees %d records, want %d", n, records)
		}
	}
	s.clean(t)
}

// adopt fences the old lanes, and opens all lanes with start as their term and cursor.
func (s *suite) adopt(t testing.TB, old []sinks.Mark, lanes int, start, generation uint64) (marks []sinks.Mark) {
	t.Helper()
	for _, m := range old {
		m.Term = start
		s.fencesAt(t, m)
	}
	if len(old) > 0 {
		sink := s.Make(t, 0)
		if c, err := sink.(sinks.Claimant).Claim(t.Context()); err != nil || c.LogID != logID || c.Generation != generation {
			t.Fatalf("after Fence the owner is %+v (%v), want log %s and generation %d", c, err, logID, generation)
		}
		closed(t, sink)
	}
	for lane := range uint32(lanes) {
		m := sinks.Mark{Lane: lane, Term: start, Next: start, Positions: fmt.Sprint("lane ", lane, " from ", start)}
		closed(t, s.open(t, 0, adopter(m, generation)))
		marks = append(marks, m)
	}
	s.hasMarks(t, marks...)
	return marks
}

// adoptAndPutBack: a copy from before the adoption is refused, and keeps its own positions.
func adoptAndPutBack(t *testing.T, s *suite) {
	if s.Copy == nil {
		t.Skip("the destination cannot be restored")
	}
	closed(t, s.begun(t))
	restore := s.Copy(t)
	marks := s.adopt(t, []sinks.Mark{{Next: 2, Positions: textAt(2)}}, 1, leap, 0)
	restore(t)
	sink := s.Make(t, 0)
	if err := sink.Open(t.Context(), heir(adopter(marks[0], 0))); !errors.Is(err, sinks.ErrLacks) {
		t.Fatalf("opening the copy returned %v, want ErrLacks", err)
	}
	closed(t, sink)
	s.fencesAt(t, sinks.Mark{Term: 2 * leap, Next: 2, Positions: textAt(2)})
}

// forget rewinds to batch 3. The batches come again with other records, which no key can reject.
func forget(t *testing.T, s *suite) {
	closed(t, s.begun(t))
	older := s.fill(t, 1, 2, 4, true)
	id := positioned(2, 3, "rewound")
	id.Forget = true
	for range 2 {
		closed(t, s.open(t, 0, id))
	}
	if s.Fences {
		refuses(t, "the old leader's delivery", older.Deliver(t.Context(), NewBatch(1, 5, recordsOf(5)), Accept), sinks.ErrFenced)
	}
	closed(t, older)
	s.sees(t, recordsOf(1), recordsOf(2), recordsOf(3))
	if has[sinks.Adoptable](t, s) {
		s.hasMark(t, 2, 3, "rewound")
	}
	sink := s.open(t, 0, delivered(3, 3))
	defer closed(t, sink)
	for seq := uint64(3); seq <= 4; seq++ {
		s.deliver(t, sink, NewBatch(3, seq, recordsOf(seq+3)))
		s.redeliver(t, sink, NewBatch(3, seq, recordsOf(seq+3)))
		advance(t, sink, seq+1)
	}
	s.sees(t, recordsOf(1), recordsOf(2), recordsOf(3), recordsOf(6), recordsOf(7))
}

func forgetOfALowerTerm(t *testing.T, s *suite) {
	if !s.Fences {
		t.Skip("the destination cannot fence")
	}
	s.fill(t, 2, 1, 2, false)
	id := delivered(1, 1)
	id.Forget = true
	late := s.Make(t, 0)
	refuses(t, "forgetting under a lower term", late.Open(t.Context(), id), sinks.ErrFenced)
	closed(t, late)
	closed(t, s.open(t, 0, delivered(2, 3))) // a lowered mark would give ErrLacks
}
