package replay

import (
	"context"
	"fmt"
	"slices"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/record"
	"forebay/internal/selection"
)

// deliveries is what one lane's log says that a sink of the gateway was given.
type deliveries struct {
	view  *waltool.View
	sink  string
	rules selection.Rules
	// isLetter describes the record that read is passing on.
	isLetter bool
}

func deliveriesOf(j *job, v *waltool.View) (*deliveries, error) {
	sink, known := v.Sink(j.Sink)
	if !known {
		return nil, fmt.Errorf("the log has no sink named %s: with --as-delivered, keep the sink's name and change only its destination", j.Sink)
	}
	if sink.Detached {
		return nil, fmt.Errorf("sink %s is detached, so the log has no record of what it received: omit --as-delivered, or refill the sink with `forebay sinks backfill`", j.Sink)
	}
	rules, err := destinations.SelectionRules(v, j.Sink, destinations.ConfiguredTopics(&j.File.Config, j.Sink))
	return &deliveries{view: v, sink: j.Sink, rules: rules}, err
}

// fit makes a span consist of whole deliveries. Part of a run must never be written, because its
// file could take the place of the whole one. leftOut is the last batch before the span that was
// asked for and cannot be written again, or 0.
func (d *deliveries) fit(s *Span) (leftOut uint64) {
	sink, _ := d.view.Sink(d.sink)
	s.end, s.unconfirmed = min(s.end, sink.Cursor), 0
	if s.first >= s.end {
		return 0
	}
	s.first, _ = d.view.RunOf(d.sink, s.first)
	s.end = d.lastOf(s.end-1) + 1
	for seq := s.first; seq < s.end; seq = d.view.After(seq) {
		if !d.knows(seq) {
			leftOut = d.lastOf(seq)
		}
	}
	if leftOut > 0 {
		s.first = d.view.After(leftOut)
	}
	return leftOut
}

// lastOf returns the last batch that the sink got together with seq.
func (d *deliveries) lastOf(seq uint64) uint64 {
	_, last := d.view.RunOf(d.sink, seq)
	return last
}

// knows tells whether the log has a batch, its delivery and its refusals.
func (d *deliveries) knows(seq uint64) bool {
	_, known := d.view.RefusedIn(d.sink, seq)
	return known && slices.ContainsFunc(d.view.Dones(seq), func(done record.Done) bool { return done.Sink == d.sink })
}

// read calls fn for the records and letters of a batch that the sink took.
func (d *deliveries) read(ctx context.Context, reader *waltool.BatchReader, seq uint64, fn func(*record.Record) error) error {
	refused, _ := d.view.RefusedIn(d.sink, seq)
	selected := d.rules.At(seq).WithRefusals(refused)
	return selected.Read(ctx, reader, func(item selection.Item) error {
		if item.Refused {
			return nil
		}
		d.isLetter = item.Letter
		return fn(item.Record)
	})
}
