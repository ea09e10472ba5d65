package backfill

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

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

// fillTime is how long a chunk that has records waits for more. Under a quota, a full chunk may take
// so long that the sink would seem stalled, and that any failure would cost much work.
const fillTime = 10 * time.Second

// fill adds to a spool until it is full or complete, or has taken long enough. The oldest records come
// first, because they expire first. After an error the spool is useless.
func (f *fetcher) fill(ctx context.Context, s *spool, o *order) error {
	rest := o.rest(s)
	if f.times == nil {
		f.times = f.kafka.Timestamps(ctx, rest)
	}
	open := rest.Partitions()
	for began := time.Now(); len(open) > 0 && !o.fills(s); {
		mayEnd := o.limits != nil && s.records > 0
		if mayEnd && (time.Since(began) > fillTime || (s.size >= fetchMemory && f.budget.DiskIsLow())) {
			break
		}
		p := slices.MinFunc(open, func(a, b positions.Partition) int { return cmp.Compare(f.times[a], f.times[b]) })
		at := rest[p]
		want, found := o.omitted.FirstRange(p, at.Next, o.until[p].Next)
		at.Next = o.until[p].Next
		if found {
			var err error
			at.Next, err = f.fetch(ctx, s, o, want)
			if mayEnd && errors.As(err, new(unansweredError)) && ctx.Err() == nil {
				return nil // the next chunk meets the failure again, if it lasts
			} else if err != nil {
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

// unansweredError is the failure of a fetch that has left the spool as it was.
type unansweredError struct{ error }

func (e unansweredError) Unwrap() error { return e.error }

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
	offset, timestamp, before := want.First, f.times[p], s.records
	var spoolErr error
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
		spoolErr = s.add(rec)
		return spoolErr
	})
	f.times[p] = timestamp
	switch {
	case errors.Is(err, errFetchLater):
		next = offset
	case err != nil && spoolErr == nil && s.records == before:
		return 0, unansweredError{err}
	case err != nil:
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
