package readback

import (
	"fmt"

	"forebay/internal/record"
)

// Feed passes on records, each of which is valid only during the call.
type Feed func(each func(Redelivered) error) error

// Redelivered is a record of a [Feed].
type Redelivered struct {
	*record.Record
	// Superseded is as in record.Batch. It is nil unless the sink is an upsert.
	Superseded func(row int) record.Superseded
	// IsNew is true if the sink has never accepted the record, so that a refusal would lose nothing.
	IsNew bool
}

// Rehearsed is the result of a redelivery in a transaction that was rolled back.
type Rehearsed struct {
	// Refused counts the records that the database has refused, and Example describes the first.
	Refused int64
	Example string
	// Untested names the tables that would have to be altered first.
	Untested []string
}

// Refuse counts one record.
func (r *Rehearsed) Refuse(id record.RecordID, why error) {
	if r.Refused == 0 {
		r.Example = fmt.Sprintf("%s/%d@%d: %v", id.Topic, id.Partition, id.Offset, why)
	}
	r.Refused++
}
