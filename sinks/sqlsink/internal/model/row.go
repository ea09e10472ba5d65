package model

import (
	"forebay/internal/record"
	"forebay/internal/typed"
)

// Row is one record on its way into a table.
type Row struct {
	// Values has one value for each column. With Delete, only those of the key are set, and
	// the flag of a soft delete, and the version if the record has one. A value may be typed.Absent
	// in a column that has a default or KeepsAbsent, and typed.Unchanged in Upsert.
	Values []typed.Value
	// Delete removes the row with this key, or marks it if the table has a [Table.FlagColumn].
	Delete bool
	// Refused is the reason why the record stays out, or nil.
	Refused error

	info RowInfo
}

// RowInfo links a row to its record and its table. Dialects do not see it.
type RowInfo struct {
	ID record.RecordID
	// Table is nil if the record was refused before it reached the database.
	Table *Table
	// RestPatch is the JSON object to merge into the stored rest column, if the table has a [MergedColumn].
	RestPatch []byte
	// More is true if the next row belongs to the same record.
	More bool
	// Staleness is set in the last row of a record.
	Staleness Staleness
}

// InfoOf returns a row's info, which the caller may change.
func InfoOf(row *Row) *RowInfo { return &row.info }

// Staleness says how much of a record later ones replace.
type Staleness uint8

// The degrees of staleness.
const (
	Current Staleness = iota
	PartlyStale
	WhollyStale
)
