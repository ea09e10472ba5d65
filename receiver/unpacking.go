package receiver

import (
	"context"
	"errors"
	"slices"
	"sync"

	"forebay/receiver/recordset"
)

// Unpacking bounds the memory of unpacked batches, over all receivers that share it. One batch may
// use all of the limit. A larger batch blocks its partition.
//
// Batches get memory in the order in which they ask. A slow claim keeps its memory for long, so a
// large batch may wait for long. Meanwhile, small batches use a reserve on top of the limit. So
// they neither wait for the large batch nor delay it.
type Unpacking struct {
	limit int // for one batch
	small int // the size of the reserve

	mu            sync.Mutex
	free, reserve int // bytes
	waiting       []*lease

	manyHeaders sync.Mutex // held while a record's deferred headers are in memory
}

// reserveShare is the limit divided by the size of the reserve.
const reserveShare = 4

// lease is memory that a batch has, or waits for.
type lease struct {
	bytes   int
	from    *int          // Unpacking.free or Unpacking.reserve; nil while it waits
	granted chan struct{} // nil if it has not had to wait
}

// NewUnpacking returns an Unpacking of limit bytes, with a reserve of a quarter of that.
func NewUnpacking(limit int64) *Unpacking {
	n := int(limit)
	return &Unpacking{limit: n, free: n, small: n / reserveShare, reserve: n / reserveShare}
}

// open opens a batch in r, and returns a function that gives its memory back. The unpacked size is
// not known in advance. The first try gets four times the packed size, which suffices for most
// batches. Each further try gets four times more. A batch that outgrows the reserve is measured
// instead. So it waits for no more memory than it needs, and for none if it exceeds the limit.
func (u *Unpacking) open(
	ctx context.Context, r *recordset.Reader, set []byte, h recordset.Header,
) (release func(), err error) {
	if !h.Compressed() {
		return func() {}, r.Open(set, h, 0)
	}
	for n := 4*h.Size + 64<<10; ; n *= 4 {
		measured := n > u.small
		if measured {
			if n, err = recordset.Measure(set, h, u.limit); err != nil {
				return nil, err
			}
		}
		l, err := u.acquire(ctx, n)
		if err != nil {
			return nil, err
		}
		if err = r.Open(set, h, n); err == nil {
			u.shrink(l, min(n, r.Unpacked()))
			return func() { u.shrink(l, 0) }, nil
		}
		r.Drop(0)
		u.shrink(l, 0)
		if large := (*recordset.LargeError)(nil); measured || !errors.As(err, &large) {
			return nil, err
		}
	}
}

// acquire waits for n bytes, which must not exceed the limit.
func (u *Unpacking) acquire(ctx context.Context, n int) (*lease, error) {
	l := &lease{bytes: n}
	u.mu.Lock()
	if u.grant(l, len(u.waiting) == 0) {
		u.mu.Unlock()
		return l, nil
	}
	l.granted = make(chan struct{})
	u.waiting = append(u.waiting, l)
	u.mu.Unlock()
	select {
	case <-l.granted:
		return l, nil
	case <-ctx.Done():
		u.shrink(l, 0)
		return nil, ctx.Err()
	}
}

// awaited reports whether a batch waits for memory.
func (u *Unpacking) awaited() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.waiting) > 0
}

// grant gives a lease its memory, if there is enough. first means that no other waits before it.
// The caller holds the lock.
func (u *Unpacking) grant(l *lease, first bool) bool {
	switch {
	case first && l.bytes <= u.free:
		l.from = &u.free
	case l.bytes <= u.reserve:
		l.from = &u.reserve
	default:
		return false
	}
	*l.from -= l.bytes
	return true
}

// shrink gives back all but keep bytes of a lease. A lease that still waits is withdrawn.
func (u *Unpacking) shrink(l *lease, keep int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if l.from != nil {
		*l.from += l.bytes - keep
		l.bytes = keep
	}
	first := true
	u.waiting = slices.DeleteFunc(u.waiting, func(w *lease) bool {
		if w == l {
			return true
		}
		if !u.grant(w, first) {
			first = false
			return false
		}
		close(w.granted)
		return true
	})
}
