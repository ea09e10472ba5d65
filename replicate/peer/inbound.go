package peer

import (
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// maxIncarnations bounds the data directories of one node that a lane serves at a time. Normally
// there is one.
const maxIncarnations = 2

// inbound serves the streams of one incarnation of one node in one lane. The sender of each
// request is therefore certain. It is a raft.StreamLayer that only accepts.
type inbound struct {
	of       *Transport
	who      Identity
	inner    *raft.NetworkTransport
	conns    chan net.Conn
	closed   chan struct{}
	once     sync.Once
	lastUsed uint64 // orders the servers by their latest stream, for eviction
}

// serveStream passes an accepted stream to Raft.
func (t *Transport) serveStream(st *stream) {
	in := t.inboundOf(st.who)
	if in == nil || !t.trackConn() {
		_ = st.Close()
		return
	}
	conn := &trackedConn{Conn: &pacedConn{stream: st, hub: t.hub}, release: t.conns.Done}
	select {
	case in.conns <- conn:
	case <-in.closed:
		_ = conn.Close()
	}
}

// inboundOf finds or creates the server for an identity. It returns nil after Close.
func (t *Transport) inboundOf(who Identity) *inbound {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil
	}
	in := t.inbounds[who]
	if in == nil {
		t.evictOldest(who.Node)
		in = &inbound{of: t, who: who, conns: make(chan net.Conn), closed: make(chan struct{})}
		in.inner = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream: in, MaxRPCsInFlight: 1, Logger: hclog.NewNullLogger(),
		})
		in.inner.SetHeartbeatHandler(in.heartbeat)
		t.inbounds[who] = in
		t.loops.Go(in.forward)
	}
	for _, other := range t.inbounds {
		in.lastUsed = max(in.lastUsed, other.lastUsed+1)
	}
	return in
}

// evictOldest closes a node's least recently used server if the node is at its limit. The caller
// holds mu.
func (t *Transport) evictOldest(node string) {
	var oldest *inbound
	n := 0
	for who, in := range t.inbounds {
		if who.Node != node {
			continue
		}
		n++
		if oldest == nil || in.lastUsed < oldest.lastUsed {
			oldest = in
		}
	}
	if n >= maxIncarnations {
		delete(t.inbounds, oldest.who)
		oldest.close()
	}
}

// forward passes requests to Raft, one at a time.
func (in *inbound) forward() {
	for {
		select {
		case rpc := <-in.inner.Consumer():
			in.deliver(rpc)
		case <-in.closed:
			return
		}
	}
}

func (in *inbound) deliver(rpc raft.RPC) {
	if !in.permitted(rpc) {
		return
	}
	select {
	case in.of.consumer <- rpc:
	case <-in.closed:
	}
}

// heartbeat bypasses Raft's main loop. It runs on the stream's goroutine.
func (in *inbound) heartbeat(rpc raft.RPC) {
	fn := in.of.heartbeat.Load()
	if fn == nil {
		in.deliver(rpc)
		return
	}
	if in.permitted(rpc) {
		(*fn)(rpc)
	}
}

// permitted reports whether a request may reach Raft. If not, it answers with an error.
func (in *inbound) permitted(rpc raft.RPC) bool {
	if from, ok := rpc.Command.(raft.WithRPCHeader); ok {
		if id := string(from.GetRPCHeader().ID); id != in.who.Node {
			rpc.Respond(nil, fmt.Errorf("%s sent a request on behalf of a different node, %q", in.who, printable([]byte(id))))
			return false
		}
	}
	kind, asked := kindOf(rpc.Command)
	if !asked {
		return true
	}
	if err := in.of.permits(in.who, "", kind, "in"); err != nil {
		rpc.Respond(nil, err)
		return false
	}
	return true
}

// kindOf returns the kind of a request, and whether it must be checked. Snapshots are not.
func kindOf(command any) (RPC, bool) {
	switch command.(type) {
	case *raft.RequestVoteRequest:
		return RequestVote, true
	case *raft.RequestPreVoteRequest:
		return RequestPreVote, true
	case *raft.TimeoutNowRequest:
		return TimeoutNow, true
	case *raft.InstallSnapshotRequest:
		return "", false
	default:
		return AppendEntries, true
	}
}

// close ends the server and its streams without waiting.
func (in *inbound) close() {
	in.once.Do(func() {
		close(in.closed)
		_ = in.inner.Close()
		in.of.hub.streams.closeAll(func(s *stream) bool {
			return s.inbound && s.purpose == forRaft && s.lane == in.of.lane && s.who == in.who
		})
	})
}

// Accept implements net.Listener.
func (in *inbound) Accept() (net.Conn, error) {
	select {
	case conn := <-in.conns:
		return conn, nil
	case <-in.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. It does nothing: see close.
func (in *inbound) Close() error { return nil }

// Addr implements net.Listener.
func (in *inbound) Addr() net.Addr { return in.of.hub.Addr() }

// Dial implements raft.StreamLayer. It always fails.
func (in *inbound) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	return nil, net.ErrClosed
}
