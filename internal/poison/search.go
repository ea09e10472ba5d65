// Package poison finds the record that causes an error which the sink cannot attribute to any
// record. It relies only on the sink contract: it delivers parts of a batch, and makes the settle
// step of each delivery fail. batcher/DESIGN.md explains the reasons for this design.
package poison

import (
	"context"
	"errors"
	"slices"

	"forebay/internal/record"
)

// Evidence says what other records do while the suspects fail. The API uses its values.
type Evidence string

// The kinds of evidence.
const (
	// OthersPass means that the server has taken other records between two failures of the suspects.
	OthersPass Evidence = "othersPass"
	// Untested means that no other record could be tried.
	Untested Evidence = "untested"
	// OthersFail is what an outage looks like.
	OthersFail Evidence = "othersFail"
)

// Finding names the first records of a batch that the server does not take.
type Finding struct {
	// Suspects has one record, unless the server has named several.
	Suspects []record.Refusal
	Evidence Evidence
	// HeldBack is true if the last comparison was inconclusive, and skipped records that
	// [Search.Order] did not allow it to send.
	HeldBack bool
	// first and last are the indexes of the first and the last suspect.
	first, last int64
}

// Search examines one batch at one sink. It serves one goroutine. Its errors only say that the
// search was disturbed: the next attempt at the batch shows what is wrong.
type Search struct {
	// Batch is the batch as an ordinary attempt has it.
	Batch record.Batch
	// Later streams the records of the batches after it, and keeps Batch.Slot up to date. It may
	// be nil.
	Later func(ctx context.Context, fn func(*record.Record, record.Presence) error) error
	// Deliver calls the sink.
	Deliver func(ctx context.Context, b record.Batch, settle func(context.Context, []record.Refusal) error) error
	// Rand returns numbers in [0, 1).
	Rand  func() float64
	Order Order
}

// Order limits the records that a trial may send ahead of earlier ones. It matters if the
// destination stores what a trial sends, because an outage can end at any request.
type Order uint8

// The orders. Each preserves the order of records with the same key.
const (
	// ByKey lets a record overtake those of other keys.
	ByKey Order = iota
	// ByPartition lets no record overtake one of its partition.
	ByPartition
	// PastSuspects is ByPartition, except that a record may overtake the suspects.
	PastSuspects
)

// DryRunner is an optional part of a sink whose kind writes before it settles.
type DryRunner interface {
	// HasDryTrials reports whether the destination checks the records of a trial without storing them.
	HasDryTrials() bool
}

// TrialsStore reports whether a destination stores what a search sends. writesFirst is that of the
// sink's kind, and dry is nil if the sink is no DryRunner.
func TrialsStore(writesFirst bool, dry DryRunner) bool {
	return writesFirst && (dry == nil || !dry.HasDryTrials())
}

// ErrPasses means that the error did not repeat.
var ErrPasses = errors.New("the error did not recur when the records were tested")

// Find returns the suspects of a failure, with the evidence that came up on the way.
func (s *Search) Find(ctx context.Context, failure *record.UnexplainedError) (*Finding, error) {
	named := idsOf(failure.Records)
	f := &Finding{Suspects: failure.Records, Evidence: Untested, first: -1}
	var count int64
	err := s.Batch.Read(ctx, func(rec *record.Record) error {
		if named[record.IDOf(rec)] {
			f.last = count
			if f.first < 0 {
				f.first = count
			}
		}
		count++
		return nil
	})
	switch {
	case err != nil:
		return nil, err
	case f.first < 0:
		return s.bisect(ctx, count)
	case failure.OthersPassed:
		f.Evidence = OthersPass
	case len(f.Suspects) > 1:
		f.Evidence = OthersFail
	}
	return f, nil
}

// bisect finds the shortest beginning of the batch that fails. So no record overtakes another.
func (s *Search) bisect(ctx context.Context, count int64) (*Finding, error) {
	if count == 0 {
		return nil, ErrPasses
	}
	f := &Finding{Evidence: Untested, last: count - 1}
	if err := s.Confirm(ctx, f); err != nil {
		return nil, err
	}
	// The first record goes first, which ends the search at once in an outage.
	for at := int64(0); f.first < f.last; at = (f.first + f.last) / 2 {
		r, err := s.try(ctx, selection{below: at + 1})
		switch {
		case err != nil:
			return nil, err
		case r.failure != nil:
			f.last = at
		default:
			f.first = at + 1
		}
		if r.passed > 0 {
			f.Evidence = OthersPass
		}
	}
	id, err := s.idAt(ctx, f.last)
	if err != nil {
		return nil, err
	}
	f.Suspects = []record.Refusal{{RecordID: id}}
	return f, s.Confirm(ctx, f)
}

// Confirm returns nil if the suspects still fail, and gives them the server's latest reason.
func (s *Search) Confirm(ctx context.Context, f *Finding) error {
	r, err := s.try(ctx, selection{below: f.last + 1})
	switch {
	case err != nil:
		return err
	case r.failure == nil:
		return ErrPasses
	case len(f.Suspects) == 0:
	case len(r.failure.Records) == 0 && len(f.Suspects) == 1:
		f.Suspects = []record.Refusal{{RecordID: f.Suspects[0].RecordID, Reason: r.failure.Error()}}
	case slices.EqualFunc(f.Suspects, r.failure.Records, sameRecord):
		f.Suspects = r.failure.Records
	default:
		return ErrPasses // some of them do
	}
	return nil
}

func idsOf(records []record.Refusal) map[record.RecordID]bool {
	ids := map[record.RecordID]bool{}
	for _, r := range records {
		ids[r.RecordID] = true
	}
	return ids
}

func sameRecord(a, b record.Refusal) bool { return a.RecordID == b.RecordID }
