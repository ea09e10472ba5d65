package audit

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
)

// placeShares finds out from one lane where the sink began, where it stands and what it left out.
func (s *kafkaSource) placeShares(ctx context.Context, v *view) error {
	state, known := v.Sink(s.Sink)
	if !known {
		return errors.New("the sink is not registered in the log yet: start or reload the gateway with this configuration")
	}
	adopted, err := positions.AdoptedBy(v, s.Sink)
	if err != nil {
		return err
	}
	progress, err := backfill.Of(state)
	if err != nil {
		return err
	}
	ends := progress.Positions(v.Positions())
	if !state.Detached {
		if ends, err = positions.Before(ctx, rangedView{v}, max(s.undelivered[v.Form.Lane], v.FirstSeq())); err != nil {
			return fmt.Errorf("determining the sink's position: %w", err)
		}
		adopted.Raise(ends)
	}
	reuse := positions.ReuseIn(v, nil)
	for p, at := range ends {
		sh := s.byPartition[p]
		if sh == nil {
			continue
		}
		sh.lane = v.Form.Lane
		kafkaEnd := s.readers[sh.number].extent.End
		sh.end = min(at.Next, kafkaEnd)
		s.countUnproved("offsets beyond Kafka's end", at.Next-kafkaEnd)
		sh.reused = reuse[p.Topic] != "" || positions.Reused(v, p.Topic) != ""
	}
	s.noteRefused(v)
	s.noteBackfill(&progress)
	return s.noteDelivered(v)
}

// noteDelivered finds the offsets that the sink got with the batches that a lane still has.
func (s *kafkaSource) noteDelivered(v *view) error {
	rules, err := s.rulesIn(v)
	if err != nil {
		return err
	}
	for seq := v.FirstSeq(); seq <= v.LastSeq(); seq = v.After(seq) {
		if doneOf(v, s.Sink, seq).Seq == 0 {
			continue
		}
		b, _ := v.Batch(seq)
		selected := rules.At(seq)
		for _, r := range selected.Ranges(b.Ranges) {
			sh := s.byPartition[partition{Topic: r.Topic, Number: r.Partition}]
			if sh == nil || s.audit.history.predates(&b, r.Topic) {
				continue
			}
			widen(&sh.logged, r.First)
			widen(&sh.logged, r.Last)
			sh.began = min(sh.began, r.First)
			if from := s.readers[sh.number]; r.First < from.extent.Oldest {
				from.expiredAt = max(from.expiredAt, b.CutAt)
			}
			if r.Last >= sh.first {
				s.inRange[b.ID] = true
			}
		}
	}
	return nil
}

// noteRefused collects the refusals that a lane still knows.
func (s *kafkaSource) noteRefused(v *view) {
	add := func(id record.RecordID) {
		if sh := s.byPartition[partition{Topic: id.Topic, Number: id.Partition}]; sh != nil {
			sh.refused.add(id.Offset, id.Offset)
		}
	}
	for seq := v.FirstSeq(); seq <= v.LastSeq(); seq = v.After(seq) {
		for _, id := range v.Refusals(s.Sink, seq) {
			add(id)
		}
	}
	for _, parked := range v.Parked() {
		if parked.Sink == s.Sink {
			add(parked.Record)
		}
	}
	for _, dropped := range v.Dropped() {
		if dropped.Sink == s.Sink {
			add(dropped.Record)
		}
	}
}

// noteBackfill takes the start of the last backfill, and what all have left out.
func (s *kafkaSource) noteBackfill(progress *backfill.Progress) {
	for p, start := range progress.Start {
		if sh := s.byPartition[p]; sh != nil && progress.Gets()(p.Topic) {
			sh.began = min(sh.began, start.Next)
		}
	}
	for _, gap := range progress.Gaps.List {
		sh := s.byPartition[partition{Topic: gap.Topic, Number: gap.Partition}]
		if sh == nil {
			continue
		}
		switch gap.Reason {
		case backfill.Replaced:
			sh.reused = true
		case backfill.Dropped, backfill.Skipped:
			sh.refused.add(gap.First, gap.Last)
		default:
			sh.skipped.add(gap.First, gap.Last)
		}
	}
}

// rangedView is a view as [positions.Batches].
type rangedView struct{ *view }

// RangesOf reads a batch whose offsets the state has forgotten.
func (v rangedView) RangesOf(ctx context.Context, b record.BatchInfo) (ranges []record.Range, err error) {
	if len(b.Ranges) > 0 || b.Records == 0 {
		return b.Ranges, nil
	}
	reader := v.newReader()
	defer reader.Close()
	index := map[partition]int{}
	err = reader.ReadBatch(ctx, b.ID.Seq, nil, func(rec *record.Record) error {
		p := partition{Topic: rec.Topic, Number: rec.Partition}
		if _, seen := index[p]; !seen {
			p.Topic = strings.Clone(p.Topic)
			index[p] = len(ranges)
			ranges = append(ranges, record.Range{Topic: p.Topic, Partition: p.Number, First: rec.Offset})
		}
		ranges[index[p]].Last = rec.Offset
		return nil
	})
	return ranges, err
}
