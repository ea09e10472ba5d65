package file

import (
	"context"

	"forebay/sinks"
)

// Preview implements [sinks.Previewer].
func (s *Sink) Preview(context.Context) (sinks.Preview, error) { return s.format.Preview(), nil }

// Warnings implements [sinks.Warner].
func (s *Sink) Warnings() []string { return s.format.Warnings() }

// Notices implements [sinks.Notifier].
func (s *Sink) Notices() []string { return s.format.Notices() }
