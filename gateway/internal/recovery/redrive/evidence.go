package redrive

import (
	"cmp"
	"context"
	"math"
	"slices"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
)

// evidence is what a lane still knows about the records that a sink has omitted, once their batches
// are released.
type evidence struct {
	omissions backfill.Omissions
	letters   openLetters
	// skipped has the omissions of the sink's backfills.
	skipped backfill.Gaps
	dropped map[record.RecordID]bool
	// discarded is as in [NoteDiscards].
	discarded positions.Offsets
	// hasUnlisted is true if the sink may have omitted records that none of the above names.
	hasUnlisted bool
	// wasBackfilled is true if the sink may have received dropped records after all.
	wasBackfilled bool
	// otherFilters has the batches in which the sink's mapping selected other records than it does now.
	otherFilters []destinations.Batches
	// firstSeq is the log's first batch.
	firstSeq uint64
}

// openLetters describes the redriven records that the log still has. Their batches, not their original
// positions, show whether the sink has accepted them.
type openLetters struct {
	ids map[record.RecordID]bool
	// firstSeq is the first batch that may carry one of them.
	firstSeq uint64
	// redriven is the sink's counter of that name.
	redriven int64
}

func (l *laneScan) gatherEvidence(ctx context.Context) (*evidence, error) {
	name := l.sink.Name
	e := &evidence{
		letters: openLetters{ids: map[record.RecordID]bool{}, firstSeq: math.MaxUint64, redriven: l.sink.Redriven},
		dropped: map[record.RecordID]bool{}, firstSeq: l.lane.FirstSeq(), wasBackfilled: l.sink.Backfill != "",
	}
	// A record that is redriven between these two steps is found by both.
	e.omissions = backfill.OmissionsOf(l.lane, name)
	open := l.lane.Open().Seq
	for _, p := range l.lane.RedrivesTo(name) {
		letters, err := l.lane.LettersOf(ctx, p.Parcel)
		if err != nil {
			if p.Seq != 0 && p.Seq < l.lane.FirstSeq() {
				return nil, record.ErrReleased
			}
			return nil, err
		}
		for _, letter := range letters {
			e.letters.ids[letter.RecordID] = true
		}
		e.letters.firstSeq = min(e.letters.firstSeq, cmp.Or(p.Seq, open))
	}
	if e.wasBackfilled {
		progress, err := backfill.Of(l.sink)
		if err != nil {
			return nil, err
		}
		e.skipped = progress.Gaps
	}
	drops := l.lane.Dropped()
	for _, d := range drops {
		if d.Sink == name {
			e.dropped[d.Record] = true
		}
	}
	hasForgottenDrops := l.sink.Dropped > int64(len(e.dropped)) && (len(drops) == 0 || drops[0].At >= l.scan.since)
	var isDamaged bool
	e.discarded, isDamaged = discardsOf(l.lane, name)
	e.hasUnlisted = hasForgottenDrops || isDamaged || l.sink.Sent > 0 || l.sink.Detached || e.skipped.Unlisted > 0
	e.otherFilters = l.otherFilters()
	return e, nil
}

// otherFilters omits the mappings that were replaced before the earliest candidate's time.
func (l *laneScan) otherFilters() (all []destinations.Batches) {
	mappings := destinations.MappingsOf(l.lane, l.sink.Name)
	for i, m := range mappings {
		next := destinations.Mapped{From: math.MaxUint64, At: math.MaxInt64}
		if i+1 < len(mappings) {
			next = mappings[i+1]
		}
		if !m.FiltersLike(l.scan.sink.Settings) && next.At >= l.scan.since {
			all = append(all, destinations.Batches{From: m.From, Until: next.From})
		}
	}
	return all
}

// hadOtherFilter takes 0 for a batch that the log has released.
func (e *evidence) hadOtherFilter(seq uint64) bool {
	return slices.ContainsFunc(e.otherFilters, func(b destinations.Batches) bool {
		return b.Has(seq) || (seq == 0 && b.From < e.firstSeq)
	})
}

// infer decides whether the sink has accepted a record for whose batch the log lists no refusals.
func (e *evidence) infer(later *event, rec *record.Record) acceptance {
	id, isReleased := later.RecordID, later.batch.Seq == 0
	_, isSkipped := e.skipped.Find(id)
	if isSkipped || e.omissions.Parked(rec) || (isReleased && e.letters.ids[id]) || (e.dropped[id] && !e.wasBackfilled) {
		return omitted
	}
	mayBeRefused := e.hasUnlisted || e.dropped[id] || id.Offset < e.discarded[later.partition()].Next
	switch {
	case mayBeRefused && later.outcome.Refused != nil:
		return omitted
	case mayBeRefused, e.hadOtherFilter(later.batch.Seq):
		return perhapsAccepted
	}
	return accepted
}
