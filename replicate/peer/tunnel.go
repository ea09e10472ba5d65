package peer

import (
	"context"
	"fmt"
	"net"
	"time"
)

// TunnelHandler serves a tunnel: a call whose stream stays open in both directions. The stream is
// closed when the handler returns, and when the hub closes. ctx ends with the hub.
type TunnelHandler func(ctx context.Context, conn net.Conn)

// HandleTunnel offers tunnels of a kind to the other nodes.
func (h *Hub) HandleTunnel(kind string, handle TunnelHandler) { h.tunnels.Store(kind, handle) }

// Tunnel opens a stream to the node's handler of that kind. It saves a handshake for each message,
// and has no limit of size. ctx bounds only the opening. The caller closes the stream. Every error
// is an *Error.
func (h *Hub) Tunnel(ctx context.Context, node, kind string) (net.Conn, error) {
	st, _, err := h.dial(ctx, node, forControl, 0)
	if err == nil {
		if err = h.openTunnel(ctx, st, kind); err != nil {
			_ = st.Close()
			address, _ := h.addresses.address(node)
			err = &Error{Node: node, Address: address, Doing: "calling " + kind, Err: err}
		}
	}
	h.metrics.call("out", kind, err)
	if err != nil {
		return nil, err
	}
	return st, nil
}

// openTunnel sends the request. An empty answer opens the tunnel.
func (h *Hub) openTunnel(ctx context.Context, st *stream, kind string) error {
	defer context.AfterFunc(ctx, func() { _ = st.Close() })()
	_ = st.SetDeadline(time.Now().Add(h.cfg.HandshakeTimeout))
	q := request{kind: kind}
	if err := q.write(st); err != nil {
		return err
	}
	frame, payload, err := readFrame(st)
	switch {
	case err != nil:
		return err
	case frame == frameError && len(payload) > 0:
		return errorOf(payload[0], printable(payload[1:]))
	case frame != frameEnd:
		return fmt.Errorf("%w: unexpected frame of kind %d in response to a tunnel request", errMalformed, frame)
	}
	return st.SetDeadline(time.Time{})
}

// serveTunnel confirms a tunnel and runs its handler. The tunnel counts as one call of its node.
func (h *Hub) serveTunnel(st *stream, kind string, handle TunnelHandler) {
	out := &parts{st: st, timeout: h.cfg.FlowTimeout}
	if !h.acquireCall(st.who.Node) {
		_ = out.write(frameError, []byte{errorBusy}, []byte("cannot open another tunnel"))
		return
	}
	defer h.releaseCall(st.who.Node)
	err := out.write(frameEnd, make([]byte, 8))
	h.metrics.call("in", kind, err)
	if err == nil && st.SetDeadline(time.Time{}) == nil {
		handle(h.ctx, st)
	}
}
