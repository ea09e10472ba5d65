package backfill

import (
	"slices"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/replicate/state"
)

// OmissionLog is the part of a lane that says which of Kafka's records a sink must not get.
type OmissionLog interface {
	positions.History
	Parked() []state.ParkedRef
	TopicID(topic string) (record.TopicID, bool)
}

// Omissions are the records that no backfill brings: the log's gaps, and the sink's parked records,
// which a redrive would bring a second time.
type Omissions struct {
	gaps map[positions.Partition][]record.Gap
	// parked has the ids of the parked records.
	parked map[record.RecordID]uint64
}

// OmissionsOf reads those of this moment.
func OmissionsOf(log OmissionLog, sink string) Omissions {
	o := Omissions{gaps: map[positions.Partition][]record.Gap{}, parked: map[record.RecordID]uint64{}}
	moves := movesBack(log, 0)
	for _, gap := range log.Gaps() {
		p := positions.Partition{Topic: gap.Topic, Number: gap.Partition}
		for _, move := range moves {
			if move.At >= gap.At && move.partition() == p { // the log has read the rest after all
				gap.Last = min(gap.Last, move.First-1)
			}
		}
		if id, _ := log.TopicID(gap.Topic); id == gap.TopicID && gap.First <= gap.Last {
			o.gaps[p] = append(o.gaps[p], gap)
		}
	}
	changes := log.TopicChanges()
	for _, r := range log.Parked() {
		if r.Sink == sink && !isReplaced(&r.Parked, moves, changes) {
			o.parked[r.Record] = r.ID
		}
	}
	return o
}

// isReplaced tells whether Kafka may have another record at the offset of a parked one.
func isReplaced(r *record.Parked, moves []Gap, changes []state.TopicReplaced) bool {
	id := r.Record
	wentBack := func(m Gap) bool {
		return m.At >= r.At && m.Topic == id.Topic && m.Partition == id.Partition && m.First <= id.Offset
	}
	madeAnew := func(c state.TopicReplaced) bool { return c.At >= r.At && c.Topic == id.Topic }
	return slices.ContainsFunc(moves, wentBack) || slices.ContainsFunc(changes, madeAnew)
}

// Unpark stops omitting the parked records from some offsets on, and returns their ids in order.
func (o Omissions) Unpark(from positions.Offsets) (ids []uint64) {
	for name, id := range o.parked {
		if start, known := from[positions.Partition{Topic: name.Topic, Number: name.Partition}]; known && name.Offset >= start.Next {
			ids = append(ids, id)
			delete(o.parked, name)
		}
	}
	slices.Sort(ids)
	return ids
}

// Parked tells whether the sink has parked a record.
func (o Omissions) Parked(rec *record.Record) bool {
	return len(o.parked) > 0 && o.parked[record.IDOf(rec)] > 0
}

// FirstRange returns the first run of offsets from `from` on and below `until` that is in no gap.
// A gap is never fetched, because it may hold a batch that cannot be read.
func (o Omissions) FirstRange(p positions.Partition, from, until int64) (_ record.Range, found bool) {
	r := record.Range{Topic: p.Topic, Partition: p.Number, First: from, Last: until - 1}
	for _, gap := range o.gaps[p] {
		switch {
		case gap.First > from:
			r.Last = min(r.Last, gap.First-1)
		case gap.Last >= from:
			return o.FirstRange(p, gap.Last+1, until)
		}
	}
	return r, r.First <= r.Last
}
