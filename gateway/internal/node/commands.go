package node

import (
	"cmp"
	"context"
	"log/slog"

	"forebay/internal/api"
	"forebay/internal/base/hint"
)

// Errors name the commands that help. They come from rooms that know neither the node's
// configuration nor its address. This file adds the missing flags, so that each command works as
// it is printed.

// completeCommands completes the commands in a text about a lane.
func (n *Node) completeCommands(text string, lane uint32) string {
	return hint.WithConfig(text, n.config, lane)
}

// completeForLog also adds the node's address, which a reader of the log may not know.
func (n *Node) completeForLog(text string, lane uint32) string {
	return hint.WithAddress(n.completeCommands(text, lane), n.config, n.config.Node.ID)
}

// completeBatch completes the commands in the errors of a batch's deliveries.
func (local *localLane) completeBatch(b api.Batch) api.Batch {
	for i := range b.Sinks {
		b.Sinks[i].Error = local.completeCommands(b.Sinks[i].Error, local.number)
	}
	return b
}

// complete completes the commands in a lane's status.
func (local *localLane) complete(l api.Lane) api.Lane {
	l.Problem, l.Closed = local.completeCommands(l.Problem, local.number), local.completeCommands(l.Closed, local.number)
	for i := range l.Sinks {
		l.Sinks[i].LastError = local.completeCommands(l.Sinks[i].LastError, local.number)
	}
	for i := range l.Partitions {
		l.Partitions[i].Detail = local.completeCommands(l.Partitions[i].Detail, local.number)
	}
	return l
}

// fail ends the node with a reason that is about this lane.
func (local *localLane) fail(err error) { local.Node.fail(local.completed(err)) }

// completed completes the commands in an error about this lane. It returns nil for nil.
func (local *localLane) completed(err error) error {
	if err == nil {
		return nil
	}
	return hint.Reword(err, local.completeCommands(err.Error(), local.number))
}

// commandHandler completes the commands in log lines.
type commandHandler struct {
	slog.Handler
	node *Node
	lane uint32
}

// Handle implements slog.Handler.
func (c commandHandler) Handle(ctx context.Context, r slog.Record) error {
	lane := c.lane
	r.Attrs(func(a slog.Attr) bool {
		lane = cmp.Or(laneOf(a), lane)
		return true
	})
	said := slog.NewRecord(r.Time, r.Level, c.node.completeForLog(r.Message, lane), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		said.AddAttrs(c.complete(a, lane))
		return true
	})
	return c.Handler.Handle(ctx, said)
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
	if said := c.node.completeForLog(text, lane); said != text {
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
	return commandHandler{c.Handler.WithAttrs(attrs), c.node, lane}
}

// WithGroup implements slog.Handler.
func (c commandHandler) WithGroup(name string) slog.Handler {
	return commandHandler{c.Handler.WithGroup(name), c.node, c.lane}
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
