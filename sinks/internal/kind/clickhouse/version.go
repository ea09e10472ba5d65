package clickhouse

import (
	"math"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
)

const (
	// versionsPerMilli weighs a record's time against its offset.
	versionsPerMilli = 1_000_000
	// maxPartitions bounds the partitions whose last version is remembered.
	maxPartitions = 10_000
)

// isMadeUp knows what Debezium sends for a number or a time that a delete lacks.
func isMadeUp(v *typed.Value) bool {
	return (v.Int == 0 && len(v.Bytes) == 0) || strings.HasPrefix(string(v.Bytes), "1970-01-01")
}

// versionOf depends only on the record, so a redrive, a rewind and a new log give the same. The
// time orders two partitions, or two lives of a topic. The offset orders a millisecond.
func versionOf(rec *sinks.Record, k *kind) typed.Value {
	switch {
	case !k.isInteger():
		return timeOf(rec, k)
	case k.Bits >= 64:
		latest := (math.MaxInt64 - rec.Offset) / versionsPerMilli
		return typed.Value{Class: typed.Int, Int: min(max(rec.Timestamp, 0), latest)*versionsPerMilli + rec.Offset}
	case k.Bits == 32:
		return typed.Value{Class: typed.Int, Int: rec.Offset}
	}
	return typed.Value{Class: typed.Absent}
}

// versionHistory is what a sink remembers of its versions from batch to batch.
type versionHistory struct {
	last map[topicPartition]*lastVersion
	// fromField and fromSink say who has given versions.
	fromField, fromSink bool
}

type topicPartition struct {
	topic     string
	partition int32
}

type lastVersion struct{ offset, version int64 }

// goesBack tells whether a record has a lower version than the one before it in its partition.
func (h *versionHistory) goesBack(rec *sinks.Record, version int64) bool {
	last := h.last[topicPartition{rec.Topic, rec.Partition}]
	if last == nil {
		if h.last == nil || len(h.last) >= maxPartitions {
			h.last = map[topicPartition]*lastVersion{}
		}
		last = new(lastVersion)
		h.last[topicPartition{strings.Clone(rec.Topic), rec.Partition}] = last
	}
	back := rec.Offset > last.offset && version < last.version
	*last = lastVersion{rec.Offset, version}
	return back
}
