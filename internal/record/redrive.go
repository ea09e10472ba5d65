package record

import "context"

// RedriveChoice selects the parked records of a redrive at a moment when the lane's log cannot grow, so
// it can read every record that will precede them. It must return soon, because ingestion waits for it.
// Its groups of ids are delivered one after the other, each in ascending order.
//
// It is passed in a context, so that it does not become part of the public API of package replicate.
type RedriveChoice func() (groups [][]uint64, err error)

type redriveChoiceKey struct{}

// Attach returns a context with which a redrive uses the choice in place of a list of ids.
func (c RedriveChoice) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, redriveChoiceKey{}, c)
}

// RedriveChoiceOf returns the choice of a context, or nil.
func RedriveChoiceOf(ctx context.Context) RedriveChoice {
	choice, _ := ctx.Value(redriveChoiceKey{}).(RedriveChoice)
	return choice
}
