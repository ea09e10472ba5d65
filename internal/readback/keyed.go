package readback

import (
	"context"
	"encoding/binary"
	"errors"

	"forebay/internal/record"
)

// KeyedReader is a Reader of a destination that has one row for each key. It declares itself in
// [Abilities.Keyed]. The audit then calls Try and ScanKeyed in place of Expect and Scan. It also
// calls Try after ScanKeyed, for the records that arrived in the meantime.
type KeyedReader interface {
	Reader
	Evaluator
	// SetPlace precedes each call of Try, and says where that record lies in the log.
	SetPlace(Place)
	// ScanKeyed reads all rows that the sink may have written, in any order and in bounded memory.
	// It is called once. A row is valid only during the call of each.
	ScanKeyed(ctx context.Context, each func(*KeyedRow) error) error
}

// KeyedOnly is embedded by a KeyedReader, for the methods of Reader that the audit does not call.
type KeyedOnly struct{}

// SetPlace implements [KeyedReader] for a destination whose keys do not depend on the place.
func (KeyedOnly) SetPlace(Place) {}

// Expect implements [Reader].
func (KeyedOnly) Expect(context.Context, *record.Record, *Expected) error {
	return errors.ErrUnsupported
}

// Scan implements [Reader].
func (KeyedOnly) Scan(context.Context, Scope, func(Row) error) error {
	return errors.ErrUnsupported
}

// Place is where a record lies in the log, as its delivery told the sink. It is zero for all
// records of an audit that reads them from Kafka. A row may then come from any log and any batch.
type Place struct {
	LogID string
	Lane  uint32
	record.Slot
	// Rewinds counts the sink's rewinds so far. The record may have been delivered before any of them.
	Rewinds uint64
}

// Key names a row.
type Key struct {
	// Digest covers the table or index, and the key. It is equal for keys that the destination may
	// take for equal.
	Digest uint64
	// Spelling tells such keys apart, if a collation may or may not. Otherwise it is 0.
	Spelling uint64
}

// Member is a member of an object into which changes are merged. Name is a digest too. A member
// with the Digest 0 is removed.
type Member struct{ Name, Digest uint64 }

// Origin is the record that a row names.
type Origin struct {
	Stream Stream
	Offset int64
}

// Cell is a part of a row that changes as one.
type Cell struct {
	Digest uint64
	// Keeps is true if a stored row keeps its value. Digest is then only for a new row.
	Keeps bool
	// Unset goes with Keeps, if the record has no value. Another writer may own the cell.
	Unset bool
	// Open is true if the destination chooses the value, as by a default. Digest is then unused.
	Open bool
}

// KeyedRow is a row that was read back by its key.
type KeyedRow struct {
	inTable
	Key     Key
	Version Version
	// Cells has the digests, in the order of [Write.Cells].
	Cells   []uint64
	Members []Member
	// Totals has decimal numbers in the order of [Write.Amounts], and "" for any other value.
	Totals []string
	// Origin is nil if the row does not name its last record.
	Origin *Origin
	// Batch is set if the row names a batch of this log, as an id made of a [Place] does. A row that
	// no record explains is then a difference if that batch is audited, and is ignored otherwise.
	Batch record.BatchID
	// Foreign is set only by a [Trial]. It names a column in which the row has a value that an upsert would
	// reset, and that none of the records so far has filled.
	Foreign string
	// Name shows the key to an operator who has to delete the row. It may be nil.
	Name func() string
}

// Version orders the changes of a key, byte by byte. "" is none.
type Version string

// VersionOf returns the version for a number.
func VersionOf(n int64) Version {
	return Version(binary.BigEndian.AppendUint64(nil, uint64(n)^1<<63))
}

// Amount is what a write contributes to one running total.
type Amount struct {
	Function Function
	// Number is a decimal number, or "" if the total cannot be computed.
	Number string
	// FloatBits is 32 or 64 if the destination rounds each sum to such a float, and otherwise 0.
	FloatBits uint8
}

// Function says how a running total combines its amounts.
type Function uint8

// The functions.
const (
	Sum Function = iota + 1
	Min
	Max
	// Increment starts at the first amount, and adds 1 for each further write.
	Increment
)
