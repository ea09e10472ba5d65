package replicate

import "context"

// drainedKey names the administrative value that holds the intake for a drain.
const drainedKey = "intake.drained"

// Drained tells whether the log has the hold of [Term.SetDrained].
func (v views) Drained() bool {
	_, set := v.Value(drainedKey)
	return set
}

// SetDrained holds the intake in this and all later terms, or ends that hold. Blocks that were
// admitted before it returns may still enter the log: see [Term.Appending].
//
// A leader of 0.3 ignores the hold, so the caller must check the cluster's version.
func (t *Term) SetDrained(ctx context.Context, drained bool) error {
	value := ""
	if drained {
		value = "true"
	}
	if err := t.Set(ctx, drainedKey, value); err != nil {
		return err
	}
	t.lane.space.measure()
	return nil
}

// Appending tells whether a block was admitted, and its done function has not returned yet. If it
// is false after [Term.Held] has given a reason, no block enters the log until the hold ends.
func (t *Term) Appending() bool { return t.appending.Load() > 0 }
