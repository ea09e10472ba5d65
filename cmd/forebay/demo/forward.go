// Package demo lets other modules run the demo. It only forwards to forebay/internal/demo.
package demo

import (
	"context"

	"forebay/internal/demo"
)

// Config of a demo.
type Config = demo.Config

// Run plays the demo. It returns nil if the sinks hold every confirmed line exactly once.
func Run(ctx context.Context, c Config) error { return demo.Run(ctx, c) }
