package datafile

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/apache/iceberg-go"

	"forebay/sinks"
	"forebay/sinks/parquet"
)

// AppendKey joins the values of a key's columns, which are in the form of [parquet.Schema.Plain].
// Each but the last follows its length. Keys never leave the process.
func AppendKey(dst []byte, values [][]byte) []byte {
	for _, value := range values[:len(values)-1] {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(value)))
		dst = append(dst, value...)
	}
	return append(dst, values[len(values)-1]...)
}

// Keys reads and compares the keys and versions of one table. One goroutine uses it.
type Keys struct {
	bound  *binding
	values [][]byte
	joined []byte
}

// Keys fails if the table has no key that the sink can use.
func (w *Writer) Keys(table *Table) (*Keys, error) {
	b, err := w.layout.bind(table)
	return &Keys{bound: b}, err
}

// Clone returns Keys for another goroutine.
func (k *Keys) Clone() *Keys { return &Keys{bound: k.bound} }

// Form is equal for two states of a table in which each stored row has the same key bytes.
func (k *Keys) Form() string {
	form := k.bound.table.Properties[NameMappingKey]
	for _, i := range k.bound.key {
		f := k.bound.columns[i].field
		form += fmt.Sprintf(" %d:%v", f.ID, f.Type)
	}
	return form
}

// KeyIDs returns the field ids of the key, in rising order.
func (k *Keys) KeyIDs() (ids []int) {
	for _, i := range k.bound.key {
		ids = append(ids, k.bound.columns[i].field.ID)
	}
	return ids
}

// VersionID returns the field id of the version, or 0.
func (k *Keys) VersionID() int {
	if k.bound.version < 0 {
		return 0
	}
	return k.bound.columns[k.bound.version].field.ID
}

// OpID returns the field id of the column for an event's operation, or 0.
func (k *Keys) OpID() int {
	for _, c := range k.bound.columns {
		if originOf(c.field.Name) == sinks.OpColumn && !c.key && c.field.Type == (iceberg.StringType{}) {
			return c.field.ID
		}
	}
	return 0
}

// KeySchema has the columns of the key, and after them the one with the id beside, unless that is 0.
func (k *Keys) KeySchema(beside int) (*parquet.Schema, error) {
	ids := k.KeyIDs()
	if beside != 0 {
		ids = append(ids, beside)
	}
	return k.bound.table.Stored(ids...)
}

// StoredKey takes a row of [Keys.KeySchema]. The key is valid until the next call. ok is false if
// it has a null, which no record matches.
func (k *Keys) StoredKey(row *parquet.StoredRow) (key []byte, ok bool) {
	if len(k.bound.key) == 1 {
		return row.Plain(0)
	}
	k.values = k.values[:0]
	for i := range k.bound.key {
		value, ok := row.Plain(i)
		if !ok {
			return nil, false
		}
		k.values = append(k.values, value)
	}
	k.joined = AppendKey(k.joined[:0], k.values)
	return k.joined, true
}

// KeyOf appends the key of a packed row that has all columns.
func (k *Keys) KeyOf(dst, packed []byte) []byte {
	k.values = k.values[:0]
	for _, i := range k.bound.key {
		k.values = append(k.values, k.bound.schema.PlainAt(packed, i))
	}
	return AppendKey(dst, k.values)
}

// VersionOf returns the version of such a row, or nil.
func (k *Keys) VersionOf(packed []byte) []byte {
	if k.bound.version < 0 {
		return nil
	}
	return k.bound.schema.PlainAt(packed, k.bound.version)
}

// Part returns the value of one of a key's columns.
func (k *Keys) Part(key []byte, part int) []byte {
	for range part {
		key = key[4+binary.LittleEndian.Uint32(key):]
	}
	if part == len(k.bound.key)-1 {
		return key
	}
	return key[4 : 4+binary.LittleEndian.Uint32(key)]
}

// OrderOfPart compares such values, also with the bounds in a manifest. It is nil if bounds have
// another form, or if writers disagree on their order.
func (k *Keys) OrderOfPart(part int) func(a, b []byte) int {
	switch t := k.bound.columns[k.bound.key[part]].field.Type.(type) {
	case iceberg.DecimalType, iceberg.UUIDType:
		return nil
	default:
		return orderOf(t)
	}
}

// CompareVersions takes two that are not nil.
func (k *Keys) CompareVersions(a, b []byte) int {
	return orderOf(k.bound.columns[k.bound.version].field.Type)(a, b)
}

func orderOf(t iceberg.Type) func(a, b []byte) int {
	switch t := t.(type) {
	case iceberg.StringType, iceberg.BinaryType, iceberg.FixedType, iceberg.UUIDType, iceberg.BooleanType:
		return bytes.Compare
	case iceberg.Float32Type, iceberg.Float64Type:
		return func(a, b []byte) int { return cmp.Compare(plainFloat(a), plainFloat(b)) }
	case iceberg.DecimalType:
		if t.Precision() > longDigits {
			return func(a, b []byte) int { return cmp.Or(cmp.Compare(int8(a[0]), int8(b[0])), bytes.Compare(a, b)) }
		}
	}
	return func(a, b []byte) int { return cmp.Compare(integer(a), integer(b)) }
}

func plainFloat(value []byte) float64 {
	if len(value) == 4 {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(value)))
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(value))
}
