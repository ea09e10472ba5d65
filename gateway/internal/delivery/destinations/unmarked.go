package destinations

import (
	"context"
	"encoding/json"
	"sync"

	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/record"
	"forebay/sinks"
)

// unmarked keeps holders.Unmarked true while a sink delivers. The value changes before the done
// entry of the batch that changes it. Attempts may use it concurrently.
type unmarked struct {
	name string
	lane interface {
		Sink(name string) (record.SinkState, bool)
		Value(key string) (string, bool)
	}
	set func(ctx context.Context, key, value string) error

	mu sync.Mutex
	// inDoubt is true after a failed entry, which may still be applied.
	inDoubt bool
}

// deliver makes an attempt in which the sink may ask to keep no mark, if that is allowed.
func (u *unmarked) deliver(ctx context.Context, sink sinks.Sink, b record.Batch, settle sinks.Settle, allowed bool) error {
	granted := false
	if allowed {
		b.Unmarked = func(ctx context.Context) error {
			err := u.note(ctx, b.ID.Seq, true)
			granted = err == nil
			return err
		}
	}
	if err := sink.Deliver(ctx, b, settle); err != nil || granted {
		return err
	}
	return u.note(ctx, b.ID.Seq, false)
}

// note records whether a batch goes without a mark. Only a change takes an entry.
func (u *unmarked) note(ctx context.Context, seq uint64, without bool) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	known, there := u.lane.Sink(u.name)
	if !there || known.Cursor > seq { // another attempt has delivered the batch
		return nil
	}
	h, _ := holdersOf(u.lane, u.name)
	switch {
	case without == (h.Unmarked > 0) && !u.inDoubt:
		return nil
	case !without:
		h.Unmarked = 0
	case h.Unmarked == 0:
		h.Unmarked = known.Cursor
	}
	text, err := json.Marshal(h)
	if err == nil {
		err = u.set(ctx, sinkstate.Holders.Key(u.name), string(text))
	}
	u.inDoubt = err != nil
	return err
}
