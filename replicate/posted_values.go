package replicate

import (
	"context"

	"forebay/replicate/state"
)

// KeyReceivers is [state.State.KeyReceivers].
func (v views) KeyReceivers() []string { return query(v, (*state.State).KeyReceivers) }

// SetKeyClock stores a reading of the key clock, in milliseconds.
func (t *Term) SetKeyClock(ctx context.Context, clock int64) error {
	return t.propose(ctx, state.SetKeyClock(clock))
}

// PostedFloor is [state.State.PostedFloor].
func (v views) PostedFloor() int64 { return query(v, (*state.State).PostedFloor) }
