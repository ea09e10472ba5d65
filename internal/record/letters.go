package record

import "strings"

// A letter is a record that a batch carries for one sink alone. It is a dead letter, which another
// sink has refused, or a parked record that is redriven.

// A dead letter gets these headers, after its own. Batches must read the same for ever, so the
// names and the form of the values never change.
const (
	// HeaderErrorSink names the sink that refused the record.
	HeaderErrorSink = "forebay.error.sink"
	// HeaderErrorReason says why, with the quotes of the record revealed.
	HeaderErrorReason = "forebay.error.reason"
	// HeaderErrorBatch names the batch in which it was refused, as [BatchID.String] does.
	HeaderErrorBatch = "forebay.error.batch"
)

// DeadLetterSink returns NAME if a policy for refused records has the form "sink:NAME".
func DeadLetterSink(policy string) (name string, ok bool) { return strings.CutPrefix(policy, "sink:") }

// LetterCount counts the letters that a batch carries for one sink.
type LetterCount struct {
	Sink        string `json:"sink"`
	DeadLetters int64  `json:"deadLetters"`
	Redriven    int64  `json:"redriven"`
}
