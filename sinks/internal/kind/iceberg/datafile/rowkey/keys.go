// Package rowkey extracts and compares the keys and versions of the rows of an Iceberg table in
// upsert mode. It works on rows that are already packed or stored, and never sees a record's fields.
//
// A key is the concatenation of its columns' values, as [Append] describes. Keys are never stored,
// so their format may change.
package rowkey

import (
	"encoding/binary"
	"fmt"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/datafile/scalar"
	"forebay/sinks/parquet"
)

// Append appends the key that consists of the given values, which must be in the form of
// [parquet.Schema.Plain]. Every value except the last is preceded by its length.
func Append(dst []byte, values [][]byte) []byte {
	for _, value := range values[:len(values)-1] {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(value)))
		dst = append(dst, value...)
	}
	return append(dst, values[len(values)-1]...)
}

// Table describes where one state of a table stores its key and its version. It is immutable.
type Table struct {
	// Columns lists the columns of a packed row, and Schema packs them.
	Columns []iceberg.NestedField
	Schema  *parquet.Schema
	// Key lists the indexes of the key columns, in ascending order of field ID.
	Key []int
	// Version is the index of the version column, or -1.
	Version int
	// OpID is the field ID of the column that stores an event's operation, or 0.
	OpID int
	// NameMapping is the text of the table's name mapping, which may be empty.
	NameMapping string
	// Project returns the schema that reads the columns with the given field IDs from a data file.
	// Without IDs, the schema has all columns.
	Project func(ids ...int) (*parquet.Schema, error)
}

// Keys extracts and compares the keys and versions of one table. It is not safe for concurrent use.
type Keys struct {
	table  *Table
	values [][]byte
	joined []byte
}

// New returns the Keys of a table.
func New(table *Table) *Keys { return &Keys{table: table} }

// Clone returns a copy for use by another goroutine.
func (k *Keys) Clone() *Keys { return New(k.table) }

// Form returns a string that is equal for two states of a table if every stored row has the same
// key bytes in both.
func (k *Keys) Form() string {
	form := k.table.NameMapping
	for _, i := range k.table.Key {
		f := k.table.Columns[i]
		form += fmt.Sprintf(" %d:%v", f.ID, f.Type)
	}
	return form
}

// KeyIDs returns the field IDs of the key columns, in ascending order.
func (k *Keys) KeyIDs() (ids []int) {
	for _, i := range k.table.Key {
		ids = append(ids, k.table.Columns[i].ID)
	}
	return ids
}

// VersionID returns the field ID of the version column, or 0.
func (k *Keys) VersionID() int {
	if k.table.Version < 0 {
		return 0
	}
	return k.table.Columns[k.table.Version].ID
}

// OpID returns the field ID of the column that stores an event's operation, or 0.
func (k *Keys) OpID() int { return k.table.OpID }

// KeySchema returns the schema that reads the key columns, followed by the column with the field
// ID extra unless extra is 0.
func (k *Keys) KeySchema(extra int) (*parquet.Schema, error) {
	ids := k.KeyIDs()
	if extra != 0 {
		ids = append(ids, extra)
	}
	return k.table.Project(ids...)
}

// RowSchema returns the schema that reads all columns.
func (k *Keys) RowSchema() (*parquet.Schema, error) { return k.table.Project() }

// StoredKey returns the key of a row that was read with [Keys.KeySchema]. The key is valid until
// the next call. ok is false if a key column is null, because no record can match such a row.
func (k *Keys) StoredKey(row *parquet.StoredRow) (key []byte, ok bool) {
	if len(k.table.Key) == 1 {
		return row.Plain(0)
	}
	k.values = k.values[:0]
	for i := range k.table.Key {
		value, ok := row.Plain(i)
		if !ok {
			return nil, false
		}
		k.values = append(k.values, value)
	}
	k.joined = Append(k.joined[:0], k.values)
	return k.joined, true
}

// KeyOf appends the key of a packed row that has all columns.
func (k *Keys) KeyOf(dst, packed []byte) []byte {
	k.values = k.values[:0]
	for _, i := range k.table.Key {
		k.values = append(k.values, k.table.Schema.PlainAt(packed, i))
	}
	return Append(dst, k.values)
}

// VersionOf returns the version of a packed row that has all columns, or nil.
func (k *Keys) VersionOf(packed []byte) []byte {
	if k.table.Version < 0 {
		return nil
	}
	return k.table.Schema.PlainAt(packed, k.table.Version)
}

// Part returns the value of one column of a key.
func (k *Keys) Part(key []byte, part int) []byte {
	for range part {
		key = key[4+binary.LittleEndian.Uint32(key):]
	}
	if part == len(k.table.Key)-1 {
		return key
	}
	return key[4 : 4+binary.LittleEndian.Uint32(key)]
}

// OrderOfPart returns the function that compares the results of [Keys.Part] with each other and
// with the bounds in a manifest. It returns nil for a decimal, whose bounds have a different form,
// and for a UUID, on whose order writers disagree.
func (k *Keys) OrderOfPart(part int) func(a, b []byte) int {
	switch t := k.table.Columns[k.table.Key[part]].Type.(type) {
	case iceberg.DecimalType, iceberg.UUIDType:
		return nil
	default:
		return scalar.Order(t)
	}
}

// CompareVersions compares two versions, neither of which may be nil.
func (k *Keys) CompareVersions(a, b []byte) int {
	return scalar.Order(k.table.Columns[k.table.Version].Type)(a, b)
}
