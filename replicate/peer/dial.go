package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

// dial opens a stream to a node. It accepts any incarnation, provided that the handshake shows the
// node's id. It takes at most DialTimeout plus HandshakeTimeout, and ends with ctx. It records the
// outcome in the address book. Every error is an *Error.
func (h *Hub) dial(ctx context.Context, node string, what purpose, lane uint32) (*stream, hello, error) {
	address, ok := h.addresses.address(node)
	if !ok {
		return nil, hello{}, &Error{Node: node, Doing: "looking up its address", Err: ErrUnknownNode}
	}
	fail := func(doing string, err error) (*stream, hello, error) {
		if cause := context.Cause(h.ctx); cause != nil {
			err = ErrClosed
		}
		return nil, hello{}, &Error{Node: node, Address: address, Doing: doing, Err: err}
	}
	began := time.Now()
	dialer := net.Dialer{Timeout: h.cfg.DialTimeout, KeepAliveConfig: keepAlive, Control: setUserTimeout}
	socket, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		h.recordDialFailure(ctx, node, what, began, err)
		return fail("connecting", err)
	}
	if !h.streams.trackDialled(socket) {
		_ = socket.Close()
		return fail("connecting", ErrClosed)
	}
	defer h.streams.untrack(socket)
	them, skew, ch, err := h.handshake(ctx, socket, node, what, lane)
	if err != nil {
		_ = socket.Close()
		if cause := context.Cause(ctx); cause != nil {
			err = fmt.Errorf("%w (%w)", err, cause)
		}
		h.recordDialFailure(ctx, node, what, began, err)
		return fail("performing the handshake", err)
	}
	h.metrics.handshakes.WithLabelValues("out", "ok").Inc()
	if h.addresses.answered(them, skew) {
		h.cfg.Logger.Info("peer is reachable again", "peer", node, "address", address, "release", them.release)
	}
	st := &stream{
		Conn: ch.Conn, socket: socket, who: them.id, purpose: what, lane: lane, bytes: h.metrics.flow(what),
	}
	if !h.streams.add(st) || !h.addresses.known(node) {
		_ = st.Close()
		return fail("connecting", ErrClosed)
	}
	return st, them, nil
}

// handshake runs TLS and the handshake on a dialled connection. It ends with ctx.
func (h *Hub) handshake(
	ctx context.Context, socket net.Conn, node string, what purpose, lane uint32,
) (hello, time.Duration, channel, error) {
	deadline := time.Now().Add(h.cfg.HandshakeTimeout)
	if sooner, ok := ctx.Deadline(); ok && sooner.Before(deadline) {
		deadline = sooner
	}
	_ = socket.SetDeadline(deadline)
	stop := context.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Unix(1, 0)) })
	ch, err := h.secure(ctx, socket, false)
	var them hello
	var skew time.Duration
	if err == nil {
		them, skew, err = h.clientHandshake(ch, node, what, lane)
	}
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err == nil {
		_ = socket.SetDeadline(time.Time{})
	}
	return them, skew, ch, err
}

// recordDialFailure counts a failed dial. It logs the failure if the peer's state has changed.
func (h *Hub) recordDialFailure(ctx context.Context, node string, what purpose, began time.Time, err error) {
	var refusal *Refusal
	if errors.As(err, &refusal) {
		h.metrics.refused("out", refusal)
		// A former member is refused for Raft but may still call, so the peer stays reachable.
		if refusal.Code.transient() || (refusal.Code == CodeFormer && what == forRaft) {
			return
		}
	} else {
		h.metrics.handshakes.WithLabelValues("out", "failed").Inc()
		// A cancelled dial, or one with a very short deadline, proves nothing about the node.
		impatient := errors.Is(ctx.Err(), context.DeadlineExceeded) && time.Since(began) < h.cfg.QuickTimeout/2
		if h.ctx.Err() != nil || errors.Is(ctx.Err(), context.Canceled) || impatient {
			return
		}
	}
	if !h.addresses.failed(node, err) {
		return
	}
	address, _ := h.addresses.address(node)
	if refusal != nil {
		h.cfg.Logger.Warn("peer connection rejected", "peer", node, "address", address, "reason", refusal.Code.String(),
			"error", refusal)
		return
	}
	h.cfg.Logger.Warn("peer is unreachable", "peer", node, "address", address, "error", err)
}
