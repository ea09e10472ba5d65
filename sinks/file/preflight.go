package file

import (
	"context"

	"forebay/internal/base/preflight"
)

var _ preflight.Checker = (*Sink)(nil)

// Preflight checks the directory, for `forebay validate --connect`.
func (s *Sink) Preflight(_ context.Context, _ preflight.Request, report preflight.Report) {
	preflight.Directory(s.cfg.Dir, report)
}

// Plan implements [preflight.Checker].
func (s *Sink) Plan(ctx context.Context, sample preflight.Sample, into *preflight.SinkPlan) error {
	return s.format.Plan(ctx, sample, into)
}
