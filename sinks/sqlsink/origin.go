package sqlsink

import (
	"forebay/sinks"
	"forebay/sinks/internal/byname"
)

// origin says which columns tell where a row's record came from. Each number is an index of
// Table.Columns. It is -1 if no column holds that part.
type origin struct {
	receiver, topic, partition, offset int
	// prefixed is true if the topic's column has the log's name, such as "eu:orders". A mapping's
	// column has only "orders".
	prefixed bool
}

// origin finds the default columns, or those of a mapping whose expression is just the variable.
func (l *layout) origin() origin {
	if !l.mapped {
		return origin{receiver: -1, topic: colTopic, partition: colPartition, offset: colOffset, prefixed: true}
	}
	p := l.described
	return origin{
		receiver: p.ColumnOf("receiver"), topic: p.ColumnOf("topic"),
		partition: p.ColumnOf("partition"), offset: p.ColumnOf("offset"),
	}
}

// originIn is origin for the columns of a table. Under fields, _topic, _partition and _offset
// stand for the parts that the mapping lacks.
func (l *layout) originIn(columns []Column) origin {
	o, names := l.origin(), namesOf(columns)
	take := func(part *int, name string) bool {
		i := byname.LookUp(names, name)
		if !l.fields || *part >= 0 || i < 0 || columns[i].expression != "" {
			return false
		}
		*part = i
		return true
	}
	take(&o.partition, sinks.PartitionColumn)
	take(&o.offset, sinks.OffsetColumn)
	o.prefixed = take(&o.topic, sinks.TopicColumn) || o.prefixed
	return o
}

// hasOffsets tells whether a row has its record's partition and offset.
func (o origin) hasOffsets() bool { return o.partition >= 0 && o.offset >= 0 }
