package audit

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/readback"
	"forebay/internal/record"
)

// sinkCheck compares one sink's destination with the log.
type sinkCheck struct {
	subject
	adopted []positions.Adopted // by lane
	// batches holds the batches that are compared.
	batches map[record.BatchID]bool
	// comparison is nil if the destination cannot be read.
	comparison comparison
	refusals   refusals
	exempt     exempt
	damage     damage
	// remapped is true if another mapping than today's may have written rows for audited batches.
	remapped bool
}

// comparison matches a sink's records with its rows, by offsets or by keys.
type comparison interface {
	// expect notes what the destination should have of a record.
	expect(ctx context.Context, g given) error
	// try says whether a record is wanted, filtered or refused today.
	try(ctx context.Context, g given) (role, error)
	// compare reads the destination, and counts what is equal, differs or is unproved.
	compare(ctx context.Context) error
	// mend returns the steps that remove the damage.
	mend() []string
	close()
}

func newSinkCheck(ctx context.Context, a *audit, name string) *sinkCheck {
	s := &sinkCheck{subject: newSubject(a, name), batches: map[record.BatchID]bool{}, damage: damage{}, refusals: newRefusals()}
	if err := s.connect(ctx); err != nil {
		s.giveUp("%v", err)
	}
	return s
}

func (s *sinkCheck) connect(ctx context.Context) error {
	if s.detached() {
		return fmt.Errorf("it gets nothing from the log until its backfill has ended: %s compares what it has", s.fromKafkaCommand())
	}
	for _, v := range s.audit.views {
		adopted, err := positions.AdoptedBy(v, s.Sink)
		if err != nil {
			return err
		}
		s.adopted = append(s.adopted, adopted)
	}
	if err := s.openReader(ctx); err != nil {
		return err
	}
	if keyed, ok := s.reader.(readback.KeyedReader); ok {
		s.comparison = newKeyCheck(s, keyed)
		return nil
	}
	s.comparison = newOffsetCheck(s)
	return s.checkTopics()
}

func (s *sinkCheck) close() {
	s.refusals.items.Close()
	if s.comparison != nil {
		s.comparison.close()
		s.reader.Close()
	}
}

// forget leaves out a batch that could not be read, and all before it.
func (s *sinkCheck) forget(id record.BatchID) {
	maps.DeleteFunc(s.batches, func(b record.BatchID, _ bool) bool { return b.Lane == id.Lane })
}

// compare reads the destination, and gives the verdict.
func (s *sinkCheck) compare(ctx context.Context) error {
	if !s.pending() {
		return nil
	}
	s.remapped = s.usedOtherMapping()
	if len(s.batches) > 0 {
		if err := s.failed(ctx, s.comparison.compare(ctx)); err != nil || !s.pending() {
			return err
		}
	}
	if err := s.failed(ctx, s.checkMismatch(ctx)); err != nil || !s.pending() {
		return err
	}
	if err := s.refusals.settle(ctx, s.batches); err != nil {
		return err
	}
	s.Notes = slices.Concat(s.traits.Notes, s.Notes)
	s.exempt.addTo(s.Check)
	if s.backfilled() {
		s.Older = true
		s.Notes = append(s.Notes, "What it had by the end of its backfill was not compared: "+s.fromKafkaCommand()+" does that.")
	}
	s.addUnproved()
	s.conclude("it has no rows of these batches that can be compared")
	if s.Verdict != Differs && s.rewinding() {
		s.giveUp("%v", errRewinding)
		return nil
	}
	s.advise()
	return nil
}

func (s *sinkCheck) addUnproved() {
	for _, what := range s.traits.Unproved {
		s.unproved(what)
	}
	s.countUnproved("refused records", s.refusals.open)
	for _, v := range s.audit.views {
		for _, parked := range v.Parked() {
			if parked.Sink == s.Sink && parked.Batch.Seq < v.FirstSeq() && !s.audit.SinceStated {
				s.countUnproved("parked records of older batches", 1)
			}
		}
	}
	s.addUndelivered()
}

// expectsOlderRows tells whether the destination is known to have a past that the audit leaves out.
func (s *sinkCheck) expectsOlderRows() bool {
	return s.audit.past != "" || s.audit.SinceStated || s.exempt.early > 0 || s.backfilled()
}
