package iceberg

import (
	"context"
	"errors"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
)

// Advanced records the cursor for the next commit, and merges small files.
func (s *Sink) Advanced(ctx context.Context, next, _ record.BatchID) error {
	if s.lane == nil {
		return sinks.ErrNotOpen
	}
	s.lane.id.Next = next
	// This view is from the lane's last commit. The compaction loads a newer one if it finds work.
	if v := s.table.last.Load(); v != nil {
		s.compact(ctx, v)
	}
	return nil
}

// An idle lane skips one check for every snapshotsPerSkip snapshots in the catalog's response,
// which amount to about 1 MB.
const (
	snapshotsPerSkip = 1000
	maxSkips         = 5
)

// Watch detects a table that was rolled back, dropped or replaced. It also merges small files.
func (s *Sink) Watch(ctx context.Context) error {
	if s.lane == nil {
		return sinks.ErrNotOpen
	}
	if s.lane.skips > 0 {
		s.lane.skips--
		return nil
	}
	v, err := s.table.load(ctx)
	if err != nil {
		return reopenIfDropped(err)
	}
	s.lane.skips = min(s.table.heads.Load()/snapshotsPerSkip, maxSkips)
	if err := s.lane.verify(v); err != nil {
		return s.table.wrap(err)
	}
	s.rows.ReviewNotices(v.Shape())
	s.compact(ctx, v)
	return nil
}

func reopenIfDropped(err error) error {
	if errors.Is(err, catalog.ErrNoTable) {
		return sinks.Reopen(err)
	}
	return err
}
