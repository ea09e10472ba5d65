package poison

import (
	"context"
	"errors"
	"strings"

	"forebay/internal/record"
)

var (
	errTrial  = errors.New("the delivery attempt was only a test")
	errEnough = errors.New("no more records are needed")
)

// selection picks the records of a trial. An index counts the included records of the batch, and
// goes on through the later batches.
type selection struct {
	// below selects all lower indexes, but for the records in except.
	below  int64
	except map[record.RecordID]bool
	// control is one more index, unless it is 0.
	control int64
}

func (s selection) has(at int64, rec *record.Record) bool {
	if at < s.below {
		return !s.except[record.IDOf(rec)]
	}
	return at == s.control && at > 0
}

// result is what the server has said to a trial.
type result struct {
	failure *record.UnexplainedError
	// passed counts the records that it has accepted in this trial, if there was no failure.
	passed int64
}

// try delivers a selection, and lets settle fail.
func (s *Search) try(ctx context.Context, chosen selection) (result, error) {
	t := &trial{search: s, chosen: chosen}
	b := s.Batch
	b.Trial = new(record.Trial)
	b.SetReader(t.readAll)
	err := s.Deliver(t.filtered.Attach(ctx), b, t.settle)
	if t.settled {
		return result{passed: t.given - t.refused - t.filtered.LeftOut() - b.Trial.Unsent.Load()}, nil
	}
	if failure, ok := errors.AsType[*record.UnexplainedError](err); ok {
		return result{failure: failure}, nil
	}
	if err == nil { // the destination has the batch
		err = ErrPasses
	}
	return result{}, err
}

// trial serves the sink's reads and its settle.
type trial struct {
	search *Search
	chosen selection

	given, refused int64
	filtered       record.Tally
	settled        bool
}

func (t *trial) readAll(ctx context.Context, fn func(*record.Record, record.Presence) error) error {
	t.filtered.BeginReading()
	var given int64
	err := t.search.scan(ctx, t.chosen.control, func(at int64, rec *record.Record, presence record.Presence) error {
		switch {
		case presence != record.Included:
		case t.chosen.has(at, rec):
			given++
		default:
			presence = record.Withheld
		}
		return fn(rec, presence)
	})
	t.given = max(t.given, given)
	return err
}

func (t *trial) settle(_ context.Context, refused []record.Refusal) error {
	t.settled = true
	t.refused = int64(len(refused))
	return errTrial
}

// scan streams the whole batch, and the later batches up to the index last. fn may end it with
// errEnough.
func (s *Search) scan(ctx context.Context, last int64, fn func(int64, *record.Record, record.Presence) error) error {
	var next int64
	each := func(rec *record.Record, presence record.Presence) error {
		at := next
		if presence == record.Included {
			next++
		}
		return fn(at, rec, presence)
	}
	err := s.Batch.Each(ctx, each)
	if err == nil && next <= last && s.Later != nil {
		err = s.Later(ctx, func(rec *record.Record, presence record.Presence) error {
			if next > last {
				return errEnough
			}
			return each(rec, presence)
		})
	}
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// idAt names the record at an index of the batch.
func (s *Search) idAt(ctx context.Context, index int64) (id record.RecordID, err error) {
	err = s.scan(ctx, index, func(at int64, rec *record.Record, presence record.Presence) error {
		if at < index || presence != record.Included {
			return nil
		}
		id = record.IDOf(rec)
		id.Topic = strings.Clone(id.Topic)
		return errEnough
	})
	return id, err
}
