package batcher

import (
	"context"

	"forebay/internal/record"
)

// Log is all that the batcher needs of its lane. It is bound to one term of the lead. When the
// term is over, every method that can fail returns record.ErrLeadLost. All methods are safe for
// concurrent use. Durable means synced to disk on a majority.
type Log interface {
	LeadVerifier
	BatchIndex
	CutLog
	CursorLog
	RefusalLog
	BatchReader
}

// LeadVerifier checks the lead. It writes nothing.
type LeadVerifier interface {
	// Verify asks a majority, now, whether this node still leads the lane in this term. A node
	// that is cut off gets record.ErrLeadLost when its lease ends. Any other error is that of ctx.
	Verify(ctx context.Context) error
}

// BatchIndex says which batches exist. It shows only durable entries, in log order.
type BatchIndex interface {
	// Changed returns a channel that is closed at the next block, cut, done or pause. Call it
	// before reading the state, so that no change is missed.
	Changed() <-chan struct{}
	// Open describes the blocks accepted since the last cut, and the letters that wait.
	Open() record.OpenBatch
	// LastSeq is the newest cut batch, or 0 before the first cut.
	LastSeq() uint64
	// FirstSeq is the oldest batch that the log still has, or LastSeq+1 if it has none.
	FirstSeq() uint64
}

// CutLog ends batches. Cuts are made one at a time, in the order of their numbers.
type CutLog interface {
	// Cut ends the open batch as number seq, and returns when that is durable. The batch holds
	// the blocks that precede the cut in the log. at is the leader's clock in Unix milliseconds.
	// After record.ErrNothingToCut or record.ErrRefused nothing has changed.
	Cut(ctx context.Context, seq uint64, at int64) error
	// Held says why a full log holds the intake, or "" if it does not. The channel is closed
	// when that changes.
	Held() (reason string, changed <-chan struct{})
}

// CursorLog keeps the sinks' cursors. A sink's done entries must come in the order of its batches.
type CursorLog interface {
	// Sink returns a sink's durable state, or false if the log does not know the sink.
	Sink(name string) (record.SinkState, bool)
	// Done moves a sink's cursor past a batch, and returns when that is durable. The error is
	// record.ErrRefused unless the cursor stands at that batch.
	Done(ctx context.Context, done record.Done) error
}

// RefusalLog keeps the records that are left out of the batch at a sink's cursor. Refusals must
// be recorded before the batch's done.
type RefusalLog interface {
	// Refuse parks or drops any number of records, and returns when that is durable. After an
	// error some of them may be recorded. An error other than that of ctx or record.ErrLeadLost
	// says why they cannot be left out, such as a lack of room to park them.
	Refuse(ctx context.Context, sink string, seq uint64, drop bool, refusals []record.Refusal) error
	// Excluded lists the records whose refusal is durable. It also answers for a batch after the
	// cursor, which has some if the sink was set back.
	Excluded(sink string, seq uint64) []record.RecordID
	LetterLog
}

// LetterLog passes refused records on, and takes refusals back. Its writes return when they are
// durable. A Send must come before the done entry of its batch.
type LetterLog interface {
	// Send is like Refuse, but passes the records on to the sink named by to. The entry
	// that leaves a record out also puts it into a later batch for that sink. The error wraps
	// record.ErrTooNew while a node cannot read that entry.
	Send(ctx context.Context, sink string, seq uint64, to string, refusals []record.Refusal) error
	// LeftOutParked lists the ids of the parked records that a sink has refused in a batch, and
	// that leftOut accepts. A later refusal has a higher id. leftOut must not call the log.
	LeftOutParked(sink string, seq uint64, leftOut func(record.RecordID) bool) []uint64
	// Unpark takes back the refusals of these parked records. The ids must ascend.
	Unpark(ctx context.Context, sink string, seq uint64, ids []uint64) error
}

// BatchReader streams durable records in log order. Any number of readers may run at once. No
// lock is held while fn runs, so fn may be slow and may panic. Topics that want rejects are
// skipped unread; a nil want accepts all.
type BatchReader interface {
	// Batch describes a batch that is cut and not yet released.
	Batch(seq uint64) (record.BatchInfo, bool)
	// Read streams a cut batch from the end of soFar. A zero soFar reads the whole batch.
	Read(ctx context.Context, seq uint64, soFar record.ReadSoFar,
		want func(topic string) bool, fn func(*record.Record) error) error
	// ReadOpen streams the next piece of the open batch from the end of soFar, and returns the
	// new end. It returns soFar if there is nothing new.
	ReadOpen(ctx context.Context, seq uint64, soFar record.ReadSoFar,
		want func(topic string) bool, fn func(*record.Record) error) (record.ReadSoFar, error)
	// ReadLetters streams the dead letters and redriven records that a cut batch has for a sink.
	// None has the topic, partition and offset of another record that the sink gets with it.
	ReadLetters(ctx context.Context, seq uint64, sink string, fn func(*record.Record) error) error
}

// Sink is one destination as the batcher sees it. Package sinks states the whole contract.
type Sink interface {
	// Deliver makes a batch durable. It first calls settle once, with the records that it will
	// leave out; usually there are none. Nothing of the batch may be durable before settle
	// returns. If settle fails, Deliver must undo its attempt and return that error.
	//
	// After a permanent error ([record.IsPermanent]), the sink stops until an operator resumes it
	// or the program restarts.
	Deliver(ctx context.Context, b record.Batch,
		settle func(ctx context.Context, refused []record.Refusal) error) error
}

// Advancer is implemented by sinks that store or prune something as the cursor moves.
type Advancer interface {
	// Advanced is called after a done and before the next delivery. next is the batch that the
	// sink needs next. oldest is the oldest batch that may ever be delivered again.
	Advanced(ctx context.Context, next, oldest record.BatchID) error
}

// Watcher is implemented by sinks whose destination people can empty, replace or unmount.
type Watcher interface {
	// Watch is called periodically while there is no cut batch to deliver. The Read of an open
	// batch calls it too, between two records. Its errors are handled like those of Deliver.
	Watch(ctx context.Context) error
}

// reopens is implemented by errors after which the sink must be closed and reopened. Its
// destination is missing, or is no longer the one that was opened.
type reopens interface {
	error
	Reopens() bool
}
