// Package audited contains the code shared by the readers that read destinations back for `forebay
// audit`. It performs no I/O, and its values are not safe for concurrent use.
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

// UnnamedRows is a cause for [readback.Abilities.Explain].
const UnnamedRows = "some rows do not identify their source record, possibly because they were written before the columns that identify it were added: " +
	"use --since to audit only later batches"

// Origin has the indexes of the columns that name a row's record. A missing one is -1.
type Origin struct {
	Receiver, Topic, Partition, Offset int
	// Prefixed is that of [deletion.Origin].
	Prefixed bool
}

// HasOffsets reports whether a row has its record's partition and offset.
func (o Origin) HasOffsets() bool { return o.Partition >= 0 && o.Offset >= 0 }

// LocateOrigin picks the columns that a rewind's DELETE uses. find takes the name that the mapping
// has for a column, and returns its index or -1.
func LocateOrigin(m mapped.Mapping, find func(name string) int) Origin {
	names := deletion.OriginOf(m, func(name string) deletion.Column {
		if find(name) < 0 {
			return deletion.Column{}
		}
		return deletion.Column{Identifier: name}
	})
	index := func(name string) int {
		if name == "" {
			return -1
		}
		return find(name)
	}
	return Origin{
		Receiver: index(names.Receiver), Topic: index(names.Topic),
		Partition: index(names.Partition), Offset: index(names.Offset), Prefixed: names.Prefixed,
	}
}

// OriginOf is [LocateOrigin] for a table whose rows must have offsets.
func OriginOf(m mapped.Mapping, find func(name string) int) (Origin, error) {
	o := LocateOrigin(m, find)
	if !o.HasOffsets() {
		return Origin{}, errors.New("the rows do not identify their source records: add columns with the values topic, partition and offset to both the table and the mapping")
	}
	return o, nil
}

// StreamOf returns what the columns say of a record's partition.
func (o Origin) StreamOf(rec *record.Record) readback.Stream {
	s := readback.Stream{Partition: rec.Partition}
	if o.Receiver >= 0 {
		s.Receiver = rec.Receiver()
	}
	if o.Prefixed {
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
