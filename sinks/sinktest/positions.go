package sinktest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"forebay/sinks"
)

// positionCases check that a sinks.Adoptable has the positions of the batches that it holds.
func positionCases() []testCase {
	return only[sinks.Adoptable]([]testCase{
		{"PositionsOfEachBatch", positionsOfEachBatch},
		{"PositionsOfOpen", positionsOfOpen},
		{"PositionsOfAFoundBatch", positionsOfAFoundBatch},
		{"PositionsVoided", positionsVoided},
		{"PositionsLong", positionsLong},
		{"PositionsAfterARetry", positionsAfterARetry},
		{"PositionsOfADeposedLeader", positionsOfADeposedLeader},
		{"PositionsOverlap", positionsOverlap},
		{"PositionsSpeculation", positionsSpeculation},
	})
}

// only makes cases skip themselves unless the sink is exactly-once and has the optional Part.
func only[Part any](cases []testCase) []testCase {
	for i, c := range cases {
		cases[i].run = func(t *testing.T, s *suite) {
			s.exactlyOnce(t)
			if !has[Part](t, s) {
				t.Skip("the sink lacks this optional part")
			}
			c.run(t, s)
		}
	}
	return cases
}

func has[Part any](t testing.TB, s *suite) bool {
	t.Helper()
	sink := s.Make(t, 0)
	defer closed(t, sink)
	_, ok := sink.(Part)
	return ok
}

// textAt returns the positions of a destination that has the batches below next.
func textAt(next uint64) string { return fmt.Sprintf(`{"a.b-c":"3=%d00"} 'x' \ <%%s>;`, next) }

// positioned is the identity of a log that has delivered the batches below next, with positions.
func positioned(term, next uint64, text string) sinks.Identity {
	id := delivered(term, next)
	id.Positions = text
	return id
}

// positionedSink gives each batch a text as the node does: only once settle has returned nil.
type positionedSink struct {
	sinks.Sink
	text string
}

func (p positionedSink) Deliver(ctx context.Context, b sinks.Batch, settle sinks.Settle) error {
	text := "asked for before settle"
	b.Positions = func() string { return text }
	return p.Sink.Deliver(ctx, b, func(ctx context.Context, refused []sinks.Refusal) error {
		err := settle(ctx, refused)
		if err == nil {
			text = p.text
		}
		return err
	})
}

// deliverText delivers the usual records of a batch with a text.
func (s *suite) deliverText(t testing.TB, sink sinks.Sink, term, seq uint64, text string) {
	t.Helper()
	s.redeliver(t, positionedSink{sink, text}, NewBatch(term, seq, recordsOf(seq)))
}

// begun returns an open sink of term 1, whose batch 1 is done.
func (s *suite) begun(t testing.TB) sinks.Sink {
	t.Helper()
	sink := s.open(t, 0, positioned(1, 1, textAt(1)))
	s.deliverText(t, sink, 1, 1, textAt(2))
	advance(t, sink, 2)
	return sink
}

// marks reads the marks as another process would.
func (s *suite) marks(t testing.TB) ([]sinks.Mark, error) {
	t.Helper()
	sink := s.Make(t, 0)
	defer closed(t, sink)
	return sink.(sinks.Adoptable).Marks(t.Context())
}

func (s *suite) hasMarks(t testing.TB, want ...sinks.Mark) {
	t.Helper()
	if got, err := s.marks(t); err != nil || !slices.Equal(got, want) {
		t.Fatalf("the marks are %s (%v), want %s", describeMarks(got...), err, describeMarks(want...))
	}
}

// hasMark expects lane 0 alone.
func (s *suite) hasMark(t testing.TB, term, next uint64, text string) {
	t.Helper()
	s.hasMarks(t, sinks.Mark{Term: term, Next: next, Positions: text})
}

func describeMarks(marks ...sinks.Mark) (all []string) {
	for _, m := range marks {
		all = append(all, fmt.Sprintf("{lane %d, term %d, next %d, %s}", m.Lane, m.Term, m.Next, describeBytes([]byte(m.Positions))))
	}
	return all
}

// positionsOfEachBatch includes an empty batch.
func positionsOfEachBatch(t *testing.T, s *suite) {
	sink := s.begun(t)
	defer closed(t, sink)
	for seq := uint64(2); seq <= 5; seq++ {
		s.deliverText(t, sink, 1, seq, textAt(seq+1))
		s.hasMark(t, 1, seq+1, textAt(seq+1))
		advance(t, sink, seq+1)
		s.hasMark(t, 1, seq+1, textAt(seq+1))
	}
	s.sees(t, recordsOf(1), recordsOf(2), recordsOf(3), recordsOf(5))
	s.clean(t)
}

func positionsOfOpen(t *testing.T, s *suite) {
	for _, step := range []struct {
		term, next  uint64
		given, want string
	}{
		{1, 1, "", ""},
		{1, 1, "first", "first"},
		{1, 1, "second", "second"},
		{2, 1, "", "second"},
		{3, 5, "", ""},
		{4, 7, "third", "third"},
	} {
		id := Identity(step.term, step.next)
		id.Positions = step.given
		closed(t, s.open(t, 0, id))
		s.hasMark(t, step.term, step.next, step.want)
	}
}

// positionsOfAFoundBatch: the node stops before the done entry, and later right after one.
func positionsOfAFoundBatch(t *testing.T, s *suite) {
	sink := s.begun(t)
	s.deliverText(t, sink, 1, 2, textAt(3))
	closed(t, sink)
	sink = s.open(t, 0, positioned(2, 2, textAt(2)))
	s.hasMark(t, 2, 3, textAt(3))
	s.deliverText(t, sink, 2, 2, "of an attempt that wrote nothing")
	advance(t, sink, 3)
	s.hasMark(t, 2, 3, textAt(3))
	s.deliverText(t, sink, 2, 3, textAt(4))
	closed(t, sink)
	closed(t, s.open(t, 0, delivered(3, 4)))
	s.hasMark(t, 3, 4, textAt(4))
}

// positionsVoided: the mark moves without a text, by a batch with records and by an empty one.
func positionsVoided(t *testing.T, s *suite) {
	sink := s.begun(t)
	defer closed(t, sink)
	for i, text := range []string{"", textAt(4), "", textAt(6)} {
		seq := uint64(i + 2)
		s.deliverText(t, sink, 1, seq, text)
		s.hasMark(t, 1, seq+1, text)
		advance(t, sink, seq+1)
		s.hasMark(t, 1, seq+1, text)
	}
}

func positionsLong(t *testing.T, s *suite) {
	long := func(size int) string {
		var b strings.Builder
		for i := 0; b.Len() < size; i++ {
			fmt.Fprintf(&b, "%d=%d,", i, i*size)
		}
		return b.String()
	}
	sink := s.open(t, 0, positioned(1, 1, long(100_000)))
	defer closed(t, sink)
	s.hasMark(t, 1, 1, long(100_000))
	for i, size := range []int{110_000, 10, 9_000, 100_001} {
		seq := uint64(i + 1)
		s.deliverText(t, sink, 1, seq, long(size))
		advance(t, sink, seq+1)
		s.hasMark(t, 1, seq+1, long(size))
	}
}

// positionsAfterARetry: the text is that of the attempt whose records the destination holds.
func positionsAfterARetry(t *testing.T, s *suite) {
	for _, p := range s.Points {
		for kind, text := range map[Kind]string{Fail: "of the retry", Crash: ""} {
			t.Run(p.Name+"/"+kind.String(), func(t *testing.T) {
				s := s.again(t)
				sink := s.begun(t)
				s.failSecond(t, sink, p, kind)
				sink, term := s.sinkAfterFault(t, sink, kind, 0, 2)
				defer closed(t, sink)
				held := recordsOf(2)[:3]
				s.redeliver(t, positionedSink{sink, text}, NewBatch(term, 2, held))
				advance(t, sink, 3)
				if count(s.Read(t)) != len(recordsOf(1))+len(held) {
					held, text = recordsOf(2), textAt(3)
				}
				s.sees(t, recordsOf(1), held)
				s.hasMark(t, term, 3, text)
			})
		}
	}
}

// failSecond lets batch 2 meet a fault.
func (s *suite) failSecond(t testing.TB, sink sinks.Sink, p Point, kind Kind) {
	t.Helper()
	b := NewBatch(1, 2, recordsOf(2))
	if s.deliverWithFault(t, positionedSink{sink, textAt(3)}, p.Name, kind, b, &settler{}) == nil {
		t.Fatal("Deliver returned nil although it met a fault")
	}
}

func positionsOfADeposedLeader(t *testing.T, s *suite) {
	if !s.Fences {
		t.Skip("the destination cannot fence")
	}
	older := s.begun(t)
	defer closed(t, older)
	st := &settler{before: func() {
		newer := s.open(t, 0, positioned(2, 2, textAt(2)))
		s.deliverText(t, newer, 2, 2, textAt(3))
		closed(t, newer)
	}}
	err := positionedSink{older, "late"}.Deliver(t.Context(), NewBatch(1, 2, recordsOf(2)), st.settle)
	refuses(t, "the old leader's delivery", err, sinks.ErrFenced)
	s.hasMark(t, 2, 3, textAt(3))
}

// positionsOverlap lets Advanced lag behind the deliveries.
func positionsOverlap(t *testing.T, s *suite) {
	sink := s.openOverlapper(t)
	third := untilSettle(t, positionedSink{sink, textAt(4)}, NewBatch(1, 3, recordsOf(3)))
	second := untilSettle(t, positionedSink{sink, textAt(3)}, NewBatch(1, 2, nil))
	untilSettle(t, positionedSink{sink, textAt(2)}, NewBatch(1, 1, recordsOf(1))).goOn(t)
	s.hasMark(t, 1, 2, textAt(2))
	second.goOn(t)
	advance(t, sink, 2)
	s.hasMark(t, 1, 3, textAt(3))
	third.goOn(t)
	for _, next := range []uint64{3, 4} {
		advance(t, sink, next)
		s.hasMark(t, 1, 4, textAt(4))
	}
}

// positionsSpeculation: the loser ends after the winner, with and without having settled.
func positionsSpeculation(t *testing.T, s *suite) {
	sink := s.openSpeculator(t)
	for i, answer := range []error{nil, errors.New("the other attempt has settled")} {
		seq := uint64(i + 1)
		b := NewBatch(1, seq, recordsOf(seq))
		loser := untilSettle(t, positionedSink{sink, "of the loser"}, b)
		untilSettle(t, positionedSink{sink, textAt(seq + 1)}, b).goOn(t)
		loser.answer <- answer
		_ = loser.wait(t) // it may fail, or find the batch
		advance(t, sink, seq+1)
		s.hasMark(t, 1, seq+1, textAt(seq+1))
	}
}
