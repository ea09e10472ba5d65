package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

var (
	// ErrUnknownKind means that the other node has no handler for the kind of call. It runs an
	// earlier release, or it is still starting.
	ErrUnknownKind = errors.New("the node does not support this kind of call")
	// ErrBusy means that the other node is at its limit of concurrent calls from this node.
	ErrBusy = errors.New("the node is handling too many calls")
	// ErrTooLarge means that a request or an answer exceeds its size limit.
	ErrTooLarge = errors.New("the size limit for a call was exceeded")
)

// RemoteError is the error that a handler on another node returned.
type RemoteError struct {
	Words string
}

// Error implements error.
func (e *RemoteError) Error() string { return e.Words }

// MaxAnswer is the most bytes that Call collects in memory. Use Stream for larger answers.
const MaxAnswer = 4 << 20

// Call asks a node and returns its whole answer, of at most MaxAnswer bytes.
//
// It waits until ctx ends. If ctx has no deadline, it waits FlowTimeout for each part of the
// answer. It gives up on an unreachable node after DialTimeout and HandshakeTimeout. Every error
// is an *Error.
func (h *Hub) Call(ctx context.Context, node, kind string, body []byte) ([]byte, error) {
	answer, err := h.Stream(ctx, node, kind, body)
	if err != nil {
		return nil, err
	}
	defer answer.Close()
	all, err := io.ReadAll(io.LimitReader(answer, MaxAnswer+1))
	if err != nil {
		return nil, err
	}
	if len(all) > MaxAnswer {
		return nil, &Error{
			Node: node, Doing: "calling " + kind,
			Err: fmt.Errorf("the response is larger than %d bytes: %w", MaxAnswer, ErrTooLarge),
		}
	}
	return all, nil
}

// Stream asks a node and returns a reader of its answer. The reader returns io.EOF at the end of a
// complete answer, and an *Error otherwise.
//
// The handler blocks while the caller does not read, and gives up after FlowTimeout. The reader
// ends with ctx and must be closed. It is not safe for concurrent use.
func (h *Hub) Stream(ctx context.Context, node, kind string, body []byte) (io.ReadCloser, error) {
	address, _ := h.addresses.address(node)
	fail := func(err error) error {
		return &Error{Node: node, Address: address, Doing: "calling " + kind, Err: err}
	}
	if len(body) > MaxRequest || len(kind) > MaxKind {
		return nil, fail(fmt.Errorf("the request has %d bytes: %w", len(body), ErrTooLarge))
	}
	st, _, err := h.dial(ctx, node, forControl, 0)
	if err != nil {
		h.metrics.call("out", kind, err)
		return nil, err
	}
	a := &answer{
		ctx: ctx, st: st, timeout: h.cfg.FlowTimeout,
		done: func(err error) { h.metrics.call("out", kind, err) }, fail: fail,
	}
	a.stop = context.AfterFunc(ctx, func() { _ = st.Close() })
	q := request{kind: kind, body: body}
	if deadline, ok := ctx.Deadline(); ok {
		q.timeout = max(time.Until(deadline), time.Millisecond)
	}
	_ = st.SetWriteDeadline(time.Now().Add(h.cfg.FlowTimeout))
	if err := q.write(st); err != nil {
		return nil, a.end(fmt.Errorf("sending the request: %w", err))
	}
	return a, nil
}

// answer reads what a handler writes.
type answer struct {
	ctx     context.Context
	st      *stream
	timeout time.Duration
	stop    func() bool
	done    func(error)
	fail    func(error) error

	part []byte // the unread rest of the latest part
	got  uint64
	err  error // sticky
}

// Read implements io.Reader.
func (a *answer) Read(p []byte) (int, error) {
	for len(a.part) == 0 && a.err == nil {
		a.next()
	}
	if len(a.part) == 0 {
		return 0, a.err
	}
	n := copy(p, a.part)
	a.part = a.part[n:]
	return n, nil
}

// next reads one frame.
func (a *answer) next() {
	deadline := time.Now().Add(a.timeout)
	if theirs, ok := a.ctx.Deadline(); ok {
		deadline = theirs
	}
	_ = a.st.SetReadDeadline(deadline)
	kind, payload, err := readFrame(a.st)
	switch {
	case err != nil:
		_ = a.end(fmt.Errorf("the response was interrupted: %w", err))
	case kind == framePart:
		a.part, a.got = payload, a.got+uint64(len(payload))
	case kind == frameEnd && len(payload) == 8 && binary.LittleEndian.Uint64(payload) == a.got:
		a.finish()
	case kind == frameError && len(payload) > 0:
		_ = a.end(errorOf(payload[0], printable(payload[1:])))
	default:
		_ = a.end(fmt.Errorf("%w: unexpected frame of kind %d with %d bytes, after %d bytes of the response", errMalformed, kind,
			len(payload), a.got))
	}
}

func errorOf(code byte, words string) error {
	switch code {
	case errorUnknown:
		return fmt.Errorf("%w: %s", ErrUnknownKind, words)
	case errorBusy:
		return fmt.Errorf("%w: %s", ErrBusy, words)
	default:
		return &RemoteError{Words: words}
	}
}

// finish ends a call whose answer is complete.
func (a *answer) finish() {
	a.stop()
	_ = a.st.Close()
	a.err = io.EOF
	a.done(nil)
}

// end fails the call with a reason. Only the first reason counts.
func (a *answer) end(reason error) error {
	if a.err != nil {
		return a.err
	}
	a.stop()
	_ = a.st.Close()
	if cause := context.Cause(a.ctx); cause != nil {
		reason = cause
	} else if errors.Is(reason, os.ErrDeadlineExceeded) {
		reason = fmt.Errorf("timed out waiting for a response: %w", reason)
	}
	a.err = a.fail(reason)
	a.done(a.err)
	return a.err
}

// Close implements io.Closer. It abandons an unfinished call.
func (a *answer) Close() error {
	if a.err == nil {
		_ = a.end(errors.New("the caller abandoned the call"))
	}
	return nil
}
