package stdout

import (
	"context"

	"forebay/internal/base/preflight"
)

var _ preflight.Checker = (*Sink)(nil)

// Preflight gives the sink's line of `forebay validate --connect`.
func (*Sink) Preflight(_ context.Context, _ preflight.Request, report preflight.Report) {
	report.About("standard output").OKf("does not require a connection")
}

// Plan implements [preflight.Checker]. The standard output has no tables, columns or files to add to a plan.
func (*Sink) Plan(context.Context, preflight.Sample, *preflight.SinkPlan) error { return nil }
