package sqlsink

import (
	"context"
	"fmt"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/repair"
)

// DeleterBy returns the sink's Deleter. read runs its argument on a connection of its own, outside
// a transaction.
func (s *Sink) DeleterBy(read func(context.Context, func(context.Context, Tx) error) error) Deleter {
	return repair.NewDeleter(s.layout, s.conns.dial, read)
}

// Deleter returns the component that counts and deletes rows for a rewind.
func (s ServerSink) Deleter() sinks.RowDeleter { return s.DeleterBy(s.conns.ask) }

// Removal implements a part of [sinks.RepeatFinder].
func (s ServerSink) Removal(ctx context.Context, again sinks.Redelivery) (r sinks.Removal) {
	err := s.conns.ask(ctx, func(ctx context.Context, tx Tx) (err error) {
		r, err = s.RemovalIn(ctx, tx, again)
		return err
	})
	if err != nil {
		return s.RemovalBySettings(again)
	}
	return r
}

// FindRepeats implements a part of [sinks.RepeatFinder].
func (s ServerSink) FindRepeats(ctx context.Context, again sinks.Redelivery) (sinks.Repeats, error) {
	var found sinks.Repeats
	err := s.conns.ask(ctx, func(ctx context.Context, tx Tx) (err error) {
		found, err = s.RepeatsIn(ctx, tx, again)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("reading table %q in %s: %w", s.layout.Target.Table, s.layout.Traits.Where, s.layout.Explain(err))
	}
	return found, nil
}

// RemovalIn is like [ServerSink.Removal], but uses the given connection. It only reads.
func (s *Sink) RemovalIn(ctx context.Context, tx Tx, again sinks.Redelivery) (sinks.Removal, error) {
	return s.repeats.Removal(ctx, tx, again)
}

// RemovalBySettings is like [ServerSink.Removal], but uses only the settings. It is the fallback
// for a table that cannot be read.
func (s *Sink) RemovalBySettings(again sinks.Redelivery) sinks.Removal {
	return s.repeats.RemovalBySettings(again)
}

// Keeps describes the stored values that a rewind does not correct, or returns "".
func (s *Sink) Keeps() string {
	return s.repeats.Keeps()
}

// RepeatsIn is like [ServerSink.FindRepeats], but uses the given connection. It only reads.
func (s *Sink) RepeatsIn(ctx context.Context, tx Tx, again sinks.Redelivery) (sinks.Repeats, error) {
	return s.repeats.Find(ctx, tx, again)
}

// Deleter implements [sinks.RowDeleter].
//
// See [repair.Deleter] for its methods.
type Deleter = repair.Deleter
