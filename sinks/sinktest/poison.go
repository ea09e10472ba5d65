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
	return append(cases, testCase{"a search preserves the order", searchInOrder})
}

// searchInOrder fails the first record of a partition, as an outage does. The search for that
// record must store none of its successors.
func searchInOrder(t *testing.T, s *suite) {
	if s.Poison == nil {
		t.Skip("no server judges the records")
	}
	sink := s.open(t, 0, Identity(1, 1))
	defer closed(t, sink)
	s.deliver(t, sink, NewBatch(1, 1, Records(0, 1)))

	d := &poisonedDelivery{sink: sink, policy: block, records: Records(1, 7)}
	s.Poison(t, &d.records[0])
	err := sink.Deliver(t.Context(), d.batch(), Accept)
	failure, ok := errors.AsType[*sinks.UnexplainedError](err)
	if !ok {
		t.Fatalf("got %v, want an unexplained error", err)
	}
	before := s.visibleOffsets(t)

	dry, _ := sink.(poison.DryRunner)
	isDry := !poison.TrialsStore(s.Kind.WritesFirst, dry)
	search := poison.Search{Batch: d.batch(), Deliver: sink.Deliver, Rand: func() float64 { return 0 }}
	if !isDry {
		search.Order = poison.ByPartition
	}
	found, err := search.Find(t.Context(), failure)
	if err == nil {
		err = search.Compare(t.Context(), found)
	}
	if err != nil {
		t.Fatalf("searching for the cause of %q: %v", failure, err)
	}
	if isDry && found.Evidence != poison.OthersPass {
		t.Errorf("the evidence is %s, although the later records are good", found.Evidence)
	}
	if after := s.visibleOffsets(t); !slices.Equal(after, before) {
		t.Errorf("the search changed the stored offsets from %v to %v: a kind that stores records before settle must set WritesFirst", before, after)
	}
}

// visibleOffsets lists the distinct offsets that a consumer sees, in ascending order.
func (s *suite) visibleOffsets(t *testing.T) (offsets []int64) {
	for _, seen := range s.Read(t) {
		for i := range seen.Records {
			offsets = append(offsets, seen.Records[i].Offset)
		}
	}
	slices.Sort(offsets)
	return slices.Compact(offsets)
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
