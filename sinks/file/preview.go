package file

import (
	"context"

	"forebay/internal/notice"
	"forebay/sinks"
)

// Preview implements [sinks.Previewer].
func (s *Sink) Preview(context.Context) (sinks.Preview, error) { return s.format.Preview(), nil }

// Warnings implements [sinks.Warner].
func (s *Sink) Warnings() []string { return s.format.Warnings() }

// NoticeSet returns the notices that the gateway shows and saves.
func (s *Sink) NoticeSet() *notice.Set { return s.format.NoticeSet() }

// Notices implements [sinks.Notifier].
func (s *Sink) Notices() []string { return s.format.Notices() }
