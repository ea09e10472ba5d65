package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"
)

// Call is the request that a handler gets.
type Call struct {
	// From is the caller, as the handshake showed it.
	From Identity
	// Kind is the kind that the handler was registered for.
	Kind string
	// Request is the body. The handler may keep it.
	Request []byte
}

// Handler answers one kind of call. It is called concurrently.
//
// Everything written to answer is sent at once. Write blocks while the caller does not read, and
// fails when the caller is gone. Returning nil completes the answer. An error is sent as text
// after the bytes already written, and makes the call fail.
//
// ctx ends at the caller's deadline, when the caller is gone, or when the hub closes. [Hub.Close]
// waits for the handler.
type Handler func(ctx context.Context, call Call, answer io.Writer) error

// serve answers the single call of a control stream.
func (h *Hub) serve(st *stream) {
	defer func() { _ = st.Close() }()
	_ = st.SetReadDeadline(time.Now().Add(h.cfg.HandshakeTimeout))
	kind, payload, err := readFrame(st)
	if err != nil {
		return // the caller is gone or silent
	}
	q, err := parseRequest(kind, payload)
	if err != nil {
		return
	}
	_ = st.SetReadDeadline(time.Time{})
	if handle, ok := h.tunnels.Load(q.kind); ok {
		h.serveTunnel(st, q.kind, handle.(TunnelHandler))
		return
	}
	ctx, cancel := context.WithCancelCause(h.ctx)
	defer cancel(nil)
	if q.timeout > 0 {
		var end context.CancelFunc
		ctx, end = context.WithTimeout(ctx, q.timeout)
		defer end()
	}
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		// The caller sends nothing more, so this read returns when the stream ends.
		_, _ = st.Read(make([]byte, 1))
		cancel(errors.New("the caller disconnected"))
	}()
	defer func() {
		_ = st.Close()
		<-gone
	}()
	out := &parts{st: st, timeout: h.cfg.FlowTimeout}
	code, err := h.answer(ctx, st.who, q, out)
	if err == nil {
		err = out.write(frameEnd, binary.LittleEndian.AppendUint64(nil, out.sent))
	} else {
		// The write fails if the caller is gone, which does not matter.
		_ = out.write(frameError, []byte{code}, []byte(shorten(err.Error())))
	}
	if code != errorUnknown {
		h.metrics.call("in", q.kind, err)
	}
	// Let the caller close first. Closing with unread input could discard the last frame.
	select {
	case <-gone:
	case <-time.After(lingerTime):
	}
}

// answer runs the handler. With an error it returns the code for the error frame.
func (h *Hub) answer(ctx context.Context, from Identity, q request, out io.Writer) (code byte, err error) {
	handle := h.handler(q.kind)
	if handle == nil {
		return errorUnknown, fmt.Errorf("call %q is not supported by node %s (release %s)", q.kind, h.cfg.ID.Node, h.cfg.Release)
	}
	// Hello is exempt from the limit: it is short, and a busy node must not look unreachable.
	if q.kind != helloKind {
		if !h.acquireCall(from.Node) {
			return errorBusy, fmt.Errorf("%s already has %d calls in progress on %s", from.Node, maxCalls, h.cfg.ID.Node)
		}
		defer h.releaseCall(from.Node)
	}
	if err := handle(ctx, Call{From: from, Kind: q.kind, Request: q.body}, out); err != nil {
		return errorFailed, err
	}
	return 0, nil
}

// acquireCall counts a call from a node. It returns false if the node is at its limit.
func (h *Hub) acquireCall(node string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.calls[node] >= maxCalls {
		return false
	}
	h.calls[node]++
	return true
}

func (h *Hub) releaseCall(node string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.calls[node]--
	if h.calls[node] == 0 {
		delete(h.calls, node)
	}
}

// parts sends an answer in parts.
type parts struct {
	st      *stream
	timeout time.Duration
	sent    uint64
}

// Write implements io.Writer.
func (p *parts) Write(data []byte) (int, error) {
	n := 0
	for n < len(data) {
		part := data[n:min(n+maxPart, len(data))]
		if err := p.write(framePart, part); err != nil {
			return n, fmt.Errorf("sending the response to %s: %w", p.st.who.Node, err)
		}
		n += len(part)
		p.sent += uint64(len(part))
	}
	return n, nil
}

func (p *parts) write(kind byte, payload ...[]byte) error {
	_ = p.st.SetWriteDeadline(time.Now().Add(p.timeout))
	return writeFrame(p.st, kind, payload...)
}
