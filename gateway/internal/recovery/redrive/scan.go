package redrive

import (
	"context"
	"errors"
	"math"
	"slices"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/deletions"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/api"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/replicate"
	"forebay/replicate/state"
)

// verdict says what a redrive does with a parked record.
type verdict uint8

const (
	// current records are redriven, because no later record has written their rows.
	current verdict = iota
	// obsolete records are discarded.
	obsolete
	// waiting records stay parked until the sink has accepted or refused a later record.
	waiting
	// conflicting records stay parked until a rewind or a backfill delivers them.
	conflicting
	unverified
)

// errNoEvaluator ends a scan that cannot compute the rows of any further record.
var errNoEvaluator = errors.New("the sink cannot evaluate records")

// scan compares the parked records of one sink and lane with the later records of their tables, in all
// lanes. Each call of advance continues where the previous one has stopped.
type scan struct {
	sink   *Sink
	parked *candidates
	lanes  []*laneScan
	own    *laneScan
	// since is the earliest time of a candidate, in Unix milliseconds.
	since int64

	// evaluator is nil if the sink has none or if it has failed. whyNoEvaluator is then a clause.
	evaluator      readback.Evaluator
	whyNoEvaluator string
	close          func()
	outcome        readback.Outcome
	// kafkaFailure keeps an unreachable cluster from delaying the scan once for each topic.
	kafkaFailure error
}

func newScan(ctx context.Context, sink *Sink, lane uint32, ids []uint64) (*scan, error) {
	s := &scan{sink: sink, since: math.MaxInt64, close: func() {}}
	for k, local := range sink.Lanes {
		s.lanes = append(s.lanes, newLaneScan(s, uint32(k), local))
	}
	s.own = s.lanes[lane]
	if err := s.openEvaluator(ctx); err != nil {
		s.stopEvaluating(err)
	}
	if err := s.readCandidates(ctx, ids); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *scan) openEvaluator(ctx context.Context) error {
	built, err := s.sink.Build(ctx)
	if err != nil {
		return err
	}
	s.whyNoEvaluator = "Forebay cannot determine which row a record changes in this kind of sink"
	keys, err := built.KeyEvaluator(ctx)
	if keys != nil {
		s.evaluator, s.close = keys, keys.Close
	}
	return err
}

// stopEvaluating lets the redrive continue, because it must also work while the destination is down.
func (s *scan) stopEvaluating(cause error) {
	s.evaluator, s.whyNoEvaluator = nil, "the sink failed to evaluate a record: "+clauseOf(cause)
}

func clauseOf(err error) string { return record.Redact(api.OneLine(err)) }

// evaluate sets s.outcome.
func (s *scan) evaluate(ctx context.Context, rec *record.Record) error {
	if s.evaluator == nil {
		return errNoEvaluator
	}
	err := s.evaluator.Try(ctx, rec, &s.outcome)
	if err != nil && ctx.Err() == nil {
		s.stopEvaluating(err)
		return errNoEvaluator
	}
	return err
}

func (s *scan) readCandidates(ctx context.Context, ids []uint64) error {
	lane := s.own.lane
	isReplaced := backfill.ReplacedOffsets(lane)
	receives := record.SelectTopics(s.sink.Topics)
	deleted, err := deletions.ListOf(lane, s.sink.Name)
	if err != nil {
		return err
	}
	var all []*candidate
	sharing := map[string][]string{}
	err = readParked(ctx, lane, ids, func(ref *state.ParkedRef, rec *record.Record) error {
		c := &candidate{
			place: place{RecordID: ref.Record, timestamp: rec.Timestamp, isOffsetReused: isReplaced(ref.Record, ref.At)},
			id:    ref.ID, batch: ref.Batch.Seq, mayBeLetter: s.carriesLetters(lane, ref.Batch.Seq),
			isForeign: len(ref.Notes) > 0 || (receives != nil && !receives(rec.Topic)), isEmptied: deleted.Has(rec),
		}
		all = append(all, c)
		s.since = min(s.since, rec.Timestamp, ref.At)
		s.own.start = min(s.own.start, c.batch)
		if c.mayBeLetter {
			s.own.start = 0
		}
		err := s.describe(ctx, c, rec)
		if _, isKnown := sharing[c.Topic]; err == nil && !isKnown && len(c.rows) > 0 {
			sharing[c.Topic], err = s.topicsSharing(ctx, c, rec)
		}
		if errors.Is(err, errNoEvaluator) {
			return nil
		}
		return err
	})
	sortForDelivery(all)
	s.parked = newCandidates(all, sharing)
	return err
}

// describe sets the fields of a candidate that depend on the mapping.
func (s *scan) describe(ctx context.Context, c *candidate, rec *record.Record) error {
	if err := s.evaluate(ctx, rec); err != nil {
		c.isRowUnknown, c.doubt = true, s.whyNoEvaluator
		return err
	}
	c.setOutcome(&s.outcome)
	if c.isOffsetReused {
		c.noteDoubt("Kafka has assigned its offset to another record")
	}
	return nil
}

func (s *scan) carriesLetters(lane *replicate.Lane, seq uint64) bool {
	layout, _ := lane.Layout(seq)
	return slices.ContainsFunc(layout.Parcels, func(p state.Parcel) bool { return p.To == s.sink.Name })
}

// isDecided reports whether no later record can change the verdict on any candidate.
func (s *scan) isDecided() bool {
	return !slices.ContainsFunc(s.parked.all, func(c *candidate) bool { return c.hasKnownEffect() && !c.isObsolete() })
}

// advance reads up to the last cut of each lane.
func (s *scan) advance(ctx context.Context) error {
	for _, l := range s.lanes {
		if s.evaluator == nil || s.isDecided() {
			break
		}
		if err := l.advance(ctx); err != nil {
			return s.conclude(ctx, err)
		}
	}
	return s.conclude(ctx, nil)
}

// peek reads as much of the open batch as is possible without a cut.
func (s *scan) peek(ctx context.Context) error {
	seq := s.sink.Term.Open().Seq
	observe := func(rec *record.Record) error { return s.own.observe(ctx, rec, origin{seq: seq, isUndelivered: true}) }
	for soFar := (record.ReadSoFar{}); ; {
		next, err := s.sink.Term.ReadOpen(ctx, seq, soFar, s.hasTopic, observe)
		if err != nil || next.Next == soFar.Next || s.sink.Term.AppliedIndex() < next.Next {
			return s.conclude(ctx, err)
		}
		soFar = next
	}
}

// conclude turns what a round could not find out into doubts.
func (s *scan) conclude(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	s.parked.doubtBeforeUnknown()
	if s.evaluator == nil {
		for _, c := range s.parked.all {
			c.noteDoubt(s.whyNoEvaluator)
		}
	}
	if errors.Is(err, errNoEvaluator) {
		return nil
	}
	return err
}

func (s *scan) hasTopic(topic string) bool { return len(s.parked.byTopic[topic]) > 0 }

func (s *scan) verdictOn(c *candidate) verdict {
	if c.isObsolete() {
		return obsolete
	}
	for k, seq := range c.undelivered {
		if seq >= s.lanes[k].settled {
			return waiting
		}
	}
	switch {
	case c.conflict != "":
		return conflicting
	case c.doubt != "":
		return unverified
	}
	return current
}

// awaitDeliveries waits for the batches on which some verdicts depend, and reports whether the sink
// has delivered them in time.
func (s *scan) awaitDeliveries(ctx context.Context, records []*candidate) bool {
	ctx, cancel := context.WithTimeout(ctx, deliveryWait)
	defer cancel()
	for _, c := range records {
		if s.verdictOn(c) != waiting {
			continue
		}
		for k, seq := range c.undelivered {
			if !s.lanes[k].awaitDelivery(ctx, seq) {
				return false
			}
		}
	}
	return true
}

func (l *laneScan) awaitDelivery(ctx context.Context, seq uint64) bool {
	for {
		changed := l.lane.Changed()
		sink, isKnown := l.lane.Sink(l.scan.sink.Name)
		if sink.Cursor > seq {
			return true
		}
		if !isKnown || sink.Paused || destinations.ModeOf(l.lane, sink) == destinations.Rewound {
			return false
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}
