// Package audited holds what the readers of destinations share for `forebay audit`. It does no I/O,
// and one goroutine uses each value.
package audited

import (
	"errors"
	"strconv"
	"strings"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks/internal/deletion"
	"forebay/sinks/internal/mapped"
)

// TextOffsets is a reason for [readback.Traits.Untraceable].
const TextOffsets = "the table stores offsets as text"

// UnnamedRows is a cause for [readback.Explainer].
const UnnamedRows = "some rows name no record, and may be older than the columns for that: audit later batches with --since"

// Origin has the indexes of the columns that name a row's record. Receiver and Topic may be -1.
type Origin struct {
	Receiver, Topic, Partition, Offset int
	// prefixed is that of [deletion.Origin].
	prefixed bool
}

// OriginOf picks the columns that a rewind's DELETE uses. find takes the name that the mapping has
// for a column, and returns its index or -1.
func OriginOf(m mapped.Mapping, find func(name string) int) (Origin, error) {
	names := deletion.OriginOf(m, func(name string) deletion.Column {
		if find(name) < 0 {
			return deletion.Column{}
		}
		return deletion.Column{Identifier: name}
	})
	if names.Partition == "" || names.Offset == "" {
		return Origin{}, errors.New("its rows do not name their records: " +
			"add columns with the values topic, partition and offset to the table and to the mapping")
	}
	o := Origin{Receiver: -1, Topic: -1, Partition: find(names.Partition), Offset: find(names.Offset), prefixed: names.Prefixed}
	if names.Receiver != "" {
		o.Receiver = find(names.Receiver)
	}
	if names.Topic != "" {
		o.Topic = find(names.Topic)
	}
	return o, nil
}

// StreamOf returns what the columns say of a record's partition.
func (o Origin) StreamOf(rec *record.Record) readback.Stream {
	s := readback.Stream{Partition: rec.Partition}
	if o.Receiver >= 0 {
		s.Receiver = rec.Receiver()
	}
	if o.prefixed {
		s.Topic = rec.Topic
	} else if o.Topic >= 0 {
		s.Topic = rec.SourceTopic()
	}
	return s
}

// Confuses is that of [readback.Traits].
func (o Origin) Confuses(a, b string) bool {
	return o.StreamOf(&record.Record{Topic: a}) == o.StreamOf(&record.Record{Topic: b})
}

// RowOf reads a row's stream and offset, if it has them. text returns a column's value, and "" for
// NULL.
func (o Origin) RowOf(text func(column int) string) (row readback.Row, named bool) {
	partition, err := strconv.ParseInt(text(o.Partition), 10, 32)
	if err != nil {
		return row, false
	}
	row.Stream.Partition = int32(partition)
	if row.Offset, err = strconv.ParseInt(text(o.Offset), 10, 64); err != nil {
		return row, false
	}
	if o.Receiver >= 0 {
		if row.Stream.Receiver = unpadded(text(o.Receiver)); row.Stream.Receiver == "" {
			return row, false
		}
	}
	if o.Topic >= 0 {
		if row.Stream.Topic = unpadded(text(o.Topic)); row.Stream.Topic == "" {
			return row, false
		}
	}
	return row, true
}

func unpadded(name string) string { return strings.TrimRight(name, "\x00") }

// Within tells whether a row lies in one of a scope's spans.
func Within(scope readback.Scope, row readback.Row) bool {
	span, ok := scope.Spans[row.Stream]
	return ok && span.First <= row.Offset && row.Offset <= span.Last
}
