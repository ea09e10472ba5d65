package sinks

import (
	"context"
	"errors"
	"fmt"

	"forebay/internal/typed"
)

// Op is the operation of a change event, as Debezium writes it. Other rows have "".
type Op string

// The operations.
const (
	OpCreate Op = "c"
	OpRead   Op = "r"
	OpUpdate Op = "u"
	OpDelete Op = "d"
)

// Rows holds the rows of one record. The sink sets the fields before List once, and uses the value
// for record after record.
type Rows struct {
	// Keyed is true if the sink applies changes by key. A tombstone after a change event then
	// gives a row that deletes. Otherwise it is left out.
	Keyed bool
	// DeleteOnNil makes a nil value give a row that deletes.
	DeleteOnNil bool
	// StoresNil is true if the sink can store a nil value. A mapping that decodes its fields by a
	// schema then passes a tombstone on instead of refusing it.
	StoresNil bool
	// Key marks the mapping's columns that are evaluated for a row that deletes.
	Key []bool
	// KeyNames names all columns of the key, also those that only the table has. Under fields, a
	// record's key that is no JSON object fills the one that has no other source.
	KeyNames []string
	// ColumnsOnly is true if the sink does not read Row.Value, so the mapper need not build it.
	ColumnsOnly bool
	// IgnoresTaken is true if the sink does not read Row.Taken, so the mapper need not fill it.
	IgnoresTaken bool
	// FillsRest is true if the sink fills the column of Mapping.Rest. Otherwise the mapper puts all
	// of Row.Fields there.
	FillsRest bool
	// Room bounds the memory for the rows that "each" makes of a record, in bytes. Beyond it the
	// mapper gives [ErrNoRoom]. With 0, only the mapper's own limits hold.
	Room int

	// List is valid until the mapper is called again, and no longer than its record. The sink
	// writes all these rows, or refuses the record.
	List []Row
}

// ErrNoRoom is no reason to refuse a record. The sink must map it again without [Rows.Room].
var ErrNoRoom = errors.New("the rows of the record need more room")

// keepFields bounds the memory that each further row keeps for the next record.
const keepFields = 128

// Add appends an empty row for rec to List. It reuses the memory of an earlier one.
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

// InRow adds to the reason for a refusal which row is at fault, if the record has several.
func InRow(reason error, index, rows int) error {
	if rows < 2 {
		return reason
	}
	return fmt.Errorf("the item at index %d: %w", index, reason)
}

// RowsMapper is an optional part of a Mapper. It gives typed values, and any number of rows.
type RowsMapper interface {
	// MapRows adds the rows of rec to an empty List. It fills Row.Cells, not Row.Columns. Its
	// error is that of [Mapper.Map].
	MapRows(rec *Record, rows *Rows) error
	// Rules returns those of a column, or for -1 those of Row.Fields.
	Rules(column int) Rules
	// HasFields tells whether the mapping has fields or unwrap.
	HasFields() bool
}

// RulesOf returns the rules of any mapper's column. See [RowsMapper].
func RulesOf(m Mapper, column int) Rules {
	if m, ok := m.(RowsMapper); ok {
		return m.Rules(column)
	}
	return Rules{}
}

// HasFields tells whether a mapper takes its columns from the record's fields.
func HasFields(m Mapper) bool {
	rows, ok := m.(RowsMapper)
	return ok && rows.HasFields()
}

// ApplyAll is [Apply] for a kind with [Kind.TypedRows]. It fills Row.Cells through any mapper.
// The List is empty if the record is left out, and after any error.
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

// Typed returns Cells. It first fills them from Columns, if the row has those.
func (r *Row) Typed() ([]Value, error) {
	if len(r.Columns) > 0 {
		r.Cells = r.Cells[:0]
	}
	for i, column := range r.Columns {
		v, ok := typed.Of(column)
		if !ok {
			return nil, fmt.Errorf("the mapping gave a %T for column %d", column, i+1)
		}
		r.Cells = append(r.Cells, v)
	}
	return r.Cells, nil
}

// Under fields and unwrap, columns of these names say where a row came from. No field fills them.
const (
	TopicColumn     = "_topic"
	PartitionColumn = "_partition"
	OffsetColumn    = "_offset"
	OpColumn        = "_op"
)

// OriginKind returns the kind of such a column, or "" for any other name.
func OriginKind(column string) string {
	switch column {
	case TopicColumn, OpColumn:
		return "string"
	case PartitionColumn:
		return "int32"
	case OffsetColumn:
		return "int"
	}
	return ""
}

// Origin returns the value of such a column. The topic has its receiver's prefix.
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
