package recordview

import (
	"math"
	"sort"
	"time"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// stillOpen is the time of a batch that has not been cut, so that it sorts as the newest.
const stillOpen = math.MaxInt64

// period selects the batches that were cut at or after since and before until, in Unix milliseconds.
type period struct{ since, until int64 }

// descent passes the entries of one lane that belong to a period, from the newest to the oldest.
type descent struct {
	*lane
	period period
	// chosen selects the topics, and is nil for all of them.
	chosen func(topic string) bool
	// oldest and newest are the first and the last entry of the period.
	oldest, newest uint64

	// at.index is the current entry, or 0 after the oldest. If at.passed is not 0, only the records
	// before the one with that number remain in the entry.
	at place
	// layout and cutAt describe the current batch.
	layout state.Layout
	cutAt  int64
}

// newDescent is positioned at the end of the period. Call load before reading.
func newDescent(l *lane, p period, chosen func(topic string) bool) *descent {
	d := &descent{lane: l, period: p, chosen: chosen, at: place{seq: l.LastSeq() + 1, index: l.AppliedIndex()}}
	if p.until <= time.Now().UnixMilli() {
		d.moveBefore(d.firstCutFrom(p.until))
	}
	first, _, _ := d.layoutOf(d.firstCutFrom(p.since))
	d.oldest, d.newest = first.FirstIndex, d.at.index
	return d
}

// firstCutFrom returns the first batch that was cut at or after a time, or else the open batch.
func (d *descent) firstCutFrom(at int64) uint64 {
	first, open := d.FirstSeq(), d.LastSeq()+1
	seq := first + uint64(sort.Search(int(open-first), func(i int) bool {
		next := d.Batches(first+uint64(i), 1)
		return len(next) == 0 || next[0].CutAt >= at
	}))
	if next := d.Batches(seq, 1); len(next) > 0 { // a recovery may have skipped the number
		return next[0].ID.Seq
	}
	return open
}

func (d *descent) isDone() bool { return d.at.index == 0 }

func (d *descent) finish() { d.at = place{seq: d.at.seq} }

// moveBefore moves to the end of the batch that precedes seq.
func (d *descent) moveBefore(seq uint64) {
	if previous := d.BatchesBefore(seq, 1); len(previous) > 0 {
		d.at = place{seq: previous[0].ID.Seq, index: previous[0].LastIndex}
	} else {
		d.finish()
	}
}

// load reads the description of the current batch. It finishes if the batch has been released or is
// older than the period.
func (d *descent) load() {
	layout, isOpen, _ := d.layoutOf(d.at.seq)
	d.layout, d.cutAt = layout, stillOpen
	if !isOpen {
		batch := d.Batches(d.at.seq, 1)
		if len(batch) == 0 || batch[0].ID.Seq != d.at.seq || batch[0].CutAt < d.period.since {
			d.finish()
			return
		}
		d.cutAt = batch[0].CutAt
		if d.chosen != nil && !mayHave(batch[0], d.chosen) {
			d.layout.FirstIndex = layout.LastIndex + 1 // so that no entry is read
		}
	}
	d.at.index = min(d.at.index, layout.LastIndex)
}

// mayHave reports whether a batch has a chosen topic, or is so old that its ranges are forgotten.
func mayHave(batch record.BatchInfo, chosen func(topic string) bool) bool {
	for _, r := range batch.Ranges {
		if chosen(r.Topic) {
			return true
		}
	}
	return len(batch.Ranges) == 0 && batch.Records > 0
}

// block returns the block that ends in the current entry, or else the zero value.
func (d *descent) block() (block, error) {
	if d.at.index < d.layout.FirstIndex {
		return block{}, nil
	}
	b, err := d.blockAt(d.at.index, d.layout.Skip)
	if b.Part < b.Parts-1 {
		return block{}, err
	}
	return b, err
}

// descend moves to the previous entry.
func (d *descent) descend() {
	if d.at.index > d.layout.FirstIndex {
		d.at = place{seq: d.at.seq, index: d.at.index - 1}
		return
	}
	d.moveBefore(d.at.seq)
	if !d.isDone() {
		d.load()
	}
}

// entries counts the entries of the period.
func (d *descent) entries() uint64 { return max(d.newest+1, d.oldest) - d.oldest }

func (d *descent) passedEntries() uint64 {
	return min(d.entries(), max(d.newest, d.at.index)-d.at.index)
}
