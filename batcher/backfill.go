package batcher

import (
	"context"
	"errors"
	"time"

	"forebay/internal/record"
)

// Backfill serves a sink while the log says that it is detached. The sink then gets chunks of
// history in place of the log's batches. Chunk and Read must be safe for concurrent use.
type Backfill interface {
	// Prepare takes a step towards the chunk at the cursor, or attaches the sink. No attempt runs
	// meanwhile, and the sink's timeout does not apply.
	Prepare(ctx context.Context, limits ChunkLimits) error
	// Chunk describes a prepared chunk. It stays readable until the next Prepare.
	Chunk(seq uint64) (record.BatchInfo, bool)
	// Read streams it, in the same order each time.
	Read(ctx context.Context, seq uint64, fn func(*record.Record) error) error
	// LeaveOut returns when refusals are durable. skipped says that an operator has asked for that.
	LeaveOut(ctx context.Context, seq uint64, skipped bool, refusals []record.Refusal) error
}

// ChunkLimits end a chunk with the record that reaches one of them. Both are above 0.
type ChunkLimits struct{ Bytes, Records int64 }

const (
	// minChunk and maxChunk bound the bytes of a chunk, unless the sink gathers.
	minChunk, maxChunk = 1 << 20, 64 << 20
	// maxChunkRecords bounds a chunk of tiny records.
	maxChunkRecords = 1_000_000
	// chunkGrowth is how much larger a chunk may be than the last one that was timed.
	chunkGrowth = 8
	// chunksPerTimeout is how many chunks a sink should manage within its timeout.
	chunksPerTimeout = 8
)

var errNoDeadLetters = errors.New("dead letters cannot be sent during a backfill. " +
	`Correct the mapping, skip the record, or set refused = "park" until the backfill has finished`)

// backfills tells whether the sink gets chunks.
func (w *worker) backfills() bool {
	if w.cfg.Backfill == nil {
		return false
	}
	state, _ := w.log.Sink(w.cfg.Name)
	return state.Detached
}

// prepareChunk closes a sink that has joined the log, because only an opening tells it of the jump.
func (w *worker) prepareChunk(ctx context.Context) error {
	err := w.untilStopped(ctx, func(ctx context.Context) error { return w.cfg.Backfill.Prepare(ctx, w.chunkLimits()) })
	if err != nil {
		return err
	}
	if w.job == nil {
		w.clearFailure()
	}
	if !w.backfills() {
		w.close()
	}
	return nil
}

// chunkLimits keeps a chunk like the sink's ordinary deliveries. MaxRate only spaces whole batches,
// so a larger chunk would be a burst.
func (w *worker) chunkLimits() ChunkLimits {
	cuts := w.b.limits.Load()
	l := ChunkLimits{Bytes: max(w.chunkBytes, minChunk), Records: maxChunkRecords}
	if cuts.MaxBytes > 0 {
		l.Bytes = min(l.Bytes, cuts.MaxBytes)
	}
	if w.cfg.Gather.Time > 0 {
		l.Bytes = w.cfg.Gather.Bytes
	} else if cuts.MaxRecords > 0 {
		l.Records = min(l.Records, cuts.MaxRecords)
	}
	if w.cfg.MaxRate > 0 {
		allowed := w.window.rate() * max(cuts.Interval, w.cfg.Gather.Time).Seconds()
		l.Records = max(1, int64(min(float64(l.Records), allowed)))
	}
	return l
}

// sizeChunks follows the sink's speed. A fixed chunk cannot be split, so it must fit the timeout.
func (w *worker) sizeChunks(bytes int64, took time.Duration) {
	fits := w.cfg.Timeout.Seconds() / chunksPerTimeout / max(took, time.Millisecond).Seconds()
	w.chunkBytes = min(int64(float64(bytes)*min(fits, chunkGrowth)), maxChunk)
}

// chunkLog is the log as the worker of a sink with a Backfill sees it. While the sink is detached,
// its only batch is the prepared chunk.
type chunkLog struct {
	Log
	w *worker
}

func (l chunkLog) LastSeq() uint64 {
	state, _ := l.Sink(l.w.cfg.Name)
	if !state.Detached {
		return l.Log.LastSeq()
	}
	if _, prepared := l.w.cfg.Backfill.Chunk(state.Cursor); prepared {
		return state.Cursor
	}
	return state.Cursor - 1
}

func (l chunkLog) FirstSeq() uint64 {
	if state, _ := l.Sink(l.w.cfg.Name); state.Detached {
		return min(state.Cursor, l.Log.FirstSeq())
	}
	return l.Log.FirstSeq()
}

func (l chunkLog) Open() record.OpenBatch {
	if l.w.backfills() {
		return record.OpenBatch{}
	}
	return l.Log.Open()
}

func (l chunkLog) Batch(seq uint64) (record.BatchInfo, bool) {
	if l.w.backfills() {
		return l.w.cfg.Backfill.Chunk(seq)
	}
	return l.Log.Batch(seq)
}

func (l chunkLog) Read(ctx context.Context, seq uint64, soFar record.ReadSoFar, want func(string) bool, fn func(*record.Record) error) error {
	if l.w.backfills() {
		return l.w.cfg.Backfill.Read(ctx, seq, fn)
	}
	return l.Log.Read(ctx, seq, soFar, want, fn)
}

// Refuse takes a request to park for an operator's skip, because the policy Park drops records from a chunk.
func (l chunkLog) Refuse(ctx context.Context, sink string, seq uint64, drop bool, refusals []record.Refusal) error {
	if l.w.backfills() {
		return l.w.cfg.Backfill.LeaveOut(ctx, seq, !drop, refusals)
	}
	return l.Log.Refuse(ctx, sink, seq, drop, refusals)
}
