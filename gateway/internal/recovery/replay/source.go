package replay

import (
	"context"
	"fmt"

	"forebay/gateway/internal/delivery/aging"
	"forebay/gateway/internal/delivery/deletions"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/record"
)

// source chooses the batches and records of one lane.
type source struct {
	view *waltool.View
	span Span
	want func(topic string) bool
	// delivered is nil without Config.AsDelivered.
	delivered *deliveries
	// deleted and clock identify the records whose rows must stay away. Both may be nil.
	deleted *deletions.List
	clock   *aging.Clock
}

func newSource(ctx context.Context, j *job, v *waltool.View) (s source, err error) {
	s = source{view: v, want: j.want}
	if s.deleted, err = deletions.ListOf(v, j.Sink); err != nil {
		return s, err
	}
	settings := j.settings()
	if s.clock, err = aging.NewClock(ctx, &settings, aging.RuleOf(&settings, j.id.began)); err != nil {
		return s, err
	}
	if s.span, err = j.Range.spanOf(v, &j.id); err != nil {
		return s, err
	}
	if j.AsDelivered {
		if s.delivered, err = deliveriesOf(j, v); err != nil {
			return s, err
		}
		if last := s.delivered.fit(&s.span); last > 0 {
			s.span.moved = j.id.continued
			j.Say(fmt.Sprintf("skipping the batches up to %d-%d, because the log does not contain everything that sink %s received with them; "+
				"keep the existing files of those batches",
				v.Form.Lane, last, j.Sink))
		}
	}
	s.span.describe(v)
	return s, nil
}

// records calls fn for those of a batch.
func (s *source) records(ctx context.Context, reader *waltool.BatchReader, seq uint64, fn func(*record.Record) error) error {
	if s.delivered != nil {
		return s.delivered.read(ctx, reader, seq, fn)
	}
	return reader.ReadBatch(ctx, seq, s.want, fn)
}

// mayOmit reports whether isOmitted can be true for any record.
func (s *source) mayOmit() bool { return s.deleted != nil || s.clock != nil }

// isOmitted reports whether the rows of a record were deleted on purpose, or have expired.
func (s *source) isOmitted(ctx context.Context, rec *record.Record) (bool, error) {
	age, err := s.clock.AgeOf(ctx, rec)
	return age == aging.Expired || s.deleted.Has(rec), err
}

// hasExpired reports whether the span contains an expired record.
func (s *source) hasExpired(ctx context.Context) (found bool, err error) {
	reader := s.view.NewBatchReader()
	defer reader.Close()
	for seq := s.span.first; seq < s.span.end && err == nil && !found; seq = s.view.After(seq) {
		err = s.records(ctx, reader, seq, func(rec *record.Record) error {
			age, err := s.clock.AgeOf(ctx, rec)
			found = found || age == aging.Expired
			return err
		})
	}
	return found, err
}

// hasRunsOf tells whether a sink of the gateway has gathered some of the batches.
func (s *source) hasRunsOf(sink string) bool {
	for seq := s.span.first; seq < s.span.end; seq = s.view.After(seq) {
		if first, last := s.view.RunOf(sink, seq); first < last {
			return true
		}
	}
	return false
}
