package sinktest

import (
	"slices"
	"testing"

	"forebay/sinks"
)

// jumpCases deliver as to a sink that gathers: a batch has the last number of its run.
func jumpCases() []testCase {
	return slices.Concat([]testCase{
		{"Jumps", jumps},
		{"JumpsPutBack", jumpsPutBack},
	}, only[sinks.Adoptable]([]testCase{{"JumpsAdopted", jumpsAdopted}}))
}

// takesRuns skips the case if the kind does not declare that.
func (s *suite) takesRuns(t *testing.T) {
	t.Helper()
	if !s.Kind.TakesRuns {
		t.Skip("the kind does not set TakesRuns")
	}
}

// jump delivers the runs that end with these batches, and moves the cursor.
func (s *suite) jump(t testing.TB, sink sinks.Sink, term uint64, lasts ...uint64) {
	t.Helper()
	for _, last := range lasts {
		s.redeliver(t, sink, NewBatch(term, last, recordsOf(last)))
		advance(t, sink, last+1)
	}
}

// jumps includes an empty run, one without its done entry, and one without Advanced.
func jumps(t *testing.T, s *suite) {
	s.takesRuns(t)
	sink := s.fill(t, 1, 1, 1, true)
	s.jump(t, sink, 1, 4, 7)
	s.deliver(t, sink, NewBatch(1, 12, recordsOf(12)))
	closed(t, sink)

	sink = s.open(t, 0, delivered(2, 8))
	s.jump(t, sink, 2, 12)
	s.deliver(t, sink, NewBatch(2, 15, recordsOf(15)))
	s.deliver(t, sink, NewBatch(2, 19, recordsOf(19)))
	closed(t, sink)

	s.fill(t, 3, 20, 20, false)
	s.sees(t, recordsOf(1), recordsOf(7), recordsOf(12), recordsOf(15), recordsOf(19), recordsOf(20))
	s.clean(t)
}

// jumpsPutBack: a run that a restore has taken away is not mistaken for a longer jump.
func jumpsPutBack(t *testing.T, s *suite) {
	s.takesRuns(t)
	s.copied(t)
	s.fill(t, 1, 1, 2, false)
	back := s.Copy(t)
	sink := s.open(t, 0, delivered(2, 3))
	s.jump(t, sink, 2, 7)
	back(t)
	reopens(t, sink.Deliver(t.Context(), NewBatch(2, 12, recordsOf(12)), Accept))
	closed(t, sink)
	s.sees(t, recordsOf(1), recordsOf(2))
	lacks(t, sink.Open(t.Context(), delivered(2, 8)), 3, 7)
	closed(t, sink)

	sink = s.open(t, 0, delivered(3, 3))
	s.jump(t, sink, 3, 7, 12)
	closed(t, sink)
	s.sees(t, recordsOf(1), recordsOf(2), recordsOf(7), recordsOf(12))
}

// jumpsAdopted: after a crash just before or after a run is durable, the positions fit what the
// consumer sees.
func jumpsAdopted(t *testing.T, s *suite) {
	s.takesRuns(t)
	first := max(0, slices.IndexFunc(s.Points, func(p Point) bool { return p.Durable })-1)
	for _, point := range s.Points[first:min(first+2, len(s.Points))] {
		t.Run(point.Name, func(t *testing.T) {
			s := s.again(t)
			sink := positionedSink{s.begun(t), textAt(8)}
			_ = s.deliverWithFault(t, sink, point.Name, Crash, NewBatch(1, 7, recordsOf(7)), &settler{})
			mark, err := s.fence(t, fencer(0, leap))
			switch {
			case err != nil || mark.Positions != textAt(mark.Next):
				t.Fatalf("the mark is %s (%v), want it with its positions", describeMarks(mark), err)
			case mark.Next == 8:
				s.sees(t, recordsOf(1), recordsOf(7))
			default:
				s.sees(t, recordsOf(1))
			}
		})
	}
}
