package peer

import (
	"context"
	"math/rand/v2"
	"slices"

	"forebay/internal/base/retry"
)

// watch checks one peer's reachability, identity and clock until ctx ends. Each check is a new
// connection, so it also finds certificate problems.
func (h *Hub) watch(ctx context.Context, node string) {
	for ctx.Err() == nil {
		_, err := h.ask(ctx, node)
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			h.checkTwins(node)
		}
		// The jitter keeps the watchers out of step.
		wait := h.cfg.PingInterval*3/4 + rand.N(h.cfg.PingInterval/2)
		_ = retry.Sleep(ctx, wait)
	}
}

// checkTwins logs an error if a node answers with one data directory and calls with another.
func (h *Hub) checkTwins(node string) {
	answers, ok := h.addresses.identity(node)
	if !ok {
		return
	}
	calls := h.streams.matching(func(s *stream) bool { return s.inbound && s.who.Node == node && s.who != answers })
	calls = slices.DeleteFunc(calls, func(s *stream) bool { return h.cfg.Former(s.who) != "" })
	if h.cfg.Former(answers) != "" {
		calls = nil // the caller is the former member's successor
	}
	if h.addresses.twin(node, len(calls) > 0) {
		h.cfg.Logger.Error("duplicate node ID: two processes are running as the same node; stop one of them, or change its node.id",
			"peer", node, "answers", answers.String(), "calls", calls[0].who.String(), "calls_from", calls[0].RemoteAddr().String())
	}
}
