package peer

import (
	"context"
	"errors"
	"io"
	"net"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/record"
)

// accept takes connections until the listener is closed.
func (h *Hub) accept() {
	for {
		socket, err := h.cfg.Listener.Accept()
		if err != nil {
			if h.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			// The process is out of file descriptors, or the connection closed before it was
			// accepted.
			if h.logged.first("accept", "accept", Rejection{}) {
				h.cfg.Logger.Error("failed to accept a peer connection; retrying", "error", err)
			}
			_ = retry.Sleep(h.ctx, acceptPause)
			continue
		}
		if !h.streams.trackAccepted(socket) {
			_ = socket.Close()
			return
		}
		h.loops.Go(func() { h.handleConn(socket) })
	}
}

// acceptPause is the wait after a failed Accept.
const acceptPause = 100 * time.Millisecond

// handleConn runs the handshake of an accepted connection. It then passes the stream to the call
// server or to its lane's transport.
func (h *Hub) handleConn(socket net.Conn) {
	ctx, cancel := context.WithTimeout(h.ctx, h.cfg.HandshakeTimeout)
	defer cancel()
	_ = socket.SetDeadline(time.Now().Add(h.cfg.HandshakeTimeout))
	if tcp, ok := socket.(*net.TCPConn); ok {
		// Errors are ignored: without these options a dead peer is only noticed later.
		_ = tcp.SetKeepAliveConfig(keepAlive)
		if raw, err := tcp.SyscallConn(); err == nil {
			_ = setUserTimeout("", "", raw)
		}
	}
	var them hello
	ch, err := h.secure(ctx, socket, true)
	if err == nil {
		them, err = h.serverHandshake(ch)
	}
	h.streams.untrack(socket)
	if err != nil {
		_ = socket.Close()
		h.recordRejection(socket.RemoteAddr(), them, err)
		return
	}
	h.metrics.handshakes.WithLabelValues("in", "ok").Inc()
	key := inboundKey(socket.RemoteAddr(), them.id.Node)
	h.rejected.reset(key)
	if h.logged.reset(key) {
		h.cfg.Logger.Info("handshake with a peer succeeded after earlier failures", "peer", them.id.Node, "remote", socket.RemoteAddr().String())
	}
	_ = socket.SetDeadline(time.Time{})
	st := &stream{
		Conn: ch.Conn, socket: socket, who: them.id, purpose: them.purpose, lane: them.lane, inbound: true,
		bytes: h.metrics.flow(them.purpose),
	}
	if them.purpose == forRaft {
		st.after = func(last bool) {
			if last {
				h.streamsEnded(them.id.Node)
			}
		}
	}
	if !h.streams.add(st) {
		_ = socket.Close()
		return
	}
	// The peer may have been forgotten, or its lane closed, during the handshake. Both deregister
	// first and close streams afterwards, so this check leaves no stream behind.
	transport := h.transport(them.lane)
	switch {
	case !h.addresses.known(them.id.Node):
		_ = st.Close()
	case them.purpose == forControl:
		h.serve(st)
	case transport == nil:
		_ = st.Close()
	default:
		transport.serveStream(st)
	}
}

// recordRejection records a connection that did not become a stream. A peer gets one log line per
// reason. All unknown clients of one host share one line.
func (h *Hub) recordRejection(remote net.Addr, them hello, err error) {
	reason := printableText(record.Clip(err.Error(), 2*maxTextBytes))
	s := Rejection{Host: hostOf(remote), Node: them.id.Node, Reason: reason}
	what := "failed"
	var refusal *Refusal
	if errors.As(err, &refusal) {
		h.metrics.refused("in", refusal)
		if refusal.Code.transient() {
			return
		}
		what = refusal.Code.String()
		if refusal.Code == CodeFormer && them.recognised {
			s.Former = &them.id
		}
	} else {
		h.metrics.handshakes.WithLabelValues("in", "failed").Inc()
		if h.ctx.Err() != nil || (errors.Is(err, io.EOF) && them.id.Node == "") {
			return // a port check, or this hub is closing
		}
	}
	key := inboundKey(remote, them.id.Node)
	if s.Former != nil {
		key += " former" // a separate key: its calls and its successor are still accepted
	}
	h.rejected.first(key, what, s)
	isNew, full := false, false
	if !them.recognised {
		isNew, full = h.hosts.record(s.Host)
	}
	if full {
		h.cfg.Logger.Warn("unrecognized clients from many hosts are connecting to the peer port; "+
			"further hosts are not logged, only counted in forebay_peer_handshakes_total; restrict access to cluster.listen to the cluster's nodes", "hosts", maxHosts)
	}
	if isNew || them.recognised {
		// Recorded so that recovery is logged.
		isNew = h.logged.first(key, what, Rejection{}) || isNew
	}
	switch {
	case isNew && refusal != nil:
		h.cfg.Logger.Warn("peer connection rejected", "remote", remote.String(), "node", s.Node, "reason", what, "error", s.Reason)
	case isNew:
		h.cfg.Logger.Warn("handshake failed on an incoming connection to the peer port", "remote", remote.String(), "node",
			s.Node, "error", s.Reason)
	}
}

func inboundKey(remote net.Addr, node string) string { return "in " + hostOf(remote) + " " + node }

func hostOf(addr net.Addr) string {
	host, _, err := net.SplitHostPort(addr.String())
	if err != nil {
		return addr.String()
	}
	return host
}
