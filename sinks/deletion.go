package sinks

import (
	"context"
	"errors"
)

// RowDeleter counts and deletes the rows that come again to an SQL sink. The sink is not open. An
// error is ErrAbsent if the destination has no owner.
type RowDeleter interface {
	// WrittenRows sums up what the ledger still says of some batches.
	WrittenRows(ctx context.Context, logID string, batches []BatchRange) (int64, error)
	// CountRows says what DeleteRows would do. It changes nothing.
	CountRows(ctx context.Context, d Deletion) (RowCount, error)
	// CheckDelete fails if the destination would not let the sink delete. It changes nothing.
	CheckDelete(ctx context.Context, d Deletion) error
	// DeleteRows deletes in one durable transaction. It deletes nothing if more rows than limit
	// match, or if the ledger has one of the batches.
	DeleteRows(ctx context.Context, d Deletion, limit int64) error
}

// BatchRange is the batches of a lane from From on and below Until.
type BatchRange struct {
	Lane        uint32
	From, Until uint64
}

// Deletion selects the rows that some batches have written, as narrowly as the tables allow.
type Deletion struct {
	Redelivery
	LogID   string
	Batches []BatchRange
	// Tables lists the topics of each table that those batches name. Only a sink of several tables
	// reads it, and gives [ErrTablesUnknown] for nil.
	Tables map[string][]string
}

// ErrTablesUnknown asks for [Deletion.Tables].
var ErrTablesUnknown = errors.New("only the records tell the sink's tables")

// RowCount describes a [Deletion].
type RowCount struct {
	Statements []string
	// Empties says why a statement has no condition, or is "".
	Empties string
	// Matches counts the rows that the statements delete.
	Matches int64
	// Unnamed is true if further rows have no offset.
	Unnamed bool
	// Inherited is true if the tables are known to have had rows before this log.
	Inherited bool
	// Linked is true if a trigger or a foreign key may carry the deletion into other tables.
	Linked bool
}
