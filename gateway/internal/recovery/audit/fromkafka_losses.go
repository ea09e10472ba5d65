package audit

import (
	"context"
	"fmt"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/internal/api"
	"forebay/internal/record"
)

// addKnownLosses reports the records that the sink is known to lack although no comparison can show
// it, because Kafka does not have them. An operator accepts a loss with a later --since.
func (s *kafkaSource) addKnownLosses(ctx context.Context) error {
	var latest int64 // the time of the last loss
	count := func(what string, n, at int64) {
		if n > 0 && (s.audit.Since.Time.IsZero() || at >= s.audit.Since.Time.UnixMilli()) {
			s.countUnproved(what, n)
			latest = max(latest, at)
		}
	}
	gets := s.audit.File.SinkGets(s.Sink)
	for p, gaps := range s.audit.history.gaps {
		for _, gap := range gaps {
			if gets(p.Topic) {
				count("offsets in recorded gaps", s.uncompared(record.Range{Topic: p.Topic, Partition: p.Number, First: gap.first, Last: gap.last}), gap.at)
			}
		}
	}
	for _, v := range s.audit.views {
		state, _ := v.Sink(s.Sink)
		progress, _ := backfill.Of(state) // placeShares has reported an error
		for _, gap := range progress.Gaps.List {
			if gap.Reason != backfill.Replaced {
				count("offsets that a backfill left out", s.uncompared(gap.Range), gap.At)
			}
		}
		count("offsets that a backfill left out", progress.Gaps.Unlisted, progress.CutAt)
		for _, parked := range v.Parked() {
			if id := parked.Record; parked.Sink == s.Sink {
				count("parked records", s.uncompared(record.Range{Topic: id.Topic, Partition: id.Partition, First: id.Offset, Last: id.Offset}), parked.At)
			}
		}
	}
	if latest > 0 {
		later := s.fromKafkaCommand("--since", timeText(latest+1))
		s.Notes = append(s.Notes, "The sink is missing records that this audit could not read from Kafka. `forebay gaps list` and `forebay parked list` show them. "+
			"If you accept that loss, audit only the later records with "+later+".")
	}
	return s.addDroppedTables(ctx)
}

// addMissedDeletes applies to every source, because neither has a record for a row that should be gone.
func (s *sinkCheck) addMissedDeletes() {
	var first *api.TombstoneDeadline
	for _, v := range s.audit.views {
		first = first.Earlier(backfill.MissedDeletes(v, s.Sink))
	}
	if first != nil {
		s.unproved("deletes whose tombstones may have expired")
		s.Notes = append(s.Notes, first.Missed(s.Sink)+" "+api.AdviceOnMissedDeletes(s.Sink))
	}
}

// uncompared counts the offsets of a range that precede the compared ones.
func (s *kafkaSource) uncompared(r record.Range) int64 {
	if sh := s.byPartition[partition{Topic: r.Topic, Number: r.Partition}]; sh != nil {
		r.Last = min(r.Last, sh.first-1)
	}
	return max(0, r.Last-r.First+1)
}

func (s *kafkaSource) addDroppedTables(ctx context.Context) error {
	mayExpire := s.audit.settingsOf(s.Sink).ExpiresAfter > 0
	if s.abilities.DroppedTables == nil || mayExpire || s.hasAllSince() {
		return nil
	}
	dropped, err := s.abilities.DroppedTables(ctx)
	if len(dropped) > 0 {
		s.countUnproved("tables that were dropped", int64(len(dropped)))
		s.Notes = append(s.Notes, fmt.Sprintf("The sink has written to the tables %q, which no longer exist. "+
			"If they were dropped on purpose, set --since to a time after their last records.", dropped[:min(len(dropped), maxNamedTables)]))
	}
	return err
}

// hasAllSince reports whether --since names a time from which Kafka still has all of the sink's records.
// The comparison itself then shows whether a dropped table had some of those.
func (s *kafkaSource) hasAllSince() bool {
	since := s.audit.Since.Time
	if since.IsZero() {
		return false
	}
	for i, sh := range s.shares {
		if s.readers[i].past() != BeforeKafka {
			continue
		}
		v := s.audit.views[sh.lane]
		oldest, _ := v.Batch(v.FirstSeq())
		if since.UnixMilli() < oldest.CutAt || s.readers[i].expiredAt >= since.UnixMilli() {
			return false
		}
	}
	return true
}

// maxNamedTables bounds the tables that a note lists.
const maxNamedTables = 10
