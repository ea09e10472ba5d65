package audit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/destinations"
	"forebay/gateway/internal/offline"
	"forebay/gateway/internal/positions"
	"forebay/gateway/internal/sinkbuild"
	"forebay/internal/readback"
	"forebay/internal/record"
)

// sinkCheck compares one sink's destination with the log.
type sinkCheck struct {
	tally
	audit   *audit
	built   *sinkbuild.Sink
	reader  readback.Reader
	traits  readback.Traits
	adopted []positions.Adopted // by lane
	// undelivered has each lane's first batch that the destination may lack.
	undelivered []uint64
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
	s := &sinkCheck{
		tally: tally{Check: &Check{Sink: name}}, audit: a, batches: map[record.BatchID]bool{},
		damage: damage{}, refusals: newRefusals(),
	}
	for _, v := range a.views {
		s.undelivered = append(s.undelivered, a.firstUndelivered(v, name))
	}
	if err := s.connect(ctx); err != nil {
		s.giveUp("%v", err)
	}
	return s
}

func (s *sinkCheck) connect(ctx context.Context) error {
	for _, v := range s.audit.views {
		adopted, err := positions.AdoptedBy(v, s.Sink)
		if err != nil {
			return err
		}
		s.adopted = append(s.adopted, adopted)
	}
	settings := s.audit.File.Sinks[s.Sink]
	build := func(c config.Sink) (*sinkbuild.Sink, error) {
		return sinkbuild.New(s.Sink, c, io.Discard, slog.New(slog.DiscardHandler))
	}
	sink, err := build(settings)
	if err == nil && sinkbuild.LacksColumns(settings) {
		sink, err = (&sinkbuild.Completer{Settings: settings, Build: build}).Complete(ctx)
	}
	switch {
	case err != nil:
		return err
	case sink.Auditable == nil:
		return fmt.Errorf("a sink of the kind %s cannot be read back", settings.Kind())
	case s.audit.File.WritesPerNode(s.Sink):
		return errors.New("each node has a destination of its own, and the log does not say which has which batch")
	}
	if s.reader, err = sink.Auditable.ReadBack(ctx); err != nil {
		return err
	}
	s.traits = s.reader.Traits()
	s.built = sink
	if keyed, ok := s.reader.(readback.KeyedReader); ok {
		s.comparison = newKeyCheck(s, keyed)
		return nil
	}
	offsets := newOffsetCheck(s)
	s.comparison = offsets
	return offsets.checkTopics()
}

func (s *sinkCheck) close() {
	s.refusals.items.Close()
	if s.comparison != nil {
		s.comparison.close()
		s.reader.Close()
	}
}

// failed ends the check after an error. It returns only an error that ends the whole audit.
func (s *sinkCheck) failed(ctx context.Context, err error) error {
	if err == nil || endsAudit(ctx, err) {
		return err
	}
	s.giveUp("%s", record.Reveal(err.Error()))
	return nil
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
	return s.audit.past != "" || s.audit.SinceStated || s.exempt.early > 0
}

var errRewinding = errors.New("its rewind is not finished: `forebay status` shows how far it is")

// rewinding tells whether batches have yet to come again. Their rows may be wrong or deleted.
func (s *sinkCheck) rewinding() bool {
	return slices.ContainsFunc(s.audit.views, func(v *offline.View) bool {
		state, _ := v.Sink(s.Sink)
		r := destinations.RewindOf(v, s.Sink)
		return r.Holds() || r.Repeats(state.Cursor)
	})
}
