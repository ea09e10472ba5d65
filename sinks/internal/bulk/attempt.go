package bulk

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"forebay/internal/record"
	"forebay/sinks"
)

// attempt is one call of Deliver. It fills a chunk while earlier ones are on their way.
type attempt struct {
	sink  *Sink
	batch *sinks.Batch
	// trial is nil in an ordinary attempt.
	trial    *trial
	refusals refusals
	sending  *errgroup.Group
	// halted is set by a refusal that blocks the sink, and lets no further chunk begin. Only the
	// server's refusal also sets aborted, which ends the running ones. So an earlier record's error
	// never races with a later record's mapping.
	halted, aborted atomic.Bool
	// doubted is set if the trust has failed.
	doubted atomic.Bool

	// The reading goroutine owns the rest.
	filling *chunk
	read    int64
	topic   string
}

// run sends the batch, and returns its refusals in order.
func (a *attempt) run(ctx context.Context) ([]sinks.Refusal, error) {
	// A failed request ends the reading. The others finish, so that their answers are known.
	var reading context.Context
	a.sending, reading = errgroup.WithContext(ctx)
	if a.sink.config.Single || a.trial != nil {
		a.sending.SetLimit(1)
	} else {
		a.sending.SetLimit(a.sink.options.InFlight)
	}
	defer func() { a.sink.config.Rows.List = nil }() // the rows of a large record must not outlive it
	a.filling = a.newChunk()
	flush := func(c *chunk) { a.dispatch(ctx, reading, c) }
	uncounted := new(record.Tally).Attach(reading)
	err := a.batch.Each(reading, func(rec *sinks.Record, presence sinks.Presence) error {
		if presence != sinks.Included {
			return a.add(uncounted, rec, presence, flush)
		}
		return a.add(reading, rec, presence, flush)
	})
	if err == nil {
		flush(a.filling)
	}
	if err = cmp.Or(a.sending.Wait(), err); err == nil {
		err = a.checkTrust(ctx)
	}
	return a.refusals.list(), err
}

func (a *attempt) newChunk() *chunk {
	c, _ := a.sink.chunks.Get().(*chunk)
	if c == nil {
		return new(chunk)
	}
	c.body, c.items = c.body[:0], c.items[:0]
	return c
}

// recycle keeps a chunk for the next request, unless a large record has made it outgrow its limit.
func (s *Sink) recycle(c *chunk) {
	if cap(c.body) <= 2*int(s.options.MaxBytes)+record.LargeBytes {
		s.chunks.Put(c)
	}
}

// add encodes a record into the chunk. If it does not belong there, it begins the next chunk.
func (a *attempt) add(ctx context.Context, rec *sinks.Record, presence sinks.Presence, flush func(*chunk)) error {
	config, o := &a.sink.config, a.sink.options
	if a.read == 0 && config.Prepare != nil {
		if err := config.Prepare(ctx); err != nil {
			return err
		}
	}
	slot := sinks.Slot{Seq: a.batch.ID.Seq, CutAt: a.batch.CutAt, Index: a.read}
	a.read++
	if a.batch.Slot != nil {
		slot = a.batch.Slot()
	}
	if a.topic != rec.Topic {
		a.topic = strings.Clone(rec.Topic)
	}
	c := a.filling
	it := item{RecordID: sinks.RecordID{Topic: a.topic, Partition: rec.Partition, Offset: rec.Offset}, seq: slot.Seq, nth: a.read, presence: presence}
	refused, err := config.Apply(ctx, config.Mapper, rec, &config.Rows)
	if refused != nil {
		return a.refuse(&it, refused)
	}
	if len(config.Rows.List) == 0 {
		return err
	}
	body, target, refused := config.Protocol.Encode(c.body, &config.Rows.List[0], slot)
	if refused != nil {
		return a.refuse(&it, refused)
	}
	if a.trial != nil {
		a.trial.count(&it)
	}
	// Where records replace others, a repeat of an earlier one may have undone an early record.
	if !config.Replaces && a.sink.early.has(&a.sink.id, &it) {
		it.presence = sinks.Excluded
	}
	it.from = len(c.body)
	if len(c.items) > 0 && (a.goesApart(c, &it, target) || len(c.items) >= o.MaxRecords || len(body) > int(o.MaxBytes)) {
		a.filling = a.newChunk()
		c.body, body, it.from = body[:it.from], append(a.filling.body, body[it.from:]...), 0
		flush(c)
		c = a.filling
	}
	it.to = len(body)
	c.body, c.items, c.target = body, append(c.items, it), target
	if config.Single {
		c.targets = append(c.targets[:len(c.items)-1], target)
	}
	return nil
}

// goesApart tells whether an item must not join a chunk that has items, whatever their size.
func (a *attempt) goesApart(c *chunk, it *item, target Target) bool {
	if a.trial != nil && a.trial.isAhead(it) != a.trial.isAhead(&c.items[0]) {
		return true
	}
	return !a.sink.config.Single && (target != c.target || target.Delete)
}

func (a *attempt) refuse(it *item, reason error) error {
	if it.presence != sinks.Included {
		return nil
	}
	a.halted.Store(a.batch.Blocks)
	return a.refusals.add(it, reason)
}

// abort ends the sending if the server's refusal blocks the sink.
func (a *attempt) abort() {
	a.halted.Store(a.batch.Blocks)
	a.aborted.Store(a.batch.Blocks)
}

// dispatch waits until a request is free, and hands the chunk over.
func (a *attempt) dispatch(ctx, reading context.Context, c *chunk) {
	s := a.sink
	if len(c.items) == 0 || a.halted.Load() {
		s.recycle(c)
		return
	}
	r := a.resultsOf(c)
	a.sending.Go(func() error {
		defer s.recycle(c)
		if reading.Err() != nil || r.states == nil {
			return context.Cause(reading)
		}
		return a.complete(ctx, c, r)
	})
}

// resultsOf returns what the server has said to a chunk so far.
func (a *attempt) resultsOf(c *chunk) *results {
	name := c.digestOf(&a.sink.id, 0, len(c.items)-1)
	if a.storesNothing() || (a.trial != nil && a.trial.isAhead(&c.items[0])) {
		return newResults(name, len(c.items))
	}
	return a.sink.progress.of(name, len(c.items))
}

// storesNothing tells whether the attempt's requests are those of [Config.Trial].
func (a *attempt) storesNothing() bool { return a.trial != nil && a.sink.HasDryTrials() }

// complete sends what is left of a chunk, and collects its refusals.
func (a *attempt) complete(ctx context.Context, c *chunk, r *results) error {
	if a.trial != nil {
		a.trial.beforeSend(c, r)
	}
	r.failures = nil
	err := a.sendChunk(ctx, c, r)
	if VerdictOf(err) == Unexplained {
		return r.unexplained(c, err)
	}
	if err != nil {
		return err
	}
	if a.trial != nil {
		a.trial.afterSend(c, r)
	}
	if len(r.reasons) == 0 && !slices.Contains(r.states, unanswered) {
		r.states = nil
	}
	for at, reason := range r.reasons {
		if c.items[at].presence == sinks.Included {
			a.abort()
		}
		if err := a.refuse(&c.items[at], reason); err != nil {
			return err
		}
	}
	return nil
}

func (a *attempt) checkTrust(ctx context.Context) error {
	err := a.sink.trust.check(ctx, a.sink.config.Probe)
	if err != nil {
		a.doubted.Store(true)
		return &sinks.UnexplainedError{Err: err}
	}
	return nil
}

// refusals collects those of the mapping and those of the server, which come later.
type refusals struct {
	mu      sync.Mutex
	all     sinks.Refusals
	order   map[sinks.RecordID]int64
	tooMany bool
}

func (r *refusals) add(it *item, reason error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.order == nil {
		r.order = map[sinks.RecordID]int64{}
	}
	r.order[it.RecordID] = it.nth
	err := r.all.Add(&sinks.Record{Topic: it.Topic, Partition: it.Partition, Offset: it.Offset}, reason)
	r.tooMany = r.tooMany || errors.Is(err, sinks.ErrTooManyRefusals)
	return err
}

// list must not run beside add.
func (r *refusals) list() []sinks.Refusal {
	list := r.all.List()
	slices.SortFunc(list, func(a, b sinks.Refusal) int { return cmp.Compare(r.order[a.RecordID], r.order[b.RecordID]) })
	return list
}
