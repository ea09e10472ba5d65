package batcher

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/internal/record"
)

// attempt is one call of Deliver. It serves the sink's reads and its settle.
type attempt struct {
	w        *worker
	sink     Sink // the worker's, or a gatedAttempt in front of it
	reader   BatchReader
	refusals RefusalLog
	term     context.Context  //nolint:containedctx // settle's entries must outlast the timeout
	info     record.BatchInfo // only ID is set while the batch is open
	want     func(topic string) bool
	omits    func(*record.Record) bool // nil omits nothing

	created time.Time     // when the attempt was made, which may be before the cut
	waited  time.Duration // for more records of the open batch

	job     *job        // nil until the attempt has seen the cut
	began   time.Time   // when it saw the cut
	limit   *time.Timer // the timeout of an attempt that started before the cut
	givenUp bool        // the attempt no longer waits for the cut

	// excluded are the records that the log had as refused before this attempt. leftOut are
	// those that this attempt's settle added. Reads skip only excluded, so all reads agree.
	excluded, leftOut map[record.RecordID]struct{}
	blocked           *BlockedError
	settleErr         error // of the last settle
	done              bool  // settle has moved the cursor
	logPanicked       bool  // a panic came from the log's code, not from the sink's
	records, bytes    int64 // of the last complete read

	readWhole bool         // a read was complete
	filtered  record.Tally // what the mapping has left out
}

// newAttempt rereads the batch's exclusions, because the previous attempt may have added some.
func newAttempt(ctx context.Context, w *worker, seq uint64) *attempt {
	a := &attempt{
		w: w, sink: w.cfg.Sink, reader: w.reader, refusals: w.refusals, term: ctx, created: time.Now(),
		want: w.routes.at(seq), leftOut: map[record.RecordID]struct{}{},
	}
	a.info.ID = w.b.id(seq)
	if w.cfg.Omits != nil {
		a.omits = w.cfg.Omits(seq)
	}
	if ids := a.refusals.Excluded(w.cfg.Name, seq); len(ids) > 0 {
		a.excluded = make(map[record.RecordID]struct{}, len(ids))
		for _, id := range ids {
			a.excluded[id] = struct{}{}
		}
	}
	return a
}

// noteCut looks up the batch, which has been cut, and attaches the attempt to the batch's job.
func (a *attempt) noteCut() error {
	info, ok := a.reader.Batch(a.info.ID.Seq)
	if !ok {
		return fmt.Errorf("batch %s: %w", a.info.ID, record.ErrReleased)
	}
	a.info, a.began = info, time.Now()
	a.job = a.w.beginAttempt(info)
	return nil
}

// deliver builds the batch and hands it to the sink.
func (a *attempt) deliver(ctx context.Context) error {
	cfg := &a.w.b.cfg
	return a.sink.Deliver(a.filtered.Attach(ctx), record.Batch{
		ID: a.info.ID, Gateway: cfg.Gateway, LogID: cfg.LogID, Term: cfg.Term,
		CutAt: a.info.CutAt, Read: a.read, LastRefusal: a.lastRefusal, Found: a.found,
		DropsRefused: a.w.cfg.Refused == Drop,
	}, a.settle)
}

// read is the batch's Read. It streams the sink's topics, without the excluded records.
func (a *attempt) read(ctx context.Context, fn func(*record.Record) error) error {
	var records, bytes int64
	inSink, returned := false, false
	defer func() { a.logPanicked = a.logPanicked || !returned && !inSink }()
	a.filtered.BeginReading()
	omits := a.omits
	each := func(rec *record.Record) error {
		if omits != nil && omits(rec) {
			return nil
		}
		if len(a.excluded) > 0 {
			if _, out := a.excluded[idOf(rec)]; out {
				return nil
			}
		}
		records++
		bytes += rec.Size()
		inSink = true
		err := fn(rec)
		inSink = false
		return err
	}
	var soFar record.ReadSoFar
	var err error
	if a.job == nil {
		soFar, err = a.readUntilCut(ctx, each)
	}
	if err == nil {
		err = a.reader.Read(ctx, a.info.ID.Seq, soFar, a.want, each)
	}
	if err == nil && len(a.info.Letters) > 0 {
		omits = nil
		err = a.reader.ReadLetters(ctx, a.info.ID.Seq, a.w.cfg.Name, each)
	}
	returned = true
	if err == nil {
		a.records, a.bytes, a.readWhole = records, bytes, true
	}
	return err
}

// settle is the callback that the sink calls before anything of the batch is durable.
func (a *attempt) settle(ctx context.Context, refused []record.Refusal) error {
	returned := false
	defer func() { a.logPanicked = a.logPanicked || !returned }()
	if a.settleErr = a.permit(ctx, refused); a.settleErr == nil {
		a.keepCounts()
	}
	returned = true
	return a.settleErr
}

// permit records the refusals, and returns nil if the sink may make the batch durable.
func (a *attempt) permit(ctx context.Context, refused []record.Refusal) error {
	if a.term.Err() != nil {
		return context.Cause(a.term)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if a.job == nil {
		a.w.awaitCut = a.info.ID.Seq
		return a.giveUp()
	}
	if fresh := a.newRefusals(refused); len(fresh) > 0 {
		a.w.metrics.refused(a.w.cfg.Refused, len(fresh))
		if err := a.applyPolicy(fresh); err != nil {
			return err
		}
	}
	if a.w.cfg.Guarantee != AtMostOnce {
		// The attempt may have started long ago. This is the last chance to stop a deposed
		// leader from writing.
		return a.w.log.Verify(ctx)
	}
	if !a.done {
		// The done entry ignores the attempt's timeout. The batcher must know whether the cursor
		// has moved before the batch is written or given up.
		if err := a.w.appendDone(a.term, a.job); err != nil {
			return err
		}
		a.done = true
	}
	return nil
}

// outcome combines the error of Deliver with the result of settle.
func (a *attempt) outcome(err error) error {
	switch {
	case err == nil && a.settleErr != nil:
		return &brokenContractError{settle: a.settleErr}
	case err != nil && errors.Is(a.settleErr, record.ErrLeadLost):
		return a.settleErr
	case err != nil && a.blocked != nil && !record.IsPermanent(err):
		return a.blocked
	}
	return err
}

// delivered counts the records and bytes that the sink got.
func (a *attempt) delivered() (records, bytes int64) {
	if a.want == nil && a.omits == nil && len(a.excluded)+len(a.leftOut)+len(a.info.Letters) == 0 {
		return a.info.Records, a.info.Bytes
	}
	return max(0, a.records-int64(len(a.leftOut))), a.bytes
}

func idOf(rec *record.Record) record.RecordID {
	return record.RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset}
}
