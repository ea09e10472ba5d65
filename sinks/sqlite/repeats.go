package sqlite

import (
	"context"
	"fmt"

	"forebay/sinks"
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
		return "", fmt.Errorf("reading table %q of %s: %w", s.cfg.Table, s.cfg.Path, explain(err))
	}
	return found, nil
}
