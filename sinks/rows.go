package sinks

import (
	"context"
	"errors"
	"fmt"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
)

// Op is the operation of a change event, in Debezium's notation. It is empty for other rows.
type Op string

// These are the operations: create, read (during a snapshot), update and delete.
const (
	OpCreate Op = "c"
	OpRead   Op = "r"
	OpUpdate Op = "u"
	OpDelete Op = "d"
)

// Rows contains the rows that one record produces. The sink sets the options, which are the fields
// before List, once, and then reuses the value for every record.
type Rows struct {
	// Keyed is true if the sink applies changes by key. The tombstone that follows a change event
	// then produces a row with Delete set. Otherwise, that tombstone is skipped.
	Keyed bool
	// DeleteOnNil causes a nil value to produce a row with Delete set.
	DeleteOnNil bool
	// StoresNil is true if the sink can store a nil value. A mapping that decodes its fields with a
	// schema then passes a tombstone to the sink instead of refusing it.
	StoresNil bool
	// Key is true for each column of the mapping that is evaluated for a row with Delete set.
	Key []bool
	// KeyNames lists all key columns, including those that exist only in the table. If the mapping
	// uses fields and a record's key is not a JSON object, the record's key fills the one key
	// column that has no other source.
	KeyNames []string
	// ColumnsOnly is true if the sink does not read Row.Value, so that the mapper can skip building
	// it.
	ColumnsOnly bool
	// IgnoresTaken is true if the sink does not read Row.Taken, so that the mapper can skip filling
	// it.
	IgnoresTaken bool
	// FillsRest is true if the sink itself fills the column that Mapping.Rest specifies. Otherwise,
	// the mapper stores all of Row.Fields in that column.
	FillsRest bool
	// Room is the maximum memory, in bytes, for the rows that "each" produces from one record. The
	// mapper returns [ErrNoRoom] if the rows need more. If Room is 0, only the mapper's own limits
	// apply.
	Room int

	// List is valid only while its record is valid, and only until the next call to the mapper. The
	// sink must either write all of these rows or refuse the record.
	List []Row
}

// ErrNoRoom means that a record's rows exceed [Rows.Room]. It is not a reason to refuse the record:
// the sink must map the record again with Room set to 0.
var ErrNoRoom = errors.New("the record's rows exceed the available memory")

// keepFields bounds the memory that each further row keeps for the next record.
const keepFields = 128

// Add appends an empty row for rec to List and returns the row. It reuses the memory of earlier
// rows.
func (r *Rows) Add(rec *Record) *Row {
	if len(r.List) == cap(r.List) {
		r.List = append(r.List, Row{})
	} else {
		r.List = r.List[:len(r.List)+1]
	}
	row := &r.List[len(r.List)-1]
	if len(r.List) > 1 && cap(row.Fields) > keepFields {
		row.Fields = nil
	}
	// Field by field, because a whole Row would be built aside and then copied.
	row.Record, row.Value = rec, rec.Value
	row.Op, row.Delete = "", false
	row.Columns = row.Columns[:0]
	row.Cells = row.Cells[:0]
	row.Fields = row.Fields[:0]
	row.Taken = row.Taken[:0]
	row.ReadKinds = row.ReadKinds[:0]
	return row
}

// InRow adds the index of the failing row to the reason for a refusal, if the record has more than
// one row.
func InRow(reason error, index, rows int) error {
	if rows < 2 {
		return reason
	}
	return fmt.Errorf("item at index %d: %w", index, reason)
}

// RowsMapper is an optional interface for a [Mapper] that produces typed values, and any number of
// rows for each record.
type RowsMapper interface {
	// MapRows adds the rows of rec to rows.List, which must be empty. It fills Row.Cells instead of
	// Row.Columns. Errors have the same meaning as in [Mapper.Map].
	MapRows(rec *Record, rows *Rows) error
	// Rules returns the rules of a column, or the rules of Row.Fields if column is -1.
	Rules(column int) Rules
	// HasFields reports whether the mapping sets fields or unwrap.
	HasFields() bool
}

// RulesOf returns the rules of a column of m, or the zero value if m is not a [RowsMapper].
func RulesOf(m Mapper, column int) Rules {
	if m, ok := m.(RowsMapper); ok {
		return m.Rules(column)
	}
	return Rules{}
}

// HasFields reports whether m fills its columns from the record's fields.
func HasFields(m Mapper) bool {
	rows, ok := m.(RowsMapper)
	return ok && rows.HasFields()
}

// ApplyAll is the equivalent of [Apply] for a kind that sets [Kind.TypedRows]. It fills Row.Cells
// even if m is not a [RowsMapper]. rows.List is empty if the record is filtered out, and after any
// error.
func ApplyAll(ctx context.Context, m Mapper, rec *Record, rows *Rows) (refused, err error) {
	keep, refused, err := apply(ctx, rec, func() (bool, error) {
		rows.List = rows.List[:0]
		if m, ok := m.(RowsMapper); ok {
			err := m.MapRows(rec, rows)
			return len(rows.List) > 0, err
		}
		row := rows.Add(rec)
		keep, err := Map(m, rec, row)
		if keep && err == nil {
			row.Delete = rows.DeleteOnNil && row.Value == nil
			_, err = row.Typed()
		}
		return keep, err
	})
	if !keep {
		rows.List = rows.List[:0]
	}
	return refused, err
}

// Typed returns Cells. If the row has Columns, Typed first converts them into Cells.
func (r *Row) Typed() ([]Value, error) {
	if len(r.Columns) > 0 {
		r.Cells = r.Cells[:0]
	}
	for i, column := range r.Columns {
		v, ok := typed.Of(column)
		if !ok {
			return nil, fmt.Errorf("the mapping returned the unsupported type %T for column %d", column, i+1)
		}
		r.Cells = append(r.Cells, v)
	}
	return r.Cells, nil
}

// In a mapping that sets fields or unwrap, columns with these names describe the origin of a row.
// They are never filled from a field of the record.
const (
	TopicColumn     = "_topic"
	PartitionColumn = "_partition"
	OffsetColumn    = "_offset"
	OpColumn        = "_op"
)

// OriginKind returns the kind of an origin column such as [TopicColumn], or "" for any other column
// name.
func OriginKind(column string) string {
	switch column {
	case TopicColumn, OpColumn:
		return colkind.String.Name()
	case PartitionColumn:
		return colkind.Int32.Name()
	case OffsetColumn:
		return colkind.Int.Name()
	}
	return ""
}

// Origin returns the value of an origin column such as [TopicColumn]. The topic includes its
// receiver's prefix.
func (r *Row) Origin(column string) Value {
	switch {
	case column == TopicColumn:
		return typed.OfText(r.Record.Topic)
	case column == PartitionColumn:
		return Value{Class: typed.Int, Int: int64(r.Record.Partition)}
	case column == OffsetColumn:
		return Value{Class: typed.Int, Int: r.Record.Offset}
	case column == OpColumn && r.Op != "":
		return typed.OfText(string(r.Op))
	}
	return Value{Class: typed.Absent}
}
