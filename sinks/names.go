package sinks

import (
	"forebay/internal/base/setting"
	"forebay/internal/base/shared"
	"forebay/internal/record"
	"forebay/internal/typed"
)

// These are the types that a sink receives. They are aliased here because other modules cannot
// import the internal package that defines them.
type (
	// Record is a single message. A nil Key or Value is distinct from an empty one.
	Record = record.Record
	// Header is a header of a Record.
	Header = record.Header
	// RecordID identifies a record by topic, partition and offset.
	RecordID = record.RecordID
	// Batch is a batch as it is delivered to a sink. Its Read function streams the records.
	Batch = record.Batch
	// BatchID identifies a batch by lane and sequence number.
	BatchID = record.BatchID
	// Slot is the position of a record within a lane.
	Slot = record.Slot
	// Superseded describes how much of a row is replaced by later records with the same key.
	Superseded = record.Superseded
	// Refusal identifies a record that a sink cannot accept, and gives the reason.
	Refusal = record.Refusal
	// UnexplainedError is a server error that may be caused either by a record or by an outage.
	UnexplainedError = record.UnexplainedError
	// Trial marks an attempt whose purpose is to find the cause of an [UnexplainedError].
	Trial = record.Trial
	// Presence specifies whether an attempt delivers a record.
	Presence = record.Presence
)

// These are the values of [Presence]. An Included record is delivered. An Excluded record has a
// refusal in the log. A Withheld record is omitted from a [Trial], and is delivered by a later
// attempt.
const (
	Included = record.Included
	Excluded = record.Excluded
	Withheld = record.Withheld
)

// These types describe the rows that [ApplyAll] produces.
type (
	// Value is a single value in a row.
	Value = typed.Value
	// Class specifies what type of data a Value contains.
	Class = typed.Class
	// Type is the type of a column.
	Type = typed.Type
	// Field is a named value in a record.
	Field = typed.Field
	// FieldSchema describes a Field, including all of its nested fields.
	FieldSchema = typed.Schema
	// Shape is the plain-data form of a FieldSchema.
	Shape = typed.Shape
	// Rules are the mapping's conversion settings for the values of one column.
	Rules = typed.Rules
	// Unit is the unit of a number that represents a time, such as seconds.
	Unit = typed.Unit
)

// These are the classes of a [Value]. `go doc forebay/internal/typed.Null` describes the content of
// each class.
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

// These headers are appended to the original headers of a dead letter. They identify the sink that
// refused the record, the reason and the batch.
const (
	HeaderErrorSink   = record.HeaderErrorSink
	HeaderErrorReason = record.HeaderErrorReason
	HeaderErrorBatch  = record.HeaderErrorBatch
)

// DefaultReceiver is the name of the receiver that [receiver.kafka] configures. Its topic names
// have no prefix.
const DefaultReceiver = record.DefaultReceiver

// ErrLeadLost is returned by a batch's Read function or by settle when the leader's term has ended.
// The sink must return it to the caller, like any other error from those functions.
var ErrLeadLost = record.ErrLeadLost

// ParseBatchID parses the result of the String method of a [BatchID].
func ParseBatchID(text string) (BatchID, error) { return record.ParseBatchID(text) }

// Private marks text in an error message that may contain record data, such as a server's response.
// Marked text is omitted from the process log and from support bundles.
func Private(text string) string { return record.Private(text) }

// Redact removes the text that [Private] has marked, in the same way as the process log does.
func Redact(text string) string { return record.Redact(text) }

// These types are used in a kind's [Settings].
type (
	// Report records a problem with a key. The configuration package adds the file name and the
	// line number.
	Report = setting.Report
	// Secret is a string that is never displayed. [Env.Secret] returns its current value.
	Secret = setting.Secret
	// Duration is a time.Duration that is configured with a unit, such as "5s".
	Duration = setting.Duration
	// Size is a number of bytes that is configured with a unit, such as "64MiB".
	Size = setting.Size
	// ClientTLS is a client's tls table. Its Load method creates a tls.Config.
	ClientTLS = setting.ClientTLS
	// OAuth is the oauth table of a [Registry].
	OAuth = setting.OAuth
	// RegistryPool holds the caches of schema registries. Its zero value is ready for use.
	RegistryPool = shared.Pool
)

// ErrRequired reports that a required key is missing. Pass it as an argument to a [Report], either
// directly or wrapped in another error.
var ErrRequired = setting.ErrRequired

// Required reports a problem if value is empty. The example is shown in the message, and must be
// written as TOML, including any quotes.
func Required[T ~string](report Report, key string, value T, example string) {
	setting.Required(report, key, value, example)
}

// OneOf reports a problem if value is not one of the allowed values.
func OneOf[T ~string](report Report, key string, value T, allowed ...T) {
	setting.OneOf(report, key, value, allowed...)
}

// Within reports a problem if value is less than least or greater than most. The message shows the
// violated bound as leastText or mostText.
func Within[T ~int | ~int64](report Report, key string, value, least, most T, leastText, mostText string) {
	setting.Within(report, key, value, least, most, leastText, mostText)
}
