package batcher

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/internal/poison"
	"forebay/internal/record"
)

// Evidence says why records count as the cause of a failure. The API uses its values.
type Evidence string

// The kinds of evidence, strongest first.
const (
	// EvidenceRefused means that the sink has refused the records.
	EvidenceRefused Evidence = "refused"
	// EvidenceOthersPass means that they fail with an unknown error, while other records pass.
	EvidenceOthersPass = Evidence(poison.OthersPass)
	// EvidenceUntested means that they fail, and no other record could be tried.
	EvidenceUntested = Evidence(poison.Untested)
	// EvidenceOthersFail means that other records fail too, as in an outage.
	EvidenceOthersFail = Evidence(poison.OthersFail)
)

// Obstacle names the records at which a sink stands.
type Obstacle struct {
	// Cursor is their batch, or the first batch of their run.
	Cursor record.BatchID
	// Records are in order. There is at least one, and the batch may have more than are known.
	Records  []record.Refusal
	Evidence Evidence
}

// isPoison tells whether a search has shown the records to be at fault. o may be nil.
func (o *Obstacle) isPoison() bool { return o != nil && o.Evidence == EvidenceOthersPass }

// obstacleError is a failure with the records that cause it.
type obstacleError struct {
	error
	obstacle Obstacle
}

func (e *obstacleError) Unwrap() error { return e.error }

// obstacleIn returns nil if the failure names no records.
func obstacleIn(failure error) *Obstacle {
	if e, ok := errors.AsType[*obstacleError](failure); ok {
		return &e.obstacle
	}
	return nil
}

// ErrMovedOn means that a sink no longer stands at the records that should be skipped.
var ErrMovedOn = errors.New("the sink is no longer blocked at that record")

type skipRequest struct {
	Obstacle
	result chan error // capacity 1
}

// Skip parks the records of a sink's Obstacle, or the first ones of them, whatever the sink's
// policy. It waits until no attempt is running, and returns when the records are durably parked.
// If the error is that of ctx, none is parked.
//
// If the search has held later records back to preserve their order, Skip first sends the next one,
// and parks nothing if it fails too. Set o.Evidence to EvidenceOthersFail to omit that test.
func (b *Batcher) Skip(ctx context.Context, sink string, o Obstacle) error {
	w, err := b.workerOf(sink)
	if err != nil {
		return err
	}
	request := skipRequest{o, make(chan error, 1)}
	for {
		changed := b.log.Changed()
		if w.status().Obstacle == nil {
			return ErrMovedOn
		}
		select {
		case w.skips <- request:
			return <-request.result
		case <-changed:
		case <-w.stop:
			return ErrMovedOn
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// ReadObstacle passes the first record of an Obstacle to fn. It is valid only during that call.
func (b *Batcher) ReadObstacle(ctx context.Context, sink string, o Obstacle, fn func(*record.Record)) error {
	w, err := b.workerOf(sink)
	if err != nil {
		return err
	}
	a, err := w.reading(ctx, o.Cursor.Seq)
	if err != nil {
		return err
	}
	errFound := errors.New("found")
	err = a.read(ctx, func(rec *record.Record) error {
		if record.IDOf(rec) != o.Records[0].RecordID {
			return nil
		}
		fn(rec)
		return errFound
	})
	switch {
	case errors.Is(err, errFound):
		return nil
	case err == nil:
		return ErrMovedOn
	}
	return err
}

// skip runs between two attempts. The last one has failed before settle, so no atomic destination
// has the records.
func (w *worker) skip(ctx context.Context, request skipRequest) error {
	now, count := w.status().Obstacle, len(request.Records)
	if now == nil || now.Cursor != request.Cursor || len(now.Records) < count {
		return ErrMovedOn
	}
	skipped := now.Records[:count]
	if !slices.EqualFunc(skipped, request.Records, func(a, b record.Refusal) bool { return a.RecordID == b.RecordID }) {
		return ErrMovedOn
	}
	a, err := w.reading(ctx, now.Cursor.Seq)
	if err != nil {
		return err
	}
	if request.Evidence != EvidenceOthersFail {
		if err := a.ruleOutOutage(ctx); err != nil {
			return err
		}
	}
	return a.passOver(skipped, a.parkParts)
}

// ruleOutOutage tests the record that follows the suspects, if the search has held it back. It may
// overtake the suspects, because the operator has asked to continue without them.
func (a *attempt) ruleOutOutage(ctx context.Context) error {
	s := a.w.suspicion
	if s == nil || s.finding == nil || !s.finding.HeldBack {
		return nil
	}
	finding := *s.finding // a copy, because later searches could not renew this evidence
	search := a.search()
	search.Order = poison.PastSuspects
	err := search.Confirm(ctx, &finding) // an outage may have ended since the last attempt
	if err == nil {
		err = search.Compare(ctx, &finding)
	}
	switch {
	case errors.Is(err, poison.ErrPasses):
		s.forget()
		a.w.clearFailure()
		return ErrMovedOn
	case err != nil:
		return fmt.Errorf("testing whether the destination accepts later records (--force skips this test): %w", err)
	case finding.Evidence == poison.OthersFail:
		return fmt.Errorf("the next record for sink %q also fails, which suggests an outage: repair the destination, or add --force to skip anyway", a.w.cfg.Name)
	}
	return nil
}

// passOver leaves records out between two attempts. refuse gets the lists of byPart.
func (a *attempt) passOver(failed []record.Refusal, refuse func([][]record.Refusal) error) error {
	a.stopRetrying(failed)
	lists, err := a.byPart(a.newRefusals(failed))
	if err != nil {
		return err
	}
	if err := refuse(lists); err != nil {
		return err
	}
	if a.w.suspicion != nil {
		a.w.suspicion.forget()
	}
	a.w.loggedFailure = "" // whether the sink works again is not known yet
	a.w.clearFailure()
	a.w.showState(StateDelivering)
	return nil
}

// parkParts parks the lists of byPart, whatever the sink's policy. A Backfill only lists them.
func (a *attempt) parkParts(lists [][]record.Refusal) error {
	applied := Park
	if a.w.backfills() {
		applied = Drop
	}
	for i, list := range lists {
		if len(list) == 0 {
			continue
		}
		if err := a.refusals.Refuse(a.term, a.w.cfg.Name, a.parts[i].seq, false, forStorage(list)); err != nil {
			return fmt.Errorf("parking records: %w", err)
		}
		a.w.metrics.refused(applied, len(list))
		//nolint:sloglint // one of two fixed texts
		a.w.logger.Warn("records skipped and "+applied.effect()+" by an operator", "batch", a.w.b.id(a.parts[i].seq).String(),
			"records", len(list), "topic", list[0].Topic, "partition", list[0].Partition, "offset", list[0].Offset)
	}
	return nil
}
