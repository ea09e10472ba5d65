package rewind

import (
	"context"
	"errors"

	"forebay/gateway/internal/delivery/aging"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/deletions"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/upserts"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/replicate"
)

// part is a share of a lane's records.
type part int

const (
	beforeRange part = iota
	inRange
	afterRange
)

// placed is a record with its place among the others. It is valid only during the call that gets it.
type placed struct {
	selection.Item
	at   upserts.Place
	role upserts.Role
	// isExpired is true for a record that is not redelivered because of its age. An upsert decides that by
	// key, in its plan, so none of its records is marked.
	isExpired bool
}

// source reads a sink's records on the node that was asked, from the log or from Kafka.
type source struct {
	local      *Local
	kafka      *backfill.Kafka
	partitions upserts.Partitions
	// clock is that of the last call of read, or nil.
	clock *aging.Clock
}

// newSource connects to nothing yet. The caller closes it.
func (l *Local) newSource() *source {
	return &source{local: l, kafka: l.Kafka(l.Name), partitions: upserts.Partitions{}}
}

func (s *source) close() { s.kafka.Close() }

// read streams a part of lane k, once this node has what the leader has surveyed.
func (s *source) read(ctx context.Context, k int, survey *Survey, which part, fn func(placed) error) error {
	lane := s.local.Lanes[k]
	for changed := lane.Changed(); lane.AppliedIndex() < survey.Applied; changed = lane.Changed() {
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	var err error
	if s.clock, err = aging.NewClock(ctx, s.local.Settings, survey.Planned.Expired); err != nil {
		return err
	}
	if s.clock != nil && s.local.mode() != readback.Replaces {
		fn = s.markingExpired(ctx, fn)
	}
	if survey.Kafka != nil {
		return s.readKafka(ctx, lane, survey, which, fn)
	}
	return s.readLog(ctx, lane, survey, which, fn)
}

func (s *source) markingExpired(ctx context.Context, fn func(placed) error) func(placed) error {
	return func(rec placed) error {
		age, err := s.clock.AgeOf(ctx, rec.Record)
		if err != nil {
			return err
		}
		rec.isExpired = age == aging.Expired
		return fn(rec)
	}
}

// readLog passes over a batch that the log releases meanwhile.
func (s *source) readLog(ctx context.Context, lane *replicate.Lane, survey *Survey, which part, fn func(placed) error) error {
	from, until, role := survey.From, survey.until(), upserts.Repeated
	switch which {
	case beforeRange:
		from, until, role = max(1, survey.Planned.Got.From), from, upserts.Earlier
	case afterRange:
		from, until, role = until, lane.LastSeq()+1, upserts.Later
	}
	feed := destinations.NewFeed(lane, s.local.Name, destinations.ConfiguredTopics(s.local.Config, s.local.Name))
	selects := survey.selects()
	for b := range destinations.BatchesBetween(lane, from, until) {
		err := feed.Read(ctx, b.ID.Seq, survey.Planned.WithRefused && which == inRange, func(rec selection.Item) error {
			if !selects(rec.Topic) {
				return nil
			}
			at := upserts.Place{Lane: b.ID.Lane, Seq: b.ID.Seq, Index: rec.Index, Offset: rec.Offset, Timestamp: rec.Timestamp}
			if which == inRange && (rec.Refused || at.Seq < survey.Planned.Got.From) {
				return fn(placed{Item: rec, at: at, role: upserts.Untried})
			}
			return fn(placed{Item: rec, at: at, role: role})
		})
		if err != nil && !errors.Is(err, record.ErrReleased) {
			return err
		}
	}
	return nil
}

// readKafka takes each record of the range for a delivered one. Nothing says which were not.
func (s *source) readKafka(ctx context.Context, lane *replicate.Lane, survey *Survey, which part, fn func(placed) error) error {
	r := survey.Kafka
	from, until, role := r.Start, r.Had, upserts.Repeated
	switch which {
	case beforeRange:
		from, until, role = positions.Offsets{}, r.Start, upserts.Earlier
		for p := range r.Start {
			from.Include(p, 0)
		}
	case afterRange:
		from, until, role = r.Had, nil, upserts.Later
	}
	deleted, err := deletions.ListOf(lane, s.local.Name)
	if err != nil {
		return err
	}
	feed := destinations.KafkaFeed{Kafka: s.kafka, Omissions: backfill.OmissionsOf(lane, s.local.Name), Deleted: deleted}
	if survey.Planned.WithRefused {
		feed.Omissions.Unpark(r.Start)
	}
	return feed.Read(ctx, survey.only(from), until, func(rec *record.Record) error {
		return fn(placed{Item: selection.Item{Record: rec}, at: s.partitions.Place(rec), role: role})
	})
}
