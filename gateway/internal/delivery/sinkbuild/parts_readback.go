package sinkbuild

import (
	"context"

	"forebay/sinks"
)

// ReadBack has the parts of a sink that read the rows or the columns of its destination. They
// change nothing, and the sink need not be open.
type ReadBack struct {
	// Rows is nil if the destination cannot be audited.
	Rows sinks.Auditable

	columns storedPreviewer
}

// storedPreviewer is the part of a sink that can test rows against the columns of its real table.
type storedPreviewer interface {
	PreviewStored(ctx context.Context) (preview sinks.Preview, ok bool)
}

func readBackOf(sink sinks.Sink) (r ReadBack) {
	r.Rows, _ = sink.(sinks.Auditable)
	r.columns, _ = sink.(storedPreviewer)
	return r
}

// PreviewStored returns a preview that converts each row for the columns of the real table. ok is
// false if no table decides what the sink accepts.
func (r *ReadBack) PreviewStored(ctx context.Context) (preview sinks.Preview, ok bool) {
	if r.columns == nil {
		return sinks.Preview{}, false
	}
	return r.columns.PreviewStored(ctx)
}
