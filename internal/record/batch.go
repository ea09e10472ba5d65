package record

import "context"

// Batch is one batch as a sink sees it. It holds only the sink's topics, and lacks the records
// that the sink has refused. The sink's dead letters and redriven records come last. No two
// records of one batch have the same topic, partition and offset.
type Batch struct {
	ID BatchID
	// Gateway and LogID identify the batch's log. LogID is chosen at random when the log is
	// formed. So batch 1 of a wiped log is never mistaken for batch 1 of the new one.
	Gateway, LogID string
	// Term is the leader's term, used for fencing. A destination refuses a term lower than the
	// highest that it has seen for this LogID.
	Term uint64
	// CutAt is the time of the cut in Unix milliseconds. It is 0 if the delivery started before
	// the cut.
	CutAt int64
	// Read streams the records in log order, in bounded memory. A record and its slices are valid
	// only during the call of fn. An error from fn ends the read and is returned unchanged.
	//
	// Read may be called any number of times, one call at a time. Each call gives the same
	// records.
	Read func(ctx context.Context, fn func(*Record) error) error
	// ReadAll is Read with the records that must not be delivered. A sink that names its requests
	// after their records needs them to keep those names. It may be nil: use Each.
	ReadAll func(ctx context.Context, fn func(*Record, Presence) error) error
	// Trial is nil unless the sink has returned an [UnexplainedError] for this batch.
	Trial *Trial

	// LastRefusal and Found serve a destination without a lock, where a deposed leader's write may
	// land late. That write can hold a record which this leader has refused. Both may be nil.
	//
	// LastRefusal numbers the newest refusal that this attempt leaves out of the batch, 0 for
	// none. After settle it includes the attempt's own refusals. The sink stores it with the
	// batch.
	LastRefusal func() uint64
	// Found reports that the batch is in the destination already, and gives the number that is
	// stored with it. Records of later refusals were delivered, so they stop being parked.
	// The sink calls it before it returns nil, and returns its error unchanged. It must not guess
	// a number that it cannot read: 0 says that the destination holds every refused record.
	Found func(ctx context.Context, lastRefusal uint64) error
	// Positions returns the text that an adoptable sink stores with the batch's mark, or "" if
	// there is none. It is valid once settle has returned nil. It may be nil: use StoredPositions.
	Positions func() string
	// DropsRefused is true if a refused record is lost. A sink then waits where it cannot tell
	// whether the record or the destination is at fault.
	DropsRefused bool
	// Unmarked serves a destination in which each mark costs money. After settle, a sink that has
	// nothing to write may call it. If it returns nil, the log has noted that the batch was empty,
	// and the sink need keep no mark. It may be nil.
	Unmarked func(ctx context.Context) error
	// AtCursor is true if every earlier batch is known to be finished. The batch's number cannot
	// show that, because a run has the number of its last batch, and empty batches may be left out.
	AtCursor bool
	// Tentative is true for a run that is delivered in smaller parts if the attempt fails before it
	// settles. The sink must then fail rather than refuse a record because the batch is too large.
	Tentative bool
	// Blocks is true if settle fails for any refusal. A sink that writes before it settles then
	// writes nothing after the first one.
	Blocks bool
	// Slot returns the place of the record that Read is passing to fn. It may be nil.
	Slot func() Slot
	// Superseded tells what later records do to a row of the record that Read is passing to fn. It
	// is nil unless a rewind delivers the batch to a sink that applies changes by key.
	Superseded func(row int) Superseded
	// Verify returns nil if no later leader had begun when it was called. Between a read and a
	// conditional write, it fences a deposed leader. Any goroutine may call it. It may be nil.
	Verify func(ctx context.Context) error
}

// Superseded says how much of a row the later records of its key replace.
type Superseded struct {
	// Whole is true if nothing of the row remains.
	Whole bool
	// Columns has a bit for each of the table's first 64 columns that is set again.
	Columns uint64
}

// Slot is the place of a record in a lane. It is the same in every attempt, whatever the mapping,
// the refusals and the gathering.
type Slot struct {
	// Seq and CutAt are those of the record's own batch, also in a run.
	Seq   uint64
	CutAt int64
	// Index counts the sink's earlier records of that batch, refused or not.
	Index int64
}

// Each calls ReadAll if the batch has it, and otherwise Read.
func (b *Batch) Each(ctx context.Context, fn func(*Record, Presence) error) error {
	if b.ReadAll != nil {
		return b.ReadAll(ctx, fn)
	}
	return b.Read(ctx, func(rec *Record) error { return fn(rec, Included) })
}

// SetReader sets ReadAll, and the Read that agrees with it.
func (b *Batch) SetReader(readAll func(ctx context.Context, fn func(*Record, Presence) error) error) {
	b.ReadAll = readAll
	b.Read = func(ctx context.Context, fn func(*Record) error) error {
		return readAll(ctx, func(rec *Record, presence Presence) error {
			if presence != Included {
				return nil
			}
			return fn(rec)
		})
	}
}

// StoredPositions calls Positions, if the batch has it.
func (b *Batch) StoredPositions() string {
	if b.Positions == nil {
		return ""
	}
	return b.Positions()
}

// ReadSoFar says how much of a batch was read while it was open. The zero value means nothing.
type ReadSoFar struct {
	// Next is the index of the first unread log entry.
	Next uint64
	// Stopped means that entry Next is a part of a large block. Reading resumes after the cut.
	Stopped bool
	// Records and Bytes count all topics.
	Records, Bytes int64
}
