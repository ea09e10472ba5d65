package audit

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/record"
)

// never is above every offset.
const never = math.MaxInt64

// share is what one sink should have of one partition.
type share struct {
	*source
	of     *directCheck
	number uint32
	lane   uint32
	// end is the first offset that the sink may lack.
	end int64
	// began is the lowest offset that the sink is known to have got: from the log, from a backfill
	// or by its rows. logged is the lowest that it got with a batch which the log still has.
	began, logged int64
	// refused and skipped have the offsets that are known to have been left out.
	refused, skipped offsetSet
	// reused is true if other records may have had the same offsets.
	reused bool
}

// covers tells whether an offset is compared.
func (sh *share) covers(offset int64) bool {
	return sh.first <= offset && offset < sh.end && !sh.unread.has(offset)
}

func refusedDoubt() doubt {
	return doubt{"refused records", "It lacks records that it refused, or that today's mapping refuses."}
}

// excuse says why the sink was not to write a record, or is zero.
func (sh *share) excuse(offset int64) doubt {
	switch {
	case sh.refused.has(offset):
		return refusedDoubt()
	case sh.skipped.has(offset), sh.gaps.has(offset):
		return doubt{"records in recorded gaps", "It lacks records that Kafka has, because they were skipped: `forebay gaps list` shows them."}
	}
	return doubt{}
}

// placeShares finds out from one lane where the sink began, where it stands and what it left out.
func (s *directCheck) placeShares(ctx context.Context, v *waltool.View) error {
	state, known := v.Sink(s.Sink)
	if !known {
		return errors.New("the log does not know it yet: start or reload the gateway with this configuration")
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
			return fmt.Errorf("finding where it stands: %w", err)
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
		sh.end = min(at.Next, sh.extent.End)
		s.countUnproved("offsets beyond Kafka's end", at.Next-sh.extent.End)
		sh.reused = reuse[p.Topic] != "" || positions.Reused(v, p.Topic) != ""
	}
	s.noteDelivered(v, adopted.Offsets)
	s.noteRefused(v)
	s.noteBackfill(&progress)
	return nil
}

// noteDelivered finds the first offsets of the kept batches that the sink got.
func (s *directCheck) noteDelivered(v *waltool.View, adopted positions.Offsets) {
	routes := destinations.Routes(v, s.Sink)
	for seq := v.FirstSeq(); seq <= v.LastSeq(); seq = v.After(seq) {
		if doneOf(v, s.Sink, seq).Seq == 0 {
			continue
		}
		var gets func(topic string) bool
		if routes != nil {
			gets = routes(seq)
		}
		b, _ := v.Batch(seq)
		for _, r := range b.Ranges {
			sh := s.byPartition[partition{Topic: r.Topic, Number: r.Partition}]
			if sh != nil && (gets == nil || gets(r.Topic)) && !s.audit.history.predates(&b, r.Topic) {
				sh.logged = min(sh.logged, max(r.First, adopted[sh.partition].Next))
				sh.began = min(sh.began, sh.logged)
			}
		}
	}
}

// noteRefused collects the refusals that a lane still knows.
func (s *directCheck) noteRefused(v *waltool.View) {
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
func (s *directCheck) noteBackfill(progress *backfill.Progress) {
	for p, start := range progress.Start {
		if sh := s.byPartition[p]; sh != nil && progress.Gets()(p.Topic) {
			sh.began = min(sh.began, start.Next)
		}
	}
	for _, gap := range progress.Gaps.List {
		switch sh := s.byPartition[partition{Topic: gap.Topic, Number: gap.Partition}]; {
		case sh == nil:
		case gap.Reason == backfill.Replaced:
			sh.reused = true
		case gap.Reason == backfill.Dropped, gap.Reason == backfill.Skipped:
			sh.refused.add(gap.First, gap.Last)
		default:
			sh.skipped.add(gap.First, gap.Last)
		}
	}
}

// rangedView is a view as [positions.Batches].
type rangedView struct{ *waltool.View }

// RangesOf reads a batch whose offsets the state has forgotten.
func (v rangedView) RangesOf(ctx context.Context, b record.BatchInfo) (ranges []record.Range, err error) {
	if len(b.Ranges) > 0 || b.Records == 0 {
		return b.Ranges, nil
	}
	reader := v.NewBatchReader()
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
