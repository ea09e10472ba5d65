package sinktest

import (
	"context"
	"errors"
	"testing"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
)

// These cases check that a sink follows the rules of sinks.Overlapper and of
// sinks.Kind.Speculates.
func overlapCases() []testCase {
	return []testCase{
		{"Overlap", overlap},
		{"OverlapCancelled", overlapCancelled},
		{"SpeculationOneSettles", speculationOneSettles},
		{"SpeculationBothGoOn", speculationBothGoOn},
	}
}

// openOverlapper opens the sink, or skips the case if the sink takes one batch at a time.
func (s *suite) openOverlapper(t *testing.T) sinks.Sink {
	t.Helper()
	sink := s.open(t, 0, Identity(1, 1))
	t.Cleanup(func() { closed(t, sink) }) // after the cleanup of each gated call
	_, overlaps := sink.(sinks.Overlapper)
	if s.Kind.Speculates && !overlaps {
		t.Fatal("the kind speculates, and its sink is no Overlapper")
	}
	if !overlaps || s.NoOverlap {
		t.Skip("the sink takes one batch at a time")
	}
	return sink
}

func (s *suite) openSpeculator(t *testing.T) sinks.Sink {
	t.Helper()
	if !s.Kind.Speculates {
		t.Skip("the kind does not speculate")
	}
	return s.openOverlapper(t)
}

// gated is a call of Deliver that waits in settle, as it does for earlier batches.
type gated struct {
	id       record.BatchID
	answer   chan error
	cancel   context.CancelFunc
	returned chan struct{}
	err      error // of Deliver, once returned is closed
}

// untilSettle starts a delivery, and returns when it waits in settle.
func untilSettle(t *testing.T, sink sinks.Sink, b record.Batch) *gated {
	t.Helper()
	attempt, cancel := context.WithCancel(t.Context())
	g := &gated{id: b.ID, answer: make(chan error, 1), cancel: cancel, returned: make(chan struct{})}
	reached := make(chan struct{}, 1)
	go func() {
		defer close(g.returned)
		g.err = sink.Deliver(attempt, b, func(context.Context, []record.Refusal) error {
			select {
			case reached <- struct{}{}:
			default:
			}
			select {
			case err := <-g.answer:
				return err
			case <-attempt.Done():
				return attempt.Err()
			}
		})
	}()
	t.Cleanup(func() { cancel(); _ = g.wait(t) })
	select {
	case <-reached:
	case <-g.returned:
		t.Fatalf("delivering %v returned %v before it called settle", b.ID, g.err)
	case <-time.After(returnTimeout):
		t.Fatalf("delivering %v does not reach settle while other attempts wait there", b.ID)
	}
	return g
}

// wait returns the error of Deliver.
func (g *gated) wait(t *testing.T) error {
	t.Helper()
	select {
	case <-g.returned:
	case <-time.After(returnTimeout):
		t.Fatalf("delivering %v does not return while other attempts wait in settle", g.id)
	}
	return g.err
}

// goOn lets settle succeed, and expects the delivery to succeed.
func (g *gated) goOn(t *testing.T) {
	t.Helper()
	g.answer <- nil
	if err := g.wait(t); err != nil {
		t.Fatalf("delivering %v: %v", g.id, err)
	}
}

// overlap prepares the latest batch first. Goroutines may run in that order.
func overlap(t *testing.T, s *suite) {
	sink := s.openOverlapper(t)
	one, three := Records(100, 25), Records(300, 25)
	third := untilSettle(t, sink, NewBatch(1, 3, three))
	second := untilSettle(t, sink, NewBatch(1, 2, nil))
	first := untilSettle(t, sink, NewBatch(1, 1, one))
	s.sees(t)
	first.goOn(t)
	s.sees(t, one)
	second.answer <- nil // Advanced runs beside the next batch
	advance(t, sink, 2)
	if err := second.wait(t); err != nil {
		t.Fatalf("delivering the empty batch: %v", err)
	}
	s.sees(t, one)
	third.goOn(t)
	advance(t, sink, 4)
	s.sees(t, one, three)
	s.clean(t)
}

// overlapCancelled fails the first batch. The later ones are cancelled, and all come again.
func overlapCancelled(t *testing.T, s *suite) {
	sink := s.openOverlapper(t)
	all := [][]record.Record{Records(100, 5), Records(200, 5), Records(300, 5)}
	var calls []*gated
	for i, recs := range all {
		calls = append(calls, untilSettle(t, sink, NewBatch(1, uint64(i+1), recs)))
	}
	blocked := errors.New("blocked by the operator's policy")
	calls[0].answer <- blocked
	if err := calls[0].wait(t); !errors.Is(err, blocked) {
		t.Fatalf("Deliver returned %v, want settle's own error", err)
	}
	for _, later := range calls[1:] {
		later.cancel()
		if err := later.wait(t); err == nil || sinks.IsPermanent(err) {
			t.Fatalf("delivering %v returned %v after its context had ended", later.id, err)
		}
	}
	s.sees(t)
	for i, recs := range all {
		s.deliver(t, sink, NewBatch(1, uint64(i+1), recs))
		advance(t, sink, uint64(i+2))
	}
	s.sees(t, all...)
	s.clean(t)
}

// speculationOneSettles ends the losing attempt before and after the winner's write. The loser's
// cleanup must not touch the batch.
func speculationOneSettles(t *testing.T, s *suite) {
	sink := s.openSpeculator(t)
	var all [][]record.Record
	for i, loserFirst := range []bool{true, false} {
		seq, recs := uint64(i+1), Records(int64(i+1)*100, 25)
		loser := untilSettle(t, sink, NewBatch(1, seq, recs))
		winner := untilSettle(t, sink, NewBatch(1, seq, recs))
		if !loserFirst {
			winner.goOn(t)
		}
		lost := errors.New("the other attempt has settled")
		loser.answer <- lost
		if err := loser.wait(t); !errors.Is(err, lost) {
			t.Fatalf("Deliver returned %v, want settle's own error", err)
		}
		if loserFirst {
			winner.goOn(t)
		}
		advance(t, sink, seq+1)
		all = append(all, recs)
		s.sees(t, all...)
	}
	s.clean(t)
}

// speculationBothGoOn lets two attempts pass settle. At least one must succeed.
func speculationBothGoOn(t *testing.T, s *suite) {
	sink := s.openSpeculator(t)
	one, two := Records(100, 25), Records(200, 25)
	first := untilSettle(t, sink, NewBatch(1, 1, one))
	second := untilSettle(t, sink, NewBatch(1, 1, one))
	first.answer <- nil
	second.answer <- nil
	a, b := first.wait(t), second.wait(t)
	if a != nil && b != nil {
		t.Fatalf("both attempts failed: %v; %v", a, b)
	}
	advance(t, sink, 2)
	s.deliver(t, sink, NewBatch(1, 2, two))
	s.sees(t, one, two)
}
