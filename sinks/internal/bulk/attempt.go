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

	"forebay/sinks"
)

// attempt is one call of Deliver. It fills a chunk while earlier ones are on their way.
type attempt struct {
	sink     *Sink
	batch    *sinks.Batch
	refusals refusals
	sending  *errgroup.Group
	// halted is set by a refusal that blocks the sink. doubted is set if the trust has failed.
	halted, doubted atomic.Bool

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
	if a.sink.config.Single {
		a.sending.SetLimit(1)
	} else {
		a.sending.SetLimit(a.sink.options.InFlight)
	}
	a.filling = a.newChunk()
	flush := func(c *chunk) { a.dispatch(ctx, reading, c) }
	err := a.batch.Read(reading, func(rec *sinks.Record) error { return a.add(reading, rec, flush) })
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

// add encodes a record into the chunk. If it does not belong there, it begins the next chunk.
func (a *attempt) add(ctx context.Context, rec *sinks.Record, flush func(*chunk)) error {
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
	it := item{RecordID: sinks.RecordID{Topic: a.topic, Partition: rec.Partition, Offset: rec.Offset}, seq: slot.Seq, nth: a.read}
	refused, err := sinks.ApplyAll(ctx, config.Mapper, rec, &config.Rows)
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
	apart := target != c.target && !config.Single
	it.from = len(c.body)
	if len(c.items) > 0 && (apart || len(c.items) >= o.MaxRecords || len(body) > int(o.MaxBytes)) {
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

func (a *attempt) refuse(it *item, reason error) error {
	a.halt()
	return a.refusals.add(it, reason)
}

// halt ends the sending if a refusal blocks the sink.
func (a *attempt) halt() { a.halted.Store(a.batch.Blocks) }

// dispatch waits until a request is free, and hands the chunk over.
func (a *attempt) dispatch(ctx, reading context.Context, c *chunk) {
	s := a.sink
	if len(c.items) == 0 || a.halted.Load() {
		s.chunks.Put(c)
		return
	}
	r := s.progress.of(c.digestOf(&s.id, 0, len(c.items)-1), len(c.items))
	a.sending.Go(func() error {
		defer s.chunks.Put(c)
		if reading.Err() != nil || r.states == nil {
			return context.Cause(reading)
		}
		if err := a.sendChunk(ctx, c, r); err != nil {
			return err
		}
		if len(r.reasons) == 0 && !slices.Contains(r.states, unanswered) {
			r.states = nil
		}
		for at, reason := range r.reasons {
			if err := a.refuse(&c.items[at], reason); err != nil {
				return err
			}
		}
		return nil
	})
}

func (a *attempt) checkTrust(ctx context.Context) error {
	err := a.sink.trust.check(ctx, a.sink.config.Probe)
	if err != nil {
		a.doubted.Store(true)
	}
	return err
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
