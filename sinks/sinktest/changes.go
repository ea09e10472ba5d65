package sinktest

import (
	"context"
	"errors"
	"sync"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
)

// changeCases cover destinations that people restore, unmount, empty, move or rename.
func changeCases() []testCase {
	return []testCase{
		{"PutBack", putBack},
		{"PutBackWhileOpen", putBackWhileOpen},
		{"PutBackDuringABatch", putBackDuringABatch},
		{"PutBackBeforeAdvanced", putBackBeforeAdvanced},
		{"PutBackAndAccepted", putBackAndAccepted},
		{"QuietIsWhole", quietIsWhole},
		{"TakenAway", takenAway},
		{"TakenAwayWhileOpen", takenAwayWhileOpen},
		{"TakenAwayBeforeAdvanced", takenAwayBeforeAdvanced},
		{"EmptyOneAccepted", emptyOneAccepted},
		{"Moved", moved},
		{"Renamed", renamed},
	}
}

// delivered returns the identity of a log that has delivered all batches below next.
func delivered(term, next uint64) sinks.Identity {
	id := Identity(term, next)
	id.Claimed, id.Held = next > 1, next
	return id
}

// recordsOf returns the records of a batch. Batch 4 is empty.
func recordsOf(seq uint64) []record.Record {
	if seq == 4 {
		return nil
	}
	return Records(int64(seq)*100, 5)
}

// fill delivers a range of batches in one term. It closes the sink unless stays is set.
func (s *suite) fill(t testing.TB, term, from, to uint64, stays bool) sinks.Sink {
	t.Helper()
	sink := s.open(t, 0, delivered(term, from))
	for seq := from; seq <= to; seq++ {
		s.redeliver(t, sink, NewBatch(term, seq, recordsOf(seq)))
		advance(t, sink, seq+1)
	}
	if !stays {
		closed(t, sink)
	}
	return sink
}

// copied skips the case if the destination cannot be restored from a copy.
func (s *suite) copied(t testing.TB) {
	t.Helper()
	if s.Copy == nil {
		t.Skip("the destination cannot be put back from a copy")
	}
}

// lacks expects a LacksError for this range of batches.
func lacks(t testing.TB, err error, from, to uint64) {
	t.Helper()
	var missing *sinks.LacksError
	if !errors.As(err, &missing) || !errors.Is(err, sinks.ErrLacks) || missing.From.Seq != from || missing.To.Seq != to {
		t.Fatalf("got %v, want batches %d to %d to be missing", err, from, to)
	}
}

// putBack: Open names the batches that the copy lacks. Delivering them again repeats nothing.
func putBack(t *testing.T, s *suite) {
	s.copied(t)
	s.fill(t, 1, 1, 2, false)
	back := s.Copy(t)
	s.fill(t, 2, 3, 5, false)
	back(t)
	s.sees(t, recordsOf(1), recordsOf(2))
	for range 2 {
		sink := s.Make(t, 0)
		lacks(t, sink.Open(t.Context(), delivered(3, 6)), 3, 5)
		closed(t, sink)
	}
	s.sees(t, recordsOf(1), recordsOf(2))
	s.fill(t, 4, 3, 6, false) // the log's cursor was moved back
	s.sees(t, recordsOf(1), recordsOf(2), recordsOf(3), recordsOf(5), recordsOf(6))
	closed(t, s.open(t, 0, delivered(5, 7)))
}

// putBackWhileOpen: the sink delivers no batch after the missing ones.
func putBackWhileOpen(t *testing.T, s *suite) {
	s.copied(t)
	s.fill(t, 1, 1, 2, false)
	back := s.Copy(t)
	sink := s.fill(t, 2, 3, 5, true)
	back(t)
	if w, ok := sink.(sinks.Watcher); ok {
		reopens(t, w.Watch(t.Context()))
	}
	reopens(t, sink.Deliver(t.Context(), NewBatch(2, 6, recordsOf(6)), (&settler{}).settle))
	closed(t, sink)
	s.sees(t, recordsOf(1), recordsOf(2))
	lacks(t, sink.Open(t.Context(), delivered(2, 6)), 3, 5)
	closed(t, sink)
}

// putBackDuringABatch: the restore comes after the first check of a delivery. The batch is not
// delivered after the missing ones, whether or not it has records.
func putBackDuringABatch(t *testing.T, s *suite) {
	s.copied(t)
	for _, recs := range [][]record.Record{recordsOf(6), nil} {
		s := s.again(t)
		s.fill(t, 1, 1, 2, false)
		back := s.Copy(t)
		sink := s.fill(t, 2, 3, 5, true)
		b := NewBatch(2, 6, recs)
		read, once := b.Read, sync.OnceFunc(func() { back(t) })
		b.Read = func(ctx context.Context, fn func(*record.Record) error) error {
			once()
			return read(ctx, fn)
		}
		if err := sink.Deliver(t.Context(), b, Accept); err == nil || sinks.IsPermanent(err) {
			t.Errorf("delivering %d records: got %v, want a temporary error", len(recs), err)
		}
		closed(t, sink)
		lacks(t, sink.Open(t.Context(), delivered(2, 6)), 3, 5)
		closed(t, sink)
		s.sees(t, recordsOf(1), recordsOf(2))
	}
}

// putBackBeforeAdvanced: the new cursor does not hide the missing batches.
func putBackBeforeAdvanced(t *testing.T, s *suite) {
	s.copied(t)
	s.fill(t, 1, 1, 2, false)
	back := s.Copy(t)
	sink := s.fill(t, 2, 3, 5, true)
	s.deliver(t, sink, NewBatch(2, 6, recordsOf(6)))
	back(t)
	advanceOrReopen(t, sink, 7)
	closed(t, sink)
	lacks(t, sink.Open(t.Context(), delivered(2, 7)), 3, 6)
	closed(t, sink)
}

// advanceOrReopen is advance for a changed destination. A sink that keeps the cursor only in
// memory notices nothing.
func advanceOrReopen(t testing.TB, sink sinks.Sink, seq uint64) {
	t.Helper()
	if a, ok := sink.(sinks.Advancer); ok {
		if err := a.Advanced(t.Context(), record.BatchID{Seq: seq}, record.BatchID{Seq: 1}); err != nil {
			reopens(t, err)
		}
	}
}

// reopens expects a temporary error that asks for the sink to be closed and opened again.
func reopens(t testing.TB, err error) {
	t.Helper()
	var r interface{ Reopens() bool }
	if !errors.As(err, &r) || !r.Reopens() || sinks.IsPermanent(err) {
		t.Errorf("got %v, want a temporary error that has the sink opened again", err)
	}
}

// putBackAndAccepted: once an operator accepts the missing batches, no later Open asks again.
func putBackAndAccepted(t *testing.T, s *suite) {
	s.copied(t)
	s.fill(t, 1, 1, 2, false)
	back := s.Copy(t)
	s.fill(t, 2, 3, 5, false)
	back(t)
	id := delivered(3, 6)
	id.Accepted = true
	closed(t, s.open(t, 0, id))
	s.fill(t, 4, 6, 6, false)
	closed(t, s.open(t, 0, delivered(5, 7)))
	s.sees(t, recordsOf(1), recordsOf(2), recordsOf(6))
}

// quietIsWhole: an empty batch leaves a mark, so an idle sink does not look like a restored one.
// The process dies each time before Advanced is called.
func quietIsWhole(t *testing.T, s *suite) {
	s.exactlyOnce(t)
	next := uint64(1)
	for term := uint64(1); term <= 4; term++ {
		sink := s.open(t, 0, delivered(term, next))
		s.redeliver(t, sink, NewBatch(term, next, nil))
		closed(t, sink)
		next++
	}
	closed(t, s.open(t, 0, delivered(9, next)))
	s.sees(t)
}

// takenAway: the sink writes nothing in the place of a missing destination.
func takenAway(t *testing.T, s *suite) {
	if s.TakeAway == nil {
		t.Skip("the destination cannot be taken away")
	}
	s.fill(t, 1, 1, 2, false)
	giveBack := s.TakeAway(t)
	for range 2 {
		sink := s.Make(t, 0)
		absent(t, sink.Open(t.Context(), delivered(2, 3)))
		closed(t, sink)
	}
	giveBack(t)
	s.fill(t, 3, 3, 3, false)
	s.sees(t, recordsOf(1), recordsOf(2), recordsOf(3))
}

func absent(t testing.TB, err error) {
	t.Helper()
	if !errors.Is(err, sinks.ErrAbsent) {
		t.Fatalf("got %v, want %v", err, sinks.ErrAbsent)
	}
	reopens(t, err)
}

func takenAwayWhileOpen(t *testing.T, s *suite) {
	if s.TakeAway == nil {
		t.Skip("the destination cannot be taken away")
	}
	sink := s.fill(t, 1, 1, 2, true)
	giveBack := s.TakeAway(t)
	for range 2 {
		reopens(t, sink.Deliver(t.Context(), NewBatch(1, 3, recordsOf(3)), (&settler{}).settle))
	}
	closed(t, sink)
	absent(t, sink.Open(t.Context(), delivered(1, 3)))
	closed(t, sink)
	giveBack(t)
	s.fill(t, 2, 3, 3, false)
	s.sees(t, recordsOf(1), recordsOf(2), recordsOf(3))
}

// takenAwayBeforeAdvanced: the sink writes no cursor in the place of a missing destination.
func takenAwayBeforeAdvanced(t *testing.T, s *suite) {
	if s.TakeAway == nil {
		t.Skip("the destination cannot be taken away")
	}
	sink := s.fill(t, 1, 1, 1, true)
	s.deliver(t, sink, NewBatch(1, 2, recordsOf(2)))
	giveBack := s.TakeAway(t)
	advanceOrReopen(t, sink, 3)
	closed(t, sink)
	giveBack(t)
	s.fill(t, 2, 3, 3, false)
	s.sees(t, recordsOf(1), recordsOf(2), recordsOf(3))
}

// emptyOneAccepted: an operator accepts the empty destination, and the sink goes on.
func emptyOneAccepted(t *testing.T, s *suite) {
	if s.TakeAway == nil {
		t.Skip("the destination cannot be taken away")
	}
	s.fill(t, 1, 1, 2, false)
	s.TakeAway(t)
	id := delivered(2, 3)
	id.Accepted = true
	closed(t, s.open(t, 0, id))
	s.fill(t, 3, 3, 3, false)
	s.sees(t, recordsOf(3))
}

// claims reads the owner of the destination through a sink that is not open.
func (s *suite) claims(t testing.TB) sinks.Claim {
	t.Helper()
	c, ok := s.Make(t, 0).(sinks.Claimant)
	if !ok {
		t.Skip("the destination does not say whose it is")
	}
	claim, err := c.Claim(t.Context())
	if err != nil && !errors.Is(err, sinks.ErrAbsent) {
		t.Fatal(err)
	}
	return claim
}

// moved: the destination keeps the highest generation that it was opened with.
func moved(t *testing.T, s *suite) {
	if got := s.claims(t); got != (sinks.Claim{}) {
		t.Errorf("an empty destination is %+v", got)
	}
	s.fill(t, 1, 1, 1, false)
	for _, c := range []struct{ opened, want uint64 }{{0, 0}, {2, 2}, {1, 2}, {3, 3}} {
		id := delivered(2, 2)
		id.Generation = c.opened
		closed(t, s.open(t, 0, id))
		got := s.claims(t)
		if got.Gateway != id.Gateway || got.LogID != id.LogID || got.Sink != id.Sink || got.Generation != c.want {
			t.Errorf("opened with generation %d it is %+v, want generation %d", c.opened, got, c.want)
		}
	}
}

// renamed: a renamed sink takes over the destination of its previous name, and no other.
func renamed(t *testing.T, s *suite) {
	s.claims(t) // skips the case if the destination stores no owner
	s.fill(t, 1, 1, 1, false)
	id := delivered(2, 2)
	id.Sink, id.Was = "views", "visits"
	refuses(t, "the name of another", s.Make(t, 0).Open(t.Context(), id), sinks.ErrForeign)
	id.Was = sinkName
	for range 2 {
		closed(t, s.open(t, 0, id))
		if got := s.claims(t); got.Sink != "views" {
			t.Errorf("it is of sink %q after the name was changed", got.Sink)
		}
	}
	refuses(t, "the old name", s.Make(t, 0).Open(t.Context(), delivered(3, 2)), sinks.ErrForeign)
}
