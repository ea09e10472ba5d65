package sqlmodel

import (
	"slices"
	"strconv"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks/internal/bykey"
)

// Row is a row that the sink writes to a table, or deletes from it, for a record.
type Row struct {
	// Values has one value for each column. If Delete is true, only the key columns are set,
	// together with the flag of a soft delete and the version, if the record has one. A value may
	// be typed.Absent if its column has a default or KeepsAbsent, and typed.Unchanged in Upsert
	// mode.
	Values []typed.Value
	// Delete is true if the stored row with this key must be removed, or marked as deleted if the
	// table has a [Table.FlagColumn].
	Delete bool
	// Refused is the reason why the record is not written, or nil.
	Refused error

	info RowInfo
}

// RowInfo links a row to its record and its table. Dialects do not see it.
type RowInfo struct {
	ID record.RecordID
	// Table is nil if the record was refused before it reached the database.
	Table *Table
	// Count is set in the last row of a record, if an expression names the tables.
	Count *record.TableCount
	// RestPatch is the JSON object to merge into the stored rest column, if the table has a [MergedColumn].
	RestPatch []byte
	// More is true if the next row belongs to the same record.
	More bool
	// KeepsPosition is true for a change event that updates or deletes a row. Such a row neither
	// overtakes other rows nor is overtaken by them, unless it has failed itself.
	KeepsPosition bool
	// Staleness is set in the last row of a record.
	Staleness Staleness
	// IsUpdate is true for the only row of an update event.
	IsUpdate bool
	// LacksVersion is true for a write that is ignored if the stored row has a version.
	LacksVersion bool
}

// InfoOf returns a row's info, which the caller may change.
func InfoOf(row *Row) *RowInfo { return &row.info }

// RowKey identifies the stored row that a row writes or deletes. Two spellings of a key differ, even
// if the database treats them as equal.
type RowKey struct {
	table  *Table
	values string
}

// KeyOf returns the key of a row that has a table.
func KeyOf(row *Row) RowKey {
	var values []byte
	for i := range row.Values {
		if row.info.Table.Columns[i].Key {
			values = strconv.AppendQuote(values, string(row.Values[i].AppendText(nil)))
		}
	}
	return RowKey{row.info.Table, string(values)}
}

// IsIn reports whether the key names a row of a table.
func (k RowKey) IsIn(t *Table) bool { return k.table == t }

// VersionColumn returns the index of the column with [Column.Version], or -1.
func VersionColumn(t *Table) int {
	return slices.IndexFunc(t.Columns, func(c Column) bool { return c.Version })
}

// KeepsVersion reports whether a row has a [bykey.KeptVersion].
func KeepsVersion(row *Row) bool {
	if row.info.Table == nil {
		return false
	}
	i := VersionColumn(row.info.Table)
	return i >= 0 && bykey.IsKeptVersion(&row.Values[i])
}

// Staleness says how much of a record that a rewind redelivers is overwritten by later records.
type Staleness uint8

// The degrees of staleness.
const (
	Current Staleness = iota
	PartlyStale
	WhollyStale
)
