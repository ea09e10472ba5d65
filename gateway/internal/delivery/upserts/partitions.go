package upserts

import (
	"strings"

	"forebay/internal/record"
)

const (
	// pageBits makes a page of 65,536 offsets. A plan finds a page as it finds a batch.
	pageBits = 16
	// partitionShift leaves room for the pages of offsets below 2^56.
	partitionShift = 40
)

// Partitions gives places to records that come from Kafka. Order holds only within a partition
// there, so each counts as a lane of its own.
type Partitions map[partition]uint32

type partition struct {
	topic  string
	number int32
}

// Place numbers the record's partition if it is new.
func (p Partitions) Place(rec *record.Record) Place {
	lane, known := p[partition{rec.Topic, rec.Partition}]
	if !known {
		lane = uint32(len(p)) + 1
		p[partition{strings.Clone(rec.Topic), rec.Partition}] = lane
	}
	return Place{Lane: lane, Seq: pageOf(lane, rec), Index: rec.Offset, Offset: rec.Offset, Timestamp: rec.Timestamp}
}

// slot changes nothing. An unknown partition gets lane 0, which has no places.
func (p Partitions) slot(rec *record.Record) record.Slot {
	return record.Slot{Seq: pageOf(p[partition{rec.Topic, rec.Partition}], rec), Index: rec.Offset}
}

// pageOf is never 0, like the number of a batch.
func pageOf(lane uint32, rec *record.Record) uint64 {
	return uint64(lane)<<partitionShift + uint64(rec.Offset)>>pageBits + 1
}
