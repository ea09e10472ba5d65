package sinks

import "context"

// This file has the optional parts of a Sink that inform the operator.

// Previewer is an optional part of a Sink, for `forebay mapping test`. The sink need not be open.
type Previewer interface {
	Preview(ctx context.Context) (Preview, error)
}

// Warner is an optional part of a Sink. The sink need not be open.
type Warner interface {
	// Warnings lists settings that are valid but are probably mistakes. A warning about a column
	// contains the words `column "NAME"`, so that it can be left out if the column is made up.
	Warnings() []string
}

// Notifier is an optional part of a Sink that can find a danger in a destination which takes its
// batches. `forebay status` shows each notice as a warning.
type Notifier interface {
	// Notices lists the present dangers. Each says what happens and what to do. Lanes that give
	// the same text share a warning. Any goroutine may call it at any time, and it does not block.
	Notices() []string
}

// UnstoredCounter is an optional part of a Notifier that warns of fields which it does not store.
type UnstoredCounter interface {
	// UnstoredFields counts the fields that Notices names, for a metric. It has the same rules.
	UnstoredFields() int
}
