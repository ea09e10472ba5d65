package sinktest

import (
	"context"
	"errors"
	"slices"
	"testing"

	"forebay/internal/poison"
	"forebay/sinks"
)

// policy is a value of the key refused. To a sink, sending a dead letter is the same as parking.
type policy string

const (
	block policy = "block"
	park  policy = "park"
	drop  policy = "drop"
)

var errBlocked = errors.New("a refusal blocks the sink")

func poisonCases() (cases []testCase) {
	for _, p := range []policy{block, park, drop} {
		run := func(t *testing.T, s *suite) { poisonRecords(t, s, p) }
		cases = append(cases, testCase{"poison records under " + string(p), run})
	}
	return cases
}

// poisonRecords expects exactly the bad records to be named. All others arrive once.
func poisonRecords(t *testing.T, s *suite, p policy) {
	if s.Refused == nil && s.Poison == nil {
		t.Skip("the sink takes every record")
	}
	sink := s.open(t, 0, Identity(1, 1))
	defer closed(t, sink)
	first := Records(0, 1)
	s.deliver(t, sink, NewBatch(1, 1, first))

	d := &poisonedDelivery{sink: sink, policy: p, records: Records(1, 7)}
	var bad []int64
	if s.Poison != nil {
		s.Poison(t, &d.records[2])
		bad = append(bad, d.records[2].Offset)
	}
	if s.Refused != nil {
		s.Refused(&d.records[5])
		bad = append(bad, d.records[5].Offset)
	}
	for attempts := 1; !d.attempt(t); attempts++ {
		if attempts > len(bad) {
			t.Fatalf("the batch still fails without the offsets %v", d.excluded)
		}
		s.seesOnly(t, first)
	}
	slices.Sort(d.excluded)
	if !slices.Equal(d.excluded, bad) {
		t.Fatalf("the offsets %v are left out, want %v", d.excluded, bad)
	}
	good := slices.DeleteFunc(d.records, func(r sinks.Record) bool { return slices.Contains(bad, r.Offset) })
	s.sees(t, first, good)
	s.clean(t)
}

// poisonedDelivery plays the batcher, and an operator who skips each record that it names.
type poisonedDelivery struct {
	sink     sinks.Sink
	policy   policy
	records  []sinks.Record
	excluded []int64
}

func (d *poisonedDelivery) batch() sinks.Batch {
	b := NewBatch(1, 2, d.records)
	b.Blocks = d.policy == block
	b.DropsRefused = d.policy == drop
	read, excluded := b.Read, slices.Clone(d.excluded)
	b.SetReader(func(ctx context.Context, fn func(*sinks.Record, sinks.Presence) error) error {
		return read(ctx, func(rec *sinks.Record) error {
			if slices.Contains(excluded, rec.Offset) {
				return fn(rec, sinks.Excluded)
			}
			return fn(rec, sinks.Included)
		})
	})
	return b
}

// attempt returns true if the batch is delivered.
func (d *poisonedDelivery) attempt(t *testing.T) bool {
	err := d.sink.Deliver(t.Context(), d.batch(), func(_ context.Context, refused []sinks.Refusal) error {
		d.exclude(t, refused)
		if d.policy == block && len(refused) > 0 {
			return errBlocked
		}
		return nil
	})
	if err == nil || errors.Is(err, errBlocked) {
		return err == nil
	}
	failure, ok := errors.AsType[*sinks.UnexplainedError](err)
	if !ok {
		t.Fatalf("got %v, want a refusal or an unexplained error", err)
	}
	search := poison.Search{Batch: d.batch(), Deliver: d.sink.Deliver}
	found, err := search.Find(t.Context(), failure)
	if err != nil || found.Evidence != poison.OthersPass {
		t.Fatalf("searching for the cause of %q: got %+v and %v", failure, found, err)
	}
	d.exclude(t, found.Suspects)
	return false
}

func (d *poisonedDelivery) exclude(t *testing.T, refused []sinks.Refusal) {
	for _, r := range refused {
		if r.Reason == "" {
			t.Errorf("offset %d has no reason", r.Offset)
		}
		d.excluded = append(d.excluded, r.Offset)
	}
}
