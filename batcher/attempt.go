package batcher

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/internal/base/budget"
	"forebay/internal/record"
	"forebay/internal/record/provenance"
	"forebay/internal/selection"
)

// attempt is one call of Deliver. It serves the sink's reads and its settle.
type attempt struct {
	w        *worker
	sink     Sink // the worker's, or a gatedAttempt in front of it
	reader   BatchReader
	refusals RefusalLog
	term     context.Context //nolint:containedctx // settle's entries must outlast the timeout
	// info has the ID of the first part, and the sums of all. It has only that ID while the batch
	// is open.
	info  record.BatchInfo
	parts []part

	created time.Time     // when the attempt was made, which may be before the cut
	waited  time.Duration // for more records of the open batch, and for memory at its cut

	memory *budget.Reservation // for the batch's large blocks; may be nil

	atCursor   bool // no earlier batch is under way
	tentative  bool // the parts are a run that the log does not have yet
	passedOver bool // the parts are empty, and the sink is not called

	cut     bool        // the parts are looked up
	job     *job        // nil until the attempt has seen the cut
	began   time.Time   // when it saw the cut
	limit   *time.Timer // the timeout of an attempt that started before the cut
	givenUp bool        // the attempt no longer waits for the cut

	// excluded are the records that the log had as refused before this attempt. leftOut are
	// those that this attempt's settle added. Reads skip only excluded, so all reads agree.
	excluded, leftOut map[record.RecordID]struct{}
	blocked           *obstacleError
	settleErr         error // of the last settle
	settled           bool  // settle has let the sink write
	done              bool  // settle has moved the cursor
	logPanicked       bool  // a panic came from the log's code, not from the sink's
	records, bytes    int64 // of the last complete read

	slot      record.Slot  // of the record that the sink is given
	isLetter  bool         // that record is a dead letter or was redriven
	readWhole bool         // a read was complete
	filtered  record.Tally // what the mapping has left out
	parkable  record.Parkable
}

// newAttempt begins an attempt. Only the worker's goroutine may call it.
func newAttempt(ctx context.Context, w *worker, seq uint64) *attempt {
	w.gather.reset()
	return blankAttempt(ctx, w, seq)
}

// blankAttempt rereads the batch's exclusions, because the previous attempt may have added some.
func blankAttempt(ctx context.Context, w *worker, seq uint64) *attempt {
	a := &attempt{
		w: w, sink: w.cfg.Sink, reader: w.reader, refusals: w.refusals, term: ctx, created: time.Now(),
		atCursor: true,
		excluded: map[record.RecordID]struct{}{}, leftOut: map[record.RecordID]struct{}{},
	}
	a.info.ID = w.b.id(seq)
	for _, p := range w.partsAt(seq) {
		a.add(p)
	}
	return a
}

func (a *attempt) add(p part) {
	for _, id := range a.refusals.Excluded(a.w.cfg.Name, p.seq) {
		a.excluded[id] = struct{}{}
		p.refused++
	}
	a.parts = append(a.parts, p)
}

// extendTo makes the attempt a tentative run, if it ends before the batch last.
func (a *attempt) extendTo(last uint64) {
	for seq := a.last() + 1; seq <= last; seq++ {
		a.add(part{seq: seq, selected: a.w.rules.At(seq)})
		a.tentative = true
	}
}

// noteCut looks up the batch, which has been cut, and attaches the attempt to the batch's job.
func (a *attempt) noteCut() error {
	first, err := a.lookUp()
	if err != nil {
		return err
	}
	a.began = time.Now()
	a.job = a.w.beginAttempt(first)
	return nil
}

// lookUp completes the parts after the cut, and describes the first.
func (a *attempt) lookUp() (first record.BatchInfo, _ error) {
	for i := range a.parts {
		p := &a.parts[i]
		info, ok := a.reader.Batch(p.seq)
		if !ok {
			return first, fmt.Errorf("batch %s: %w", record.ShortBatch(a.w.b.id(p.seq)), record.ErrReleased)
		}
		if i == 0 {
			first = info
		}
		p.letters, p.cutAt, a.info.CutAt = len(info.Letters) > 0, info.CutAt, info.CutAt
		a.info.Records += info.Records
		a.info.Bytes += info.Bytes
		if err := a.includeRetried(p); err != nil {
			return first, err
		}
	}
	a.cut = true
	return first, nil
}

// reading returns an attempt that no sink gets, to read a cut batch or to refuse its records.
func (w *worker) reading(ctx context.Context, seq uint64) (*attempt, error) {
	if err := w.reserveForReading(ctx, seq); err != nil {
		return nil, err
	}
	a := blankAttempt(ctx, w, seq)
	_, err := a.lookUp()
	return a, err
}

// deliver hands the batch to the sink.
func (a *attempt) deliver(ctx context.Context) error {
	ctx = a.parkable.Attach(a.filtered.Attach(ctx))
	return a.sink.Deliver(provenance.WithLetters(ctx, &a.isLetter), a.batch(), a.settle)
}

func (a *attempt) batch() record.Batch {
	cfg := &a.w.b.cfg
	b := record.Batch{
		ID: a.w.b.id(a.last()), Gateway: cfg.Gateway, LogID: cfg.LogID, Term: cfg.Term, Verify: a.w.log.Verify,
		CutAt: a.info.CutAt, Read: a.read, LastRefusal: a.lastRefusal, Found: a.found,
		DropsRefused: a.w.policy() == Drop, Blocks: a.w.blocks() && !a.retries(),
		Slot: func() record.Slot { return a.slot }, AtCursor: a.atCursor, Tentative: a.tentative,
	}
	if len(a.excluded) > 0 {
		b.ReadAll = a.readAll
	}
	return b
}

// read is the batch's Read. It streams the sink's topics, without the excluded records.
func (a *attempt) read(ctx context.Context, fn func(*record.Record) error) error {
	return a.stream(ctx, fn, func(*record.Record) error { return nil })
}

// readAll is the batch's ReadAll.
func (a *attempt) readAll(ctx context.Context, fn func(*record.Record, record.Presence) error) error {
	included := func(rec *record.Record) error { return fn(rec, record.Included) }
	excluded := func(rec *record.Record) error { return fn(rec, record.Excluded) }
	return a.stream(ctx, included, excluded)
}

// stream passes each record of the sink's topics to one of two functions.
func (a *attempt) stream(ctx context.Context, included, excluded func(*record.Record) error) error {
	var records, bytes int64
	inSink, returned := false, false
	defer func() { a.logPanicked = a.logPanicked || (!returned && !inSink) }()
	a.filtered.BeginReading()
	each := func(item selection.Item) error {
		rec := item.Record
		a.slot.Index = item.Index
		a.isLetter = item.Letter
		fn := excluded
		if !a.excludes(rec) {
			fn = included
			records++
			bytes += rec.Size()
		}
		inSink = true
		err := fn(rec)
		inSink = false
		return err
	}
	var err error
	for i := 0; i < len(a.parts) && err == nil; i++ {
		a.slot = record.Slot{Seq: a.parts[i].seq, CutAt: a.parts[i].cutAt, Index: -1}
		err = a.readPart(ctx, &a.parts[i], each)
	}
	returned = true
	if err == nil {
		a.records, a.bytes, a.readWhole = records, bytes, true
	}
	return err
}

func (a *attempt) excludes(rec *record.Record) bool {
	if len(a.excluded) == 0 {
		return false
	}
	_, out := a.excluded[record.IDOf(rec)]
	return out
}

// settle is the callback that the sink calls before anything of the batch is durable.
func (a *attempt) settle(ctx context.Context, refused []record.Refusal) error {
	returned := false
	defer func() { a.logPanicked = a.logPanicked || !returned }()
	if a.settleErr = a.permit(ctx, refused); a.settleErr == nil {
		a.settled = true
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
	if a.tentative {
		if err := a.fixRun(refused); err != nil {
			return err
		}
	}
	if err := a.settleRetried(refused); err != nil {
		return err
	}
	if fresh := a.newRefusals(refused); len(fresh) > 0 {
		lists, err := a.byPart(fresh)
		if err == nil {
			err = a.refuseParts(lists)
		}
		if err != nil {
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
		if err := a.w.appendDone(a.term, a.job, a.last()); err != nil {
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
	differsFromBatch := func(p part) bool { return !p.selected.Whole() || p.letters || p.refused > 0 }
	if !slices.ContainsFunc(a.parts, differsFromBatch) {
		return a.info.Records, a.info.Bytes
	}
	return max(0, a.records-int64(len(a.leftOut))), a.bytes
}
