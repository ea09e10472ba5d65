package clickhouse

import (
	"fmt"
	"math"
	"strings"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks"
)

const (
	// versionsPerMilli is the factor for a record's timestamp in a version, to which the offset is
	// added.
	versionsPerMilli = 1_000_000
	// maxPartitions bounds the partitions whose last version is remembered.
	maxPartitions = 10_000
	// maxVersionProblems bounds the problems that one attempt collects.
	maxVersionProblems = 64
)

// isPlaceholder reports whether v is the placeholder that Debezium sends for a number or a time that a
// delete lacks.
func isPlaceholder(v *typed.Value) bool {
	return (v.Int == 0 && len(v.Bytes) == 0) || strings.HasPrefix(string(v.Bytes), "1970-01-01")
}

// versionOf returns the version for a record. It depends only on the record, so it is the same
// after a redrive, a rewind or a new log. The timestamp orders the records of different partitions,
// or of a topic that was recreated. The offset orders the records within a millisecond.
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
	// fromField and fromSink are true once a field, or the sink, has supplied a version.
	fromField, fromSink bool
}

type topicPartition struct {
	topic     string
	partition int32
}

type lastVersion struct{ offset, version int64 }

// goesBack reports whether a record has a lower version than the one before it in its partition.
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

// versionFault is a reason for which the version column may not order the events.
type versionFault int

const (
	goesBackward versionFault = iota
	missingInDelete
	partlyGiven
)

// versionProblem has a topic only for goesBackward.
type versionProblem struct {
	fault versionFault
	topic string
}

// notice gives each fault its own subject: the topic, the field or the column.
func (p versionProblem) notice(table, column string) notice.Notice {
	n := notice.Notice{Code: notice.StaleRows}
	switch p.fault {
	case goesBackward:
		n.Subject = notice.Subject{Table: p.topic}
		n.Message = fmt.Sprintf(finalMayDiffer+"timestamps in topic %s go backward, and so does the version column %q", p.topic, column)
		n.Next = "Use _offset as the table's version column"
	case missingInDelete:
		n.Subject = notice.Subject{Table: table, Field: column}
		n.Message = fmt.Sprintf(finalMayDiffer+"a delete has no value for the version column %q", column)
		n.Next = "Set REPLICA IDENTITY FULL on the source table"
	case partlyGiven:
		n.Subject = notice.Subject{Table: table, Column: column}
		n.Message = fmt.Sprintf(finalMayDiffer+"only some events have a field for the version column %q", column)
		n.Next = "Use a column that does not exist in the source, such as " + versionColumn
	}
	return n
}
