package page

import (
	"slices"

	"forebay/internal/api"
)

// receipts counts the records that a sink has received in one lane, each batch once. The count comes
// from the log, so it does not depend on the lane's leader, and a restart recomputes it.
type receipts struct {
	api.Received
	// gathered lists the batches that the sink has taken, but that have not been delivered yet.
	gathered []batchRecords
}

type batchRecords struct {
	seq     uint64
	records int64
}

// add counts a batch that the sink has taken for the first time.
func (r *receipts) add(b batchRecords, cursor uint64) {
	if b.seq < cursor {
		r.Records += b.records
	} else if b.records > 0 {
		r.gathered = append(r.gathered, b)
	}
}

// advance counts the gathered batches that are now before the sink's cursor.
func (r *receipts) advance(cursor uint64) {
	r.gathered = slices.DeleteFunc(r.gathered, func(b batchRecords) bool {
		if b.seq < cursor {
			r.Records += b.records
		}
		return b.seq < cursor
	})
}
