package node

import (
	"context"
	"net"
	"net/http"
	"sync"

	"forebay/replicate/peer"
)

// connections tracks the node's sockets, so that they can be closed when the disk hangs. A thread
// that waits for the disk keeps even a killed process and its sockets alive. The consumer group,
// the peers and a successor would then take the node for running. The methods are safe for
// concurrent use, and only dial blocks.
type connections struct {
	mu    sync.Mutex
	cut   bool
	conns map[*trackedConn]struct{}
	http  *http.Server
	hub   *peer.Hub
	// receivers are the servers of the HTTP receivers.
	receivers []*http.Server
}

// trackedConn is one outgoing connection.
type trackedConn struct {
	net.Conn
	of *connections
}

// Close closes the connection and forgets it.
func (c *trackedConn) Close() error {
	c.of.mu.Lock()
	delete(c.of.conns, c)
	c.of.mu.Unlock()
	return c.Conn.Close()
}

// dial opens a tracked connection. After closeAll it returns net.ErrClosed.
func (cs *connections) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	c := &trackedConn{Conn: conn, of: cs}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.cut {
		_ = conn.Close()
		return nil, net.ErrClosed
	}
	if cs.conns == nil {
		cs.conns = map[*trackedConn]struct{}{}
	}
	cs.conns[c] = struct{}{}
	return c, nil
}

// addServer tracks the HTTP server.
func (cs *connections) addServer(s *http.Server) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.http = s
}

// addReceiver tracks the server of an HTTP receiver.
func (cs *connections) addReceiver(s *http.Server) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.receivers = append(cs.receivers, s)
}

// addHub tracks the connections between nodes.
func (cs *connections) addHub(h *peer.Hub) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.hub = h
}

// closeAll closes every connection and listener, for good.
func (cs *connections) closeAll() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.cut = true
	for c := range cs.conns {
		_ = c.Conn.Close()
	}
	cs.conns = nil
	if cs.hub != nil { // before HTTP, so that the others elect a leader sooner
		cs.hub.Abort()
	}
	for _, s := range cs.receivers {
		_ = s.Close()
	}
	if cs.http != nil {
		_ = cs.http.Close()
	}
}
