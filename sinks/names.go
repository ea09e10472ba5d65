package sinks

import (
	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/internal/typed"
)

// The types of what a sink is given. Another module cannot import the package that defines them.
type (
	// Record is one message. A nil Key or Value differs from an empty one.
	Record = record.Record
	// Header is one header of a Record.
	Header = record.Header
	// RecordID names a record by topic, partition and offset.
	RecordID = record.RecordID
	// Batch is one batch as a sink sees it. Its Read streams the records.
	Batch = record.Batch
	// BatchID names a batch by lane and number.
	BatchID = record.BatchID
	// Slot is the place of a record in a lane.
	Slot = record.Slot
	// Superseded says how much of a row the later records of its key replace.
	Superseded = record.Superseded
	// Refusal names a record that a sink cannot take, with the reason.
	Refusal = record.Refusal
	// UnexplainedError is an error of a server that a record may cause, or an outage.
	UnexplainedError = record.UnexplainedError
	// Trial marks an attempt that searches for the cause of an [UnexplainedError].
	Trial = record.Trial
	// Presence says whether an attempt delivers a record.
	Presence = record.Presence
)

// The values of [Presence].
const (
	Included = record.Included
	Excluded = record.Excluded
	Withheld = record.Withheld
)

// The types of a row from [ApplyAll].
type (
	// Value is one value of a row.
	Value = typed.Value
	// Class says what a Value holds.
	Class = typed.Class
	// Type is the type of a column.
	Type = typed.Type
	// Field is a named value of a record.
	Field = typed.Field
	// FieldSchema describes a Field at every depth.
	FieldSchema = typed.Schema
	// Shape is the plain form of a FieldSchema.
	Shape = typed.Shape
	// Rules are what a mapping says about the values of one column.
	Rules = typed.Rules
	// Unit says what a number in a column for times counts.
	Unit = typed.Unit
)

// The classes of a [Value]. `go doc forebay/internal/typed.Null` says what each holds.
const (
	ClassNull      = typed.Null
	ClassBool      = typed.Bool
	ClassInt       = typed.Int
	ClassFloat     = typed.Float
	ClassDecimal   = typed.Decimal
	ClassText      = typed.Text
	ClassBytes     = typed.Bytes
	ClassJSON      = typed.JSON
	ClassTime      = typed.Time
	ClassLocal     = typed.Local
	ClassDate      = typed.Date
	ClassClock     = typed.Clock
	ClassInterval  = typed.Interval
	ClassAbsent    = typed.Absent
	ClassUnchanged = typed.Unchanged
)

// The headers that a dead letter has after its own: who refused it, why, and in which batch.
const (
	HeaderErrorSink   = record.HeaderErrorSink
	HeaderErrorReason = record.HeaderErrorReason
	HeaderErrorBatch  = record.HeaderErrorBatch
)

// DefaultReceiver is the receiver of [receiver.kafka]. Its topics have no prefix.
const DefaultReceiver = record.DefaultReceiver

// ErrLeadLost comes from a batch's Read or from settle when the term is over. A sink returns it
// like any other error of theirs.
var ErrLeadLost = record.ErrLeadLost

// ParseBatchID reads what the String of a [BatchID] writes.
func ParseBatchID(text string) (BatchID, error) { return record.ParseBatchID(text) }

// Private marks text in an error that may hold a part of a record, such as a server's answer.
// The program's log and support bundles leave it out.
func Private(text string) string { return record.Private(text) }

// Redact removes what [Private] has marked, as the program's log does.
func Redact(text string) string { return record.Redact(text) }

// The types of a kind's [Settings].
type (
	// Report records one problem of a key. The configuration adds the file and the line.
	Report = setting.Report
	// Secret is a string that is never shown. [Env.Secret] gives its current value.
	Secret = setting.Secret
	// Duration is a time.Duration that is written with its unit, such as "5s".
	Duration = setting.Duration
	// Size is a number of bytes that is written with its unit, such as "64MiB".
	Size = setting.Size
	// ClientTLS is the table tls of a client. Its Load makes a tls.Config.
	ClientTLS = setting.ClientTLS
	// OAuth is the table oauth of a [Registry].
	OAuth = setting.OAuth
)

// ErrRequired says that a key is missing. A [Report] gets it as an argument, alone or wrapped.
var ErrRequired = setting.ErrRequired

// Required reports an empty value. The example is TOML, with its quotes.
func Required[T ~string](report Report, key string, value T, example string) {
	setting.Required(report, key, value, example)
}

// OneOf reports a value that is not among the allowed ones.
func OneOf[T ~string](report Report, key string, value T, allowed ...T) {
	setting.OneOf(report, key, value, allowed...)
}

// Within reports a value below least or above most. The message shows the bound as leastText or
// mostText.
func Within[T ~int | ~int64](report Report, key string, value, least, most T, leastText, mostText string) {
	setting.Within(report, key, value, least, most, leastText, mostText)
}
