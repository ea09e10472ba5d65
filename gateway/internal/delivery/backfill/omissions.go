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
	ParkedIDs(sink string) []uint64
	ParkedRecord(id uint64) (state.ParkedRef, bool)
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
	return Omissions{gaps: omittedGaps(log), parked: omittedParked(log, sink)}
}

func omittedGaps(log OmissionLog) map[positions.Partition][]record.Gap {
	gaps := map[positions.Partition][]record.Gap{}
	moves := movesBack(log, 0)
	for _, gap := range log.Gaps() {
		p := positions.Partition{Topic: gap.Topic, Number: gap.Partition}
		for _, move := range moves {
			if move.At >= gap.At && move.partition() == p { // the log has read the rest after all
				gap.Last = min(gap.Last, move.First-1)
			}
		}
		if id, _ := log.TopicID(gap.Topic); id == gap.TopicID && gap.First <= gap.Last {
			gaps[p] = append(gaps[p], gap)
		}
	}
	return gaps
}

func omittedParked(log OmissionLog, sink string) map[record.RecordID]uint64 {
	parked, moves, changes := map[record.RecordID]uint64{}, movesBack(log, 0), log.TopicChanges()
	for _, id := range log.ParkedIDs(sink) {
		if r, found := log.ParkedRecord(id); found && !isReplaced(&r.Parked, moves, changes) {
			parked[r.Record] = id
		}
	}
	return parked
}

// parkedCache keeps the result of omittedParked from one chunk to the next.
type parkedCache struct {
	version parkedVersion
	ids     map[record.RecordID]uint64
}

// parkedVersion changes whenever the result of omittedParked can change.
type parkedVersion struct {
	// ever and now count the sink's parked records.
	ever, now int64
	// moves counts the times that offsets have moved backward. The log keeps only the newest moves, so
	// lastMove and lastChange identify the last ones.
	moves      int
	lastMove   int64
	lastChange uint64
}

// omissions is OmissionsOf, but reads the parked records only if they may have changed since the
// previous chunk. The caller must not modify the result.
func (s *step) omissions() Omissions {
	known, _ := s.Term.Sink(s.Sink)
	version := parkedVersion{ever: known.Parked, moves: len(movesBack(s.Term, 0)), lastMove: lastMove(s.Term)}
	version.now, _ = s.Term.ParkedOf(s.Sink, 0)
	for _, change := range s.Term.TopicChanges() {
		version.lastChange = change.Index
	}
	if version != s.parked.version {
		*s.parked = parkedCache{version, omittedParked(s.Term, s.Sink)}
	}
	return Omissions{gaps: omittedGaps(s.Term), parked: s.parked.ids}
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

// ReplacedOffsets returns a test of whether Kafka may have another record at an offset than it had at a
// time in Unix milliseconds.
func ReplacedOffsets(log positions.History) func(id record.RecordID, at int64) bool {
	moves, changes := movesBack(log, 0), log.TopicChanges()
	return func(id record.RecordID, at int64) bool {
		return isReplaced(&record.Parked{Record: id, At: at}, moves, changes)
	}
}

// OnlyGaps returns the omissions without the parked records.
func (o Omissions) OnlyGaps() Omissions { return Omissions{gaps: o.gaps} }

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
