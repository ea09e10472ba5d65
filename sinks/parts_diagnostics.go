package sinks

import "context"

// This file defines the optional interfaces through which a Sink provides information to the
// operator.

// Previewer is an optional interface for a [Sink] that can show its output in `forebay mapping
// test`. Preview may be called while the sink is closed.
type Previewer interface {
	Preview(ctx context.Context) (Preview, error)
}

// Warner is an optional interface for a [Sink] that can detect questionable settings. Warnings may
// be called while the sink is closed.
type Warner interface {
	// Warnings describes settings that are valid but are probably mistakes. A warning about a
	// column must contain the text `column "NAME"`, so that the gateway can suppress the warning
	// when the column is a placeholder.
	Warnings() []string
}

// Notifier is an optional interface for a [Sink] that can detect a risk in its destination even
// though deliveries succeed. `forebay status` shows each notice as a warning with the code
// "sinkDestination". The gateway does not save these notices.
type Notifier interface {
	// Notices describes the current risks. Each notice should state what is happening and what the
	// operator should do. Identical notices from different lanes are merged into one warning.
	// Notices may be called from any goroutine at any time, and must not block.
	Notices() []string
}

// UnstoredCounter is an optional interface for a [Notifier] that warns about fields which the sink
// does not store.
type UnstoredCounter interface {
	// UnstoredFields returns the number of such fields that Notices reports, which is exported as a
	// metric. Like Notices, it may be called from any goroutine at any time, and must not block.
	UnstoredFields() int
}
