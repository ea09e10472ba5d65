package budget

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Patience is how long a reservation counts against a Queue's capacity for those who wait. After
// that its holder is taken to be slow or dead, and the reservation counts only against the ceiling.
const Patience = 5 * time.Second

// Queue reserves memory for work that cannot run without it, in the order of the requests. A
// request that exceeds the capacity or the ceiling is granted when nothing else counts against that
// limit, so it runs alone. A Queue is safe for concurrent use, and a nil Queue grants everything.
//
// To rule out deadlocks, a caller of [Queue.Reserve] must hold neither a reservation nor anything
// that the holder of one may wait for, such as a database lock.
type Queue struct {
	capacity, ceiling int64

	mu sync.Mutex
	// reserved counts the bytes of all granted reservations, and recent those younger than Patience.
	reserved, recent int64
	waiting          []*Reservation
}

// NewQueue returns a Queue whose reservations normally total at most capacity bytes. They reach
// ceiling bytes only if some holders are slow.
func NewQueue(capacity, ceiling int64) *Queue {
	return &Queue{capacity: capacity, ceiling: max(capacity, ceiling)}
}

// Reservation is memory that its holder must release. The Queue's mutex guards its fields.
type Reservation struct {
	queue   *Queue
	bytes   int64
	stage   stage
	granted chan struct{}
	aging   *time.Timer
}

type stage int

const (
	// unaccounted is the stage before the grant and after the release.
	unaccounted stage = iota
	recent
	slow
)

// Reserve waits for its turn. It fails only when ctx ends, and then reserves nothing.
func (q *Queue) Reserve(ctx context.Context, bytes int64) (*Reservation, error) {
	r := &Reservation{queue: q}
	if q == nil || bytes == 0 {
		return r, nil
	}
	r.bytes, r.granted = bytes, make(chan struct{})
	q.mu.Lock()
	q.waiting = append(q.waiting, r)
	q.admit()
	q.mu.Unlock()
	select {
	case <-r.granted:
		return r, nil
	case <-ctx.Done():
		r.Release()
		return nil, context.Cause(ctx)
	}
}

// TryReserve is for work that can be put off. It does not wait, overtake a waiting request or
// exceed the capacity beside a slow holder. It returns nil if the memory is not available.
func (q *Queue) TryReserve(bytes int64) *Reservation {
	r := &Reservation{queue: q}
	if !r.TryGrow(bytes) {
		return nil
	}
	return r
}

// TryGrow raises the reservation to a total of bytes, if that is possible without waiting.
func (r *Reservation) TryGrow(bytes int64) bool {
	q := r.queue
	if q == nil || bytes == 0 {
		return true
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if bytes <= r.bytes {
		return true
	}
	overtakes := r.stage == unaccounted && len(q.waiting) > 0
	if overtakes || !fits(bytes, q.reserved-r.bytes, q.capacity) {
		return false
	}
	r.uncount()
	r.bytes = bytes
	r.count()
	return true
}

// Release returns the memory. It may be called more than once, and on nil.
func (r *Reservation) Release() {
	if r == nil || r.queue == nil {
		return
	}
	q := r.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = slices.DeleteFunc(q.waiting, func(other *Reservation) bool { return other == r })
	r.uncount()
	r.bytes = 0
	q.admit()
}

// Reserved returns the bytes of all granted reservations.
func (q *Queue) Reserved() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.reserved
}

func fits(bytes, others, limit int64) bool { return others == 0 || others+bytes <= limit }

// admit grants the oldest requests for as long as they fit. The caller holds the mutex.
func (q *Queue) admit() {
	for len(q.waiting) > 0 {
		r := q.waiting[0]
		if !fits(r.bytes, q.recent, q.capacity) || !fits(r.bytes, q.reserved, q.ceiling) {
			return
		}
		q.waiting = slices.Delete(q.waiting, 0, 1)
		r.count()
		close(r.granted)
	}
}

func (r *Reservation) count() {
	r.queue.reserved += r.bytes
	r.queue.recent += r.bytes
	r.stage, r.aging = recent, time.AfterFunc(Patience, r.markSlow)
}

func (r *Reservation) uncount() {
	if r.stage == recent {
		r.aging.Stop()
		r.queue.recent -= r.bytes
	}
	if r.stage != unaccounted {
		r.queue.reserved -= r.bytes
	}
	r.stage = unaccounted
}

func (r *Reservation) markSlow() {
	q := r.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if r.stage == recent {
		r.stage = slow
		q.recent -= r.bytes
		q.admit()
	}
}

type queueKey struct{}

// Attach returns a context in which [QueueOf] finds q.
func (q *Queue) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, queueKey{}, q)
}

// QueueOf returns the Queue of a context, or nil.
func QueueOf(ctx context.Context) *Queue {
	q, _ := ctx.Value(queueKey{}).(*Queue)
	return q
}
