package receiver

import (
	"context"
	"errors"
	"sync"

	"golang.org/x/sync/semaphore"

	"forebay/receiver/recordset"
)

// Unpacking bounds the memory of unpacked batches, over all receivers that share it. One batch may
// use all of it. A larger batch blocks its partition.
type Unpacking struct {
	limit int // for one batch
	free  *semaphore.Weighted

	manyHeaders sync.Mutex // held while a record's deferred headers are in memory
}

// NewUnpacking returns an Unpacking of limit bytes.
func NewUnpacking(limit int64) *Unpacking {
	return &Unpacking{limit: int(limit), free: semaphore.NewWeighted(limit)}
}

// open opens a batch in r, and returns a function that gives its memory back. The unpacked size is
// not known in advance. The first try gets four times the packed size, which suffices for most
// batches. Each further try gets four times more. Asking for the whole limit at once would wait
// for every open batch, also of a slow receiver, and all others would queue behind that.
func (u *Unpacking) open(
	ctx context.Context, r *recordset.Reader, set []byte, h recordset.Header,
) (release func(), err error) {
	if !h.Compressed() {
		return func() {}, r.Open(set, h, 0)
	}
	for n := min(u.limit, 4*h.Size+64<<10); ; n = min(u.limit, 4*n) {
		if err := u.free.Acquire(ctx, int64(n)); err != nil {
			return nil, err
		}
		var large *recordset.LargeError
		switch err = r.Open(set, h, n); {
		case err == nil:
			kept := min(n, r.Unpacked())
			u.free.Release(int64(n - kept))
			return func() { u.free.Release(int64(kept)) }, nil
		case !errors.As(err, &large) || n == u.limit:
			r.Drop(0)
			u.free.Release(int64(n))
			return nil, err
		}
		u.free.Release(int64(n))
	}
}
