package backfill

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"forebay/batcher"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/base/budget"
	"forebay/internal/record"
)

// fetcher fills the spools of one sink in one lane, for one goroutine at a time.
type fetcher struct {
	kafka  *Kafka
	budget *Budget
	// times has a timestamp near each partition's next record. It only orders the fetches.
	times map[positions.Partition]int64
	// need is the memory for which the last fetch has stopped before a large record, or 0.
	need int64
}

// order says what to fetch: the offsets from `from` on and below `until`.
type order struct {
	from, until positions.Offsets
	omitted     Omissions
	// limits is nil for a chunk that is fixed, and so must come whole.
	limits *batcher.ChunkLimits
}

func (o *order) fills(s *spool) bool {
	return o.limits != nil && (s.bytes >= o.limits.Bytes || s.records >= o.limits.Records)
}

// rest returns where the partitions go on of which a spool lacks something.
func (o *order) rest(s *spool) positions.Offsets {
	rest := maps.Clone(o.from)
	maps.Copy(rest, s.ends)
	maps.DeleteFunc(rest, func(p positions.Partition, at record.Position) bool {
		return at.Next >= o.until[p].Next || isPosted(p, at)
	})
	return rest
}

// fill adds to a spool until it is full or complete. The oldest records come first, because they
// expire first. After an error the spool is useless.
func (f *fetcher) fill(ctx context.Context, s *spool, o *order) error {
	rest := o.rest(s)
	if f.times == nil {
		f.times = f.kafka.Timestamps(ctx, rest)
	}
	open := rest.Partitions()
	for len(open) > 0 && !o.fills(s) {
		if o.limits != nil && s.size >= fetchMemory && f.budget.diskIsLow() {
			break
		}
		p := slices.MinFunc(open, func(a, b positions.Partition) int { return cmp.Compare(f.times[a], f.times[b]) })
		at := rest[p]
		want, found := o.omitted.FirstRange(p, at.Next, o.until[p].Next)
		at.Next = o.until[p].Next
		if found {
			var err error
			if at.Next, err = f.fetch(ctx, s, o, want); err != nil {
				return err
			}
		}
		rest[p], s.ends[p] = at, at
		if at.Next == o.until[p].Next {
			open = slices.DeleteFunc(open, func(other positions.Partition) bool { return other == p })
		}
	}
	return nil
}

// errFetchLater ends a fetch before a record, because the chunk is full or memory is short.
var errFetchLater = errors.New("the record must be fetched again")

// fetch adds one response, and returns the offset at which its partition continues. If there is no
// memory for a large record, it drops the response. The next call waits for the memory before it
// fetches, so that no waiting sink holds a response.
func (f *fetcher) fetch(ctx context.Context, s *spool, o *order, want record.Range) (int64, error) {
	memory, err := budget.QueueOf(ctx).Reserve(ctx, f.need)
	if err != nil {
		return 0, err
	}
	defer memory.Release()
	f.need = 0
	done, err := f.budget.admit(ctx)
	if err != nil {
		return 0, err
	}
	defer done()
	p := positions.Partition{Topic: want.Topic, Number: want.Partition}
	offset, timestamp := want.First, f.times[p]
	next, err := f.kafka.ReadNext(ctx, want, func(rec *record.Record) error {
		offset, timestamp = rec.Offset, rec.Timestamp
		switch {
		case o.fills(s):
			return errFetchLater
		case o.omitted.Parked(rec):
			return nil
		}
		if need := record.DeliveryMemory(rec.Size()); !memory.TryGrow(need) {
			f.need = need
			return errFetchLater
		}
		return s.add(rec)
	})
	f.times[p] = timestamp
	if errors.Is(err, errFetchLater) {
		next, err = offset, nil
	}
	if err != nil {
		return 0, err
	}
	return next, s.flush()
}

// prefetch is a fill that runs during a delivery.
type prefetch struct {
	spool  *spool
	cancel context.CancelFunc
	result chan error
}

// start begins a prefetch, which outlasts ctx. The fetcher is busy until take or stop has returned.
func (f *fetcher) start(ctx context.Context, s *spool, o *order) *prefetch {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	p := &prefetch{spool: s, cancel: cancel, result: make(chan error, 1)}
	go func() { p.result <- f.fill(ctx, s, o) }()
	return p
}

// take waits for the spool. It returns nil after a failure, which the next fill meets again.
func (p *prefetch) take(ctx context.Context) *spool {
	defer p.cancel()
	defer context.AfterFunc(ctx, p.cancel)()
	if <-p.result != nil {
		p.spool.close()
		return nil
	}
	return p.spool
}

func (p *prefetch) stop() {
	p.cancel()
	_ = <-p.result // nobody needs the records
	p.spool.close()
}
