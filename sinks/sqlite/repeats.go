package sqlite

import (
	"context"
	"fmt"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// Removal implements a part of [sinks.RepeatFinder].
func (s *Sink) Removal(ctx context.Context, again sinks.Redelivery) sinks.Removal {
	var r sinks.Removal
	err := s.readOnly(ctx, func(ses *session) (err error) {
		ses.cfg = &s.cfg
		r, err = s.shared.RemovalIn(uncancelled(), ses, again)
		return err
	})
	if err != nil {
		return s.shared.RemovalBySettings(again)
	}
	return r
}

// FindRepeats implements a part of [sinks.RepeatFinder].
func (s *Sink) FindRepeats(ctx context.Context, again sinks.Redelivery) (sinks.Repeats, error) {
	var found sinks.Repeats
	err := s.readOnly(ctx, func(ses *session) (err error) {
		ses.cfg = &s.cfg
		found, err = s.shared.RepeatsIn(uncancelled(), ses, again)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("reading table %q in %s: %w", s.cfg.Table, s.cfg.Path, explain(err))
	}
	return found, nil
}

// Deleter returns the part that counts and deletes rows for a rewind.
func (s *Sink) Deleter() sinks.RowDeleter {
	return s.shared.DeleterBy(func(ctx context.Context, op func(context.Context, sqlsink.Tx) error) error {
		return s.readOnly(ctx, func(ses *session) error {
			ses.cfg = &s.cfg
			return op(uncancelled(), ses)
		})
	})
}

// Keeps says which stored values a rewind does not correct, or returns "".
func (s *Sink) Keeps() string { return s.shared.Keeps() }

// Mode tells a rewind what a record does to the table.
func (s *Sink) Mode() readback.Mode { return s.shared.Mode() }
