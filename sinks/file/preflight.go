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
