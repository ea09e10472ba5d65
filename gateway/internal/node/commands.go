package node

import (
	"cmp"
	"context"
	"log/slog"

	"forebay/gateway/internal/config"
	"forebay/internal/base/hint"
)

// Errors name the commands that help. They come from rooms that know neither the node's
// configuration nor its address. This file adds the missing flags in the node's log, so that each
// command works as it is printed. lanes.Lane.Complete does the same for responses.

// fail ends the node with a reason that is about this lane.
func (local *localLane) fail(err error) { local.node.fail(local.CompleteError(err)) }

// commandHandler completes the commands in log lines.
type commandHandler struct {
	slog.Handler
	file *config.File
	lane uint32
}

// Handle implements slog.Handler.
func (c commandHandler) Handle(ctx context.Context, r slog.Record) error {
	lane := c.lane
	r.Attrs(func(a slog.Attr) bool {
		lane = cmp.Or(laneOf(a), lane)
		return true
	})
	said := slog.NewRecord(r.Time, r.Level, c.completeText(r.Message, lane), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		said.AddAttrs(c.complete(a, lane))
		return true
	})
	return c.Handler.Handle(ctx, said)
}

// completeText also adds the node's address, which a reader of the log may not know.
func (c commandHandler) completeText(text string, lane uint32) string {
	return hint.WithAddress(hint.WithConfig(text, c.file, lane), c.file, c.file.Node.ID)
}

func (c commandHandler) complete(a slog.Attr, lane uint32) slog.Attr {
	v := a.Value.Resolve()
	text := ""
	switch v.Kind() {
	case slog.KindString:
		text = v.String()
	case slog.KindAny:
		if err, ok := v.Any().(error); ok {
			text = err.Error()
		}
	}
	if said := c.completeText(text, lane); said != text {
		return slog.String(a.Key, said)
	}
	return a
}

// WithAttrs implements slog.Handler.
func (c commandHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	lane := c.lane
	for _, a := range attrs {
		lane = cmp.Or(laneOf(a), lane)
	}
	return commandHandler{c.Handler.WithAttrs(attrs), c.file, lane}
}

// WithGroup implements slog.Handler.
func (c commandHandler) WithGroup(name string) slog.Handler {
	return commandHandler{c.Handler.WithGroup(name), c.file, c.lane}
}

// laneOf returns the lane that an attribute names, or 0.
func laneOf(a slog.Attr) uint32 {
	if a.Key != "lane" {
		return 0
	}
	switch v := a.Value.Resolve(); v.Kind() {
	case slog.KindUint64:
		return uint32(v.Uint64())
	case slog.KindInt64:
		return uint32(v.Int64())
	}
	return 0
}
