package audit

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/sinks"
)

// logSource supplies exactly the records that a sink has delivered with the audited batches, so it
// has no reason for a missing one.
type logSource struct {
	*sinkCheck
	log   *logPass
	rules []selection.Rules // by lane
	// rewinds has the count of the sink's rewinds in each lane.
	rewinds []uint64
	// recent is the share of the previous record.
	recent   *share
	refusals refusals
	damage   damage
	// damagedKey is the digest of the last key that was found to differ.
	damagedKey uint64
	// deletion is what a rewind would find in a table that is compared by offset.
	deletion sinks.RowCount
}

func newLogSource(ctx context.Context, log *logPass, name string) *logSource {
	s := &logSource{sinkCheck: newSinkCheck(log.audit, name), log: log, damage: damage{}, refusals: newRefusals(log.scratch)}
	s.source = s
	s.premises = premises{knowsBatches: true, whyRefused: unmappable}
	if err := s.connect(ctx); err != nil {
		s.abandon(err)
	}
	return s
}

func (s *logSource) connect(ctx context.Context) error {
	if s.detached() {
		return fmt.Errorf("the sink receives nothing from the log until its backfill has finished: to compare the records that it has so far, run %s", s.fromKafkaCommand())
	}
	for _, v := range s.audit.views {
		rules, err := s.rulesIn(v)
		if err != nil {
			return err
		}
		s.rules = append(s.rules, rules)
		s.rewinds = append(s.rewinds, destinations.RewindOf(v, s.Sink).Count)
	}
	if err := s.openDestination(ctx); err != nil {
		return err
	}
	if s.traits.Totals && s.log.before != "" && s.missing == nil { // no need to read the log first
		return s.errPartialHistory()
	}
	return nil
}

// rulesIn returns the rules that select the sink's records from the batches of a lane.
func (s *sinkCheck) rulesIn(v *view) (selection.Rules, error) {
	return destinations.SelectionRules(v, s.Sink, s.configuredTopics())
}

// deliveryOf returns nil if the batch is not compared for this sink.
func (s *logSource) deliveryOf(id record.BatchID) *delivery {
	if !s.pending() {
		return nil
	}
	v := s.audit.views[id.Lane]
	state, _ := v.Sink(s.Sink)
	_, refusalsKnown := v.RefusedIn(s.Sink, id.Seq)
	first, last := v.RunOf(s.Sink, id.Seq)
	name := id
	if s.traits.Files { // the files of a run have the name of its last batch
		name.Seq = last
	}
	switch {
	case id.Seq >= s.undelivered[id.Lane]:
		s.excused.add(notDelivered, 1)
	case id.Seq < state.Joined:
		s.excused.add(beforeJoin, 1)
	case doneOf(v, s.Sink, id.Seq).Seq == 0:
		s.excused.add(beforeStart, 1)
	case !refusalsKnown:
		s.excused.add(forgottenRefusals, 1)
		delete(s.batches, name)
	case s.traits.Files && first < id.Seq && !s.batches[name]:
		s.excused.add(partialRun, 1)
	default:
		s.batches[name] = true
		d := s.newDelivery(v, s.rules[id.Lane], id.Seq)
		d.batch = name
		return d
	}
	return nil
}

// shareOf finds or adds the share of a record's partition.
func (s *logSource) shareOf(lane uint32, rec *record.Record) *share {
	p := partition{Topic: rec.Topic, Number: rec.Partition}
	if s.recent != nil && s.recent.partition == p {
		return s.recent
	}
	if s.recent = s.byPartition[p]; s.recent == nil {
		p.Topic = strings.Clone(p.Topic)
		s.recent = &share{
			partition: p, lane: lane, first: math.MinInt64, end: never, began: math.MinInt64,
			reused: s.log.mayShareOffsets(lane, p.Topic),
		}
		s.addShare(s.recent)
	}
	return s.recent
}

// forget leaves out the batches that have been read from a lane, because retention has released the next one.
func (s *logSource) forget(lane uint32) {
	maps.DeleteFunc(s.batches, func(b record.BatchID, _ bool) bool { return b.Lane == lane })
	for _, sh := range s.shares {
		if sh.lane == lane {
			sh.logged = noOffsets()
		}
	}
}

func (s *logSource) prepare(ctx context.Context) (err error) {
	s.empty = len(s.batches) == 0
	s.past = s.log.before != "" || s.excused.has(beforeStart) || s.backfilled()
	s.remapped = s.usedOtherMapping()
	s.whyRepeated = doubtfulDelivery
	if s.expectsOlderRows() && !s.remapped {
		s.whyRepeated = olderDelivery
	}
	if s.hasKeys() && !s.empty && (s.audit.live == nil || s.traits.Totals) {
		s.takenOver, err = s.hasOlderRows(ctx)
		s.takenOver = s.takenOver || (!s.traits.KnowsTakeover && !s.traits.Totals && s.continuesAConsumer())
	}
	return err
}

// continuesAConsumer reports whether the sink's very first records were not the first of their
// partition, as when it takes over the consumer group of another writer.
func (s *logSource) continuesAConsumer() bool {
	return !s.past && slices.ContainsFunc(s.shares, func(sh *share) bool {
		return s.audit.File.ReadsFromKafka(sh.Topic) && 0 < sh.logged.First && sh.logged.First < never
	})
}

func (s *logSource) scope(streams []stream) readback.Scope {
	scope := readback.Scope{
		Spans: map[readback.Stream]readback.Span{},
		Has:   func(id record.BatchID) bool { return s.batches[id] },
		Skip: func(id record.BatchID) {
			delete(s.batches, id)
			s.excused.add(otherFormat, 1)
		},
	}
	for _, st := range streams {
		scope.Spans[st.name] = st.span
	}
	return scope
}

// whyStray has no reason for a row in the file of an audited batch. A table may have such rows from
// any other time.
func (s *logSource) whyStray(rows stray) reason {
	if s.batches[rows.batch] {
		return noReason
	}
	return outsideRange
}

func (s *logSource) originOf(sh *share, named *readback.Origin) origin {
	if sh == nil || !spans(sh.logged, named.Offset) {
		if s.expectsOlderRows() {
			return outside
		}
		return doubtful
	}
	readBefore := s.expectsOlderRows() && s.audit.history.readings(sh.lane, sh.partition, named.Offset) > 1
	if sh.reused || readBefore {
		return unnamed
	}
	return audited
}

func (s *logSource) noteDamage(_ Kind, at spot) {
	s.damage.add(at.batch)
	s.damaged.add(at.share)
}

func (s *logSource) noteDamagedKey(key *keyHistory) {
	s.damagedKey = key.last.Key.Digest
	for _, c := range key.firsts {
		s.damage.add(c.batch)
		s.damaged.add(s.shares[c.stream])
	}
}

func (s *logSource) finish(ctx context.Context) error {
	if err := s.refusals.settle(ctx, s.batches); err != nil {
		return err
	}
	s.countUnproved(refusedRecords, s.refusals.open)
	for _, v := range s.audit.views {
		for _, parked := range v.Parked() {
			if parked.Sink == s.Sink && parked.Batch.Seq < v.FirstSeq() && !s.audit.SinceStated {
				s.countUnproved("parked records of older batches", 1)
			}
		}
	}
	if s.backfilled() {
		s.Older = true
		s.Notes = append(s.Notes, "The records that the sink received up to the end of its backfill were not compared. Run "+s.fromKafkaCommand()+" to compare them.")
	}
	return s.countDeletion(ctx)
}
