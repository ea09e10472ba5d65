package receiver

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"forebay/internal/record"
	"forebay/receiver/internal/rate"
	"forebay/receiver/recordset"
)

// claim moves one partition's records from its feed into a run, for one session.
type claim struct {
	key
	s      *session
	logged string // the log's name of the topic
	id     record.TopicID
	feed   *feed
	bucket rate.Bucket // guarded by the limiter's lock

	offsetLog OffsetLog

	batch      recordset.Header // the batch being read
	reader     recordset.Reader
	rec        record.Record // the next record, if more is set
	more       bool
	batchEnd   int64 // the offset after the last finished batch
	batchEpoch int32 // the leader epoch of that batch
	tries      int   // how often the current batch has failed
	renumbered bool  // a batch with wrong offsets has been reported

	keep    func(*claim) int // excerptSize, except in tests
	largest int              // the most bytes that excerptSize has seen of one batch
	cutFrom int64            // the first offset at which another excerpt may begin

	mu    sync.Mutex
	run   *record.Buffer     // nil while the claim has no unsealed record
	next  int64              // the offset after the last record in a run: the base of the next run
	epoch int32              // the leader epoch of the run's records, or recordset.NoEpoch
	last  record.Fingerprint // of the last record before the run
}

// newClaim returns a claim that starts at pos.
func newClaim(s *session, k key, pos record.Position, f *feed) *claim {
	return &claim{
		key: k, s: s, id: pos.TopicID, feed: f, offsetLog: s.r.offsetLog, keep: excerptSize,
		next: pos.Next, epoch: recordset.NoEpoch,
		batchEnd: pos.Next, batchEpoch: recordset.NoEpoch, logged: s.r.logTopic(k.Topic), last: s.r.lastRead(k),
	}
}

// loop takes records until the session ends, and then returns nil.
func (c *claim) loop(ctx context.Context) error {
	var holes holeTimer
	for {
		var err error
		select {
		case <-ctx.Done():
		case <-c.feed.wake:
			err = c.takeNext(ctx)
		case <-holes.due:
			holes.due = nil
			err = c.advanceOverHoles(ctx)
		}
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		if c.feed.awaitsClaim() {
			c.feed.askFor(c.lastRead())
			c.s.intake.wakeFetcher(c.feed)
		}
		holes.watch(c.next, c.batchEnd, c.s.r.cfg.CommitInterval)
	}
}

// takeNext takes the feed's next chunk, if there is one.
func (c *claim) takeNext(ctx context.Context) error {
	in, ok := c.feed.take()
	if !ok {
		return nil
	}
	c.forecast(in.set)
	err := c.takeChunk(ctx, in)
	c.feed.done(in)
	if kept, ok := errors.AsType[*excerpt](err); ok {
		c.s.intake.budget.buffer(c.feed.replace(kept))
		err = nil
	}
	c.s.intake.budget.buffer(-in.size)
	c.s.intake.wakeFetcher(c.feed)
	if err != nil {
		return c.handleError(ctx, err)
	}
	return nil
}

// takeChunk takes the batches of a chunk.
func (c *claim) takeChunk(ctx context.Context, in chunk) error {
	if in.compare {
		if err := c.compare(ctx, in.set); err != nil {
			return err
		}
	}
	var passed *batchError // a damaged batch that lies before the claim's offset
	began := c.reached()
	for set := in.set; len(set) > 0; {
		h, err := recordset.Next(set)
		if err == nil {
			err = c.takeOrDrop(ctx, set, h, in.aborted)
		} else if passed != nil && errors.Is(err, recordset.ErrPartial) {
			break
		} else {
			err = &batchError{h: h, err: err}
		}
		if err == nil {
			c.batchEnd, c.batchEpoch = max(c.batchEnd, h.Last+1), max(c.batchEpoch, h.Epoch)
		} else {
			var bad *batchError
			if !errors.As(err, &bad) {
				return err
			}
			if in.compare && h.First < began { // perhaps only the comparison has asked for it
				c.fetchFrom(c.reached(), false)
				return nil
			}
			if bad.lost = recordset.ExtentOf(set, c.reached()); bad.lost.Last >= bad.lost.First {
				return err
			}
			// A broker sends a skipped batch again if its header names too high an end.
			passed = bad
		}
		set = set[h.Size:]
	}
	if passed == nil {
		return nil
	}
	if c.reached() == began { // the same fetch would bring the same chunk
		passed.lost = recordset.Extent{First: began, Last: began, Open: true}
		return passed
	}
	c.fetchFrom(c.reached(), false) // the feed stops at a damaged header
	return nil
}

// reached returns the offset after the last one that the claim has taken or dropped.
func (c *claim) reached() int64 { return max(c.next, c.batchEnd) }

// takeOrDrop takes a batch. It drops one that is already taken, is a transaction marker, or
// belongs to an aborted transaction. Damage can make a batch look like one of those, so it is
// checked before it is dropped.
func (c *claim) takeOrDrop(ctx context.Context, set []byte, h recordset.Header, aborts aborted) error {
	if drop := h.Last < c.next || h.Control || (c.s.committed && aborts.covers(&h)); !drop {
		return c.takeBatch(ctx, set, h)
	}
	if err := h.Check(set); err != nil {
		return &batchError{h: h, err: err}
	}
	if h.Control && h.Aborts(set) {
		aborts.ended(&h)
	}
	return nil
}

// takeBatch unpacks a batch within the memory limit, and puts its records into runs.
func (c *claim) takeBatch(ctx context.Context, set []byte, h recordset.Header) error {
	if h.Epoch != c.epoch && h.Epoch != recordset.NoEpoch {
		if err := c.s.runs.waitUntil(ctx, c.empty); err != nil {
			return err
		}
		c.mu.Lock()
		c.epoch = h.Epoch
		c.mu.Unlock()
	}
	c.batch = h
	release, err := c.s.r.cfg.Unpacking.open(ctx, &c.reader, set, h)
	if err != nil {
		return &batchError{h: h, err: err}
	}
	defer func() {
		if c.reader.Renumbered() {
			c.reportRenumbered()
		}
		c.reader.Drop(c.s.keptUnpacked())
		c.rec, c.more = record.Record{Headers: c.rec.Headers}, false
		clear(c.rec.Headers[:cap(c.rec.Headers)])
		release()
	}()
	if err := c.nextRecord(); err != nil {
		return err
	}
	for c.more {
		if kept := c.cutExcerpt(c.keep(c)); kept != nil {
			return kept
		}
		if err := c.takeGrant(ctx); err != nil {
			return err
		}
	}
	c.tries = 0
	return nil
}

// reportRenumbered warns of the claim's first batch whose records state wrong offsets.
func (c *claim) reportRenumbered() {
	if c.renumbered {
		return
	}
	c.renumbered = true
	c.s.r.logger.Warn("invalid offsets in a producer's record batch; assigning offsets by position in the batch (other consumers may miss some of these records)",
		"topic", c.Topic, "partition", c.Partition, "from", c.batch.First, "to", c.batch.Last)
	c.s.r.note(fmt.Sprintf("%s: the records at offsets %d to %d declared invalid offsets, so they were assigned offsets by their position in the record batch",
		c.key, c.batch.First, c.batch.Last))
}

// batchError means that a whole batch cannot be taken.
type batchError struct {
	h    recordset.Header
	lost recordset.Extent // the offsets that Skip would skip; takeChunk sets it
	err  error
}

func (e *batchError) Error() string { return e.err.Error() }
func (e *batchError) Unwrap() error { return e.err }

// nextRecord moves to the next record that the log needs. A batch may start before that one.
func (c *claim) nextRecord() (err error) {
	for {
		if c.more, err = c.reader.Next(&c.rec); err != nil {
			return &batchError{h: c.batch, err: err}
		}
		if !c.more || c.rec.Offset >= c.next {
			return nil
		}
	}
}

// takeGrant waits for space and for one grant of the rate limiter, then takes those records.
func (c *claim) takeGrant(ctx context.Context) error {
	r := c.s.r
	if err := c.s.runs.waitForSpace(ctx, maxUnsealedBlocks*r.cfg.BlockBytes); err != nil {
		return err
	}
	if c.recordSize() >= r.huge {
		if err := c.s.runs.waitUntil(ctx, c.empty); err != nil {
			return err
		}
	}
	g, err := r.limiter.Acquire(ctx, &c.bucket, 1+c.reader.Left(), c.recordSize())
	if err != nil {
		return err
	}
	records, bytes, err := c.fill(g)
	r.limiter.Reconcile(&c.bucket, g, records, bytes)
	r.meter.add(time.Now(), records, bytes)
	r.metrics.records.Add(float64(records))
	r.metrics.bytes.Add(float64(bytes))
	return err
}

const (
	// maxUnsealedBlocks bounds the unsealed bytes, in blocks. Each claim may exceed it by one
	// share. So the bytes that pile up during a wait still fit one log entry, and need no parts.
	maxUnsealedBlocks = 2
	// minShare is the least that a claim may put into its run at once, in bytes, however many
	// claims there are.
	minShare = 16 << 10
	// hugeRecord is the size from which a record starts a new run, in bytes. Such a record may fit
	// a block alone, but not after other records.
	hugeRecord = record.MaxBody / 4
)

// fill encodes the granted records into the run. It stops before a huge record. Every record
// passes here, so the loop must not allocate or use a channel.
func (c *claim) fill(g rate.Grant) (records, bytes int, err error) {
	share := max(minShare, c.s.r.cfg.BlockBytes/c.s.claimCount())
	c.mu.Lock()
	defer c.mu.Unlock()
	first := c.run == nil
	if first {
		c.run = c.s.spares.get()
		c.run.Reset(c.logged, c.id, c.Partition, c.next)
	}
	before := c.run.Size()
	for c.more {
		size := c.recordSize()
		if records > 0 && (records >= g.Records || float64(bytes) >= g.Bytes ||
			c.run.Size()-before >= share || size >= c.s.r.huge) {
			break
		}
		if headers, _ := c.reader.Deferred(); headers == 0 {
			err = c.run.Append(&c.rec)
		} else {
			err = c.appendWithDeferred(headers)
		}
		if err != nil {
			err = fmt.Errorf("consuming %s at offset %d: %w", c.key, c.rec.Offset, err)
			break
		}
		c.next = c.rec.Offset + 1
		records++
		bytes += size
		if err = c.nextRecord(); err != nil {
			break
		}
	}
	if records > 0 {
		c.s.runs.added(c, c.run.Size()-before, first, c.s.r.cfg.BlockBytes)
	} else if first {
		c.run = nil
	}
	return records, bytes, err
}

// recordSize returns the size of the next record, with all its headers.
func (c *claim) recordSize() int {
	_, deferred := c.reader.Deferred()
	return int(c.rec.Size()) + deferred
}

// appendWithDeferred appends a record that has very many headers. They may take 48 MiB once they
// are decoded. So only one claim at a time decodes them, and it does not keep them.
func (c *claim) appendWithDeferred(headers int) error {
	if headers > record.MaxHeaders {
		id := record.RecordID{Topic: c.logged, Partition: c.Partition, Offset: c.rec.Offset}
		return &record.LimitError{RecordID: id, What: "too many headers"}
	}
	u := c.s.r.cfg.Unpacking
	u.manyHeaders.Lock()
	defer u.manyHeaders.Unlock()
	rec := c.rec
	rec.Headers = c.reader.DeferredHeaders()
	return c.run.Append(&rec)
}

// empty reports whether the sealer has taken all records of this claim.
func (c *claim) empty() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.run == nil
}

// takeRun empties a claim that has records. It returns their run and their leader epoch.
func (c *claim) takeRun() (*record.Buffer, int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	full := c.run
	c.run, c.last = nil, full.Fingerprint()
	return full, c.epoch
}
