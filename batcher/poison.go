package batcher

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/internal/poison"
	"forebay/internal/record"
	"forebay/internal/record/provenance"
)

// searchAfter is the number of unexplained failures in a row that starts the search for a record.
const searchAfter = 3

var errInterrupted = errors.New("the sink is paused or stopped")

// trialStorer is a Sink whose destination may store the records that a trial sends.
type trialStorer interface{ TrialsStore() bool }

// suspicion follows the unexplained failures of one delivery. The worker's goroutine owns it.
type suspicion struct {
	cursor   uint64
	failures int
	finding  *poison.Finding
	// due is when RefuseAfter ends. It is zero unless that is set, and other records pass.
	due time.Time
	// overtakeFrom is when the suspects have failed for RefuseAfter, and later records of their
	// partitions may be sent before them. It is zero unless RefuseAfter is set.
	overtakeFrom time.Time
}

func isReached(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }

// limit shortens a wait, so that it ends when the suspects are due.
func (s *suspicion) limit(wait time.Duration) time.Duration {
	if s.due.IsZero() {
		return wait
	}
	return max(0, min(wait, time.Until(s.due)))
}

// forget drops the finding. The next failure starts another search at once.
func (s *suspicion) forget() {
	s.finding = nil
	s.due = time.Time{}
	s.overtakeFrom = time.Time{}
}

// examine takes the result of each step. If an unexplained error repeats, it adds the record that
// causes it. It returns nil if that record is refused, so that the next attempt can follow.
func (w *worker) examine(ctx context.Context, failure error) error {
	unexplained, ok := errors.AsType[*record.UnexplainedError](failure)
	if !ok || !w.opened || w.job == nil || isFinal(failure) {
		w.suspicion = nil
		return failure
	}
	if w.suspicion == nil || w.suspicion.cursor != w.job.id.Seq {
		w.suspicion = &suspicion{cursor: w.job.id.Seq}
	}
	s := w.suspicion
	s.failures++
	if s.failures < searchAfter {
		return failure
	}
	a, err := w.reading(ctx, s.cursor)
	if err != nil {
		return err
	}
	if s.overtakeFrom.IsZero() && w.cfg.RefuseAfter > 0 {
		s.overtakeFrom = time.Now().Add(w.cfg.RefuseAfter)
	}
	isDue := isReached(s.due)
	search := a.search()
	if w.trialsStore() && !isReached(s.overtakeFrom) {
		search.Order = poison.ByPartition
	}
	if err := s.update(ctx, search, unexplained, isDue); err != nil {
		s.forget()
		return afterFailedSearch(failure, err)
	}
	switch {
	case s.finding.Evidence != poison.OthersPass:
		s.due = time.Time{}
	case isDue:
		return a.passOver(s.finding.Suspects, a.refuseParts)
	case s.due.IsZero() && w.cfg.RefuseAfter > 0:
		s.due = time.Now().Add(w.cfg.RefuseAfter)
	}
	return s.nameSuspects(a.info.ID, failure)
}

func (w *worker) trialsStore() bool {
	sink, ok := w.cfg.Sink.(trialStorer)
	return ok && sink.TrialsStore()
}

// afterFailedSearch returns the error to report. A search may need a permission that deliveries do not.
func afterFailedSearch(failure, ofSearch error) error {
	switch {
	case isFinal(ofSearch), errors.Is(ofSearch, record.ErrLeadLost):
		return ofSearch
	case errors.Is(ofSearch, poison.ErrPasses), errors.Is(ofSearch, errInterrupted):
		return failure
	}
	return fmt.Errorf("%w; the search for a record that causes this error also failed: %w", failure, ofSearch)
}

// update makes the finding, or checks it again. A refusal that is due needs fresh evidence.
func (s *suspicion) update(ctx context.Context, search *poison.Search, failure *record.UnexplainedError, isDue bool) (err error) {
	if s.finding == nil {
		s.finding, err = search.Find(ctx, failure)
	} else {
		err = search.Confirm(ctx, s.finding)
	}
	if err == nil && (isDue || s.finding.Evidence != poison.OthersPass) {
		return search.Compare(ctx, s.finding)
	}
	return err
}

// nameSuspects adds the suspects to the failure, unless it looks like an outage.
func (s *suspicion) nameSuspects(cursor record.BatchID, failure error) error {
	f := s.finding
	first := f.Suspects[0]
	name := fmt.Sprintf("record %s/%d@%d", first.Topic, first.Partition, first.Offset)
	if len(f.Suspects) > 1 {
		name += fmt.Sprintf(" (and %d more)", len(f.Suspects)-1)
	}
	evidence := f.Evidence
	switch {
	case f.HeldBack:
		evidence = poison.Untested
		failure = fmt.Errorf("%s fails, and no other record is available to test whether the destination works (%s): %w", name, s.whyHeldBack(), failure)
	case evidence == poison.OthersPass:
		text := name + " fails on every attempt while other records succeed"
		if !s.due.IsZero() {
			text += ", and will be refused at " + s.due.UTC().Format(time.RFC3339)
		}
		failure = fmt.Errorf("%s: %w", text, failure)
	case evidence == poison.Untested:
		failure = fmt.Errorf("%s fails, and no other record is available to test whether the destination works: %w", name, failure)
	}
	return &obstacleError{failure, Obstacle{Cursor: cursor, Records: f.Suspects, Evidence: Evidence(evidence)}}
}

func (s *suspicion) whyHeldBack() string {
	if s.overtakeFrom.IsZero() {
		return "later records are withheld to preserve the order of their partition"
	}
	return "to preserve the order of their partition, later records are withheld until " + s.overtakeFrom.UTC().Format(time.RFC3339)
}

// search returns a search of the attempt's batch.
func (a *attempt) search() *poison.Search {
	return &poison.Search{Batch: a.batch(), Later: a.readLater, Deliver: a.deliverTrial, Rand: a.w.b.cfg.Rand}
}

func (a *attempt) deliverTrial(ctx context.Context, b record.Batch, settle func(context.Context, []record.Refusal) error) error {
	w := a.w
	if w.mustStop(ctx) {
		return errInterrupted
	}
	if err := w.log.Verify(ctx); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, w.cfg.Timeout)
	defer cancel()
	return w.call(ctx, limited, "deliver", &a.logPanicked, func(ctx context.Context) error {
		return w.cfg.Sink.Deliver(provenance.WithLetters(ctx, &a.isLetter), b, settle)
	})
}

// readLater streams the cut batches after the attempt's, up to a jump of their numbers.
func (a *attempt) readLater(ctx context.Context, fn func(*record.Record, record.Presence) error) error {
	for seq := a.last() + 1; ; {
		if _, cut := a.reader.Batch(seq); !cut {
			return nil
		}
		if a.w.mustStop(a.term) {
			return errInterrupted
		}
		later, err := a.w.reading(a.term, seq)
		if err != nil {
			return err
		}
		seq = later.last() + 1
		if !slices.ContainsFunc(later.parts, a.mayHaveRecords) {
			continue
		}
		err = later.readAll(ctx, func(rec *record.Record, presence record.Presence) error {
			a.slot = later.slot
			return fn(rec, presence)
		})
		if err != nil {
			return err
		}
	}
}

// mayHaveRecords is false if a batch is known to have nothing for the sink. It reads no block.
func (a *attempt) mayHaveRecords(p part) bool {
	info, _ := a.reader.Batch(p.seq)
	if p.selected.Topics() == nil || p.letters || len(info.Ranges) == 0 {
		return true
	}
	return slices.ContainsFunc(info.Ranges, func(r record.Range) bool { return p.selected.HasTopic(r.Topic) })
}
