package audit

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/api"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks/mapping"
)

// sinkCheck compares one sink's destination with the records of a source.
type sinkCheck struct {
	tally
	audit *audit
	// undelivered has each lane's first batch that the destination may lack.
	undelivered []uint64
	// epochs has the sink's state in each lane at the start.
	epochs []sinkEpoch
	// cause is the error that has made the sink not checkable, or nil.
	cause error

	// The destination. The comparison is nil if it cannot be read.
	built      *sinkbuild.Sink
	reader     readback.Reader
	abilities  readback.Abilities
	traits     readback.Traits
	comparison comparison
	// pinned is nil unless the sink's columns come from mapping.schema.
	pinned *mapping.Program

	// The source, and what it has stated.
	source source
	premises
	shares      []*share
	byPartition map[partition]*share
	// batches holds the compared batches, if the source knows them.
	batches map[record.BatchID]bool

	removals removals
	// missing is nil unless the audit is a search for missing rows.
	missing *missingRecords

	// held has the records that wait for [readback.Abilities.Prefetch].
	held heldRecords

	damaged damagedTopics
	excused excuses
	// hasFiltered is true if today's mapping produces no row for one of the records.
	hasFiltered bool
	// earlyUntil is the latest timestamp of the records that are excused as beforeFirstRows.
	earlyUntil int64
}

// comparison matches a sink's records with its rows, by offset or by key.
type comparison interface {
	// expect notes what the destination should have of a record.
	expect(ctx context.Context, g given) error
	// try says whether a record is wanted, filtered or refused today.
	try(ctx context.Context, g given) (role, error)
	// compare reads the destination, and counts what is equal, differs or is excused.
	compare(ctx context.Context) error
	close()
}

// newSinkCheck adds a check to the audit. The caller sets its source.
func newSinkCheck(a *audit, name string) *sinkCheck {
	s := &sinkCheck{tally: tally{Check: &Check{Sink: name}}, audit: a, byPartition: map[partition]*share{}, batches: map[record.BatchID]bool{}}
	for k, v := range a.views {
		s.epochs = append(s.epochs, epochOf(v, name))
		s.undelivered = append(s.undelivered, a.firstUndelivered(v, name))
		if a.live != nil {
			s.undelivered[k] = min(s.undelivered[k], a.live.window.Spans[k].End)
		}
	}
	a.sinks = append(a.sinks, s)
	return s
}

// openDestination connects to the destination, and chooses the comparison that suits it.
func (s *sinkCheck) openDestination(ctx context.Context) error {
	if err := s.openReader(ctx); err != nil {
		return err
	}
	s.abilities = readback.AbilitiesOf(s.reader)
	s.missing = s.audit.search.begin(s)
	s.audit.live.assumeColumns(s.abilities)
	s.held.needsPrefetch = s.abilities.NeedsPrefetch
	s.held.prefetch = s.abilities.Prefetch
	if keyed := s.abilities.Keyed; keyed != nil {
		s.comparison = newKeyComparison(s, keyed)
		return s.readRemovals(ctx)
	}
	s.comparison = newOffsetComparison(s)
	return cmp.Or(s.checkTopics(), s.readRemovals(ctx))
}

func (s *sinkCheck) close() {
	if s.comparison != nil {
		s.comparison.close()
		s.reader.Close()
		s.missing.close()
	}
}

func (s *sinkCheck) hasKeys() bool {
	_, keyed := s.comparison.(*keyComparison)
	return keyed
}

func (s *sinkCheck) addShare(sh *share) {
	sh.number = uint32(len(s.shares))
	sh.logged = noOffsets()
	s.shares = append(s.shares, sh)
	s.byPartition[sh.partition] = sh
}

// expectsOlderRows reports whether rows may predate the range. With --since, the operator says so.
func (s *sinkCheck) expectsOlderRows() bool { return s.past || s.takenOver || s.audit.SinceStated }

// includes reports whether an item is in the range. Retention can take a batch or the first
// offsets of a partition out of the range after their items have been added.
func (s *sinkCheck) includes(sh *share, it item) bool {
	return sh.covers(it.offset) && (it.seq == 0 || s.batches[it.batch()])
}

// excuseIfEarly excuses a missing record that precedes all that the sink is known to have got,
// because the sink may have started after it. It reports whether it did.
func (s *sinkCheck) excuseIfEarly(at spot) bool {
	if at.offset >= at.share.began {
		return false
	}
	s.excused.add(beforeFirstRows, 1)
	s.earlyUntil = max(s.earlyUntil, at.timestamp)
	if !s.takenOver { // a backfill would delete or repeat the earlier writer's rows
		s.source.noteDamage(Absent, at)
	}
	return true
}

// compare follows the source's last record. It reads the destination, and gives the verdict.
func (s *sinkCheck) compare(ctx context.Context) error {
	if !s.pending() {
		return nil
	}
	if err := s.held.flush(ctx, s.comparison); err != nil {
		return err
	}
	if err := s.source.prepare(ctx); err != nil {
		return err
	}
	if !s.empty {
		if err := s.comparison.compare(ctx); err != nil {
			return err
		}
	}
	if err := s.checkMismatch(ctx); err != nil {
		return err
	}
	s.traits = s.currentTraits()
	s.Notes = slices.Concat(s.traits.Notes, s.Notes)
	s.noteUnsetColumns()
	s.noteExpiry()
	s.excused.addTo(s.Check, rangeUnit(s.audit.FromKafka))
	for _, what := range s.traits.Unproved {
		s.unproved(what)
	}
	if err := s.source.finish(ctx); err != nil {
		return err
	}
	s.addUndelivered()
	s.addMissedDeletes()
	s.addUnread()
	s.conclude("the sink has no rows for these " + rangeUnit(s.audit.FromKafka) + " that can be compared")
	if s.Verdict != Differs && s.rewinding() {
		return errRewinding
	}
	s.source.advise()
	if s.has(Absent) {
		s.IfDeliberate = api.IfDeliberate(s.Sink, s.audit.FromKafka)
	}
	return nil
}

// failed ends the check after an error. It returns only an error that ends the whole audit.
func (s *sinkCheck) failed(ctx context.Context, err error) error {
	if err == nil || endsAudit(ctx, err) {
		return err
	}
	s.abandon(err)
	return nil
}

// abandon makes the sink not checkable.
func (s *sinkCheck) abandon(err error) {
	s.cause = err
	s.giveUp("%s", record.Reveal(err.Error()))
}

// supply passes a record to the comparison, now or before the next flush of the held records.
func (s *sinkCheck) supply(ctx context.Context, g given) error {
	if err := s.audit.live.pace(ctx); err != nil {
		return err
	}
	if err := s.removals.classify(ctx, &g); err != nil {
		return err
	}
	return s.held.add(ctx, s.comparison, g)
}

// hasOlderRows asks the destination whether it had rows before the sink.
func (s *sinkCheck) hasOlderRows(ctx context.Context) (bool, error) {
	if s.abilities.HasOlderRows == nil {
		return false, nil
	}
	return s.abilities.HasOlderRows(ctx)
}

var errRewinding = errors.New("the sink's rewind is not finished: `forebay status` shows its progress")

// rewinding reports whether batches have yet to be redelivered, so that their rows may be wrong or
// deleted. A detached sink gets no batches.
func (s *sinkCheck) rewinding() bool {
	return !s.detached() && slices.ContainsFunc(s.audit.views, func(v *view) bool {
		state, _ := v.Sink(s.Sink)
		return destinations.ModeOf(v, state).InRewind()
	})
}
