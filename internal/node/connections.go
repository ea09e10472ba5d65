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
func (w *connections) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	c := &trackedConn{Conn: conn, of: w}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.cut {
		_ = conn.Close()
		return nil, net.ErrClosed
	}
	if w.conns == nil {
		w.conns = map[*trackedConn]struct{}{}
	}
	w.conns[c] = struct{}{}
	return c, nil
}

// addServer tracks the HTTP server.
func (w *connections) addServer(s *http.Server) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.http = s
}

// addReceiver tracks the server of an HTTP receiver.
func (w *connections) addReceiver(s *http.Server) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.receivers = append(w.receivers, s)
}

// addHub tracks the connections between nodes.
func (w *connections) addHub(h *peer.Hub) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hub = h
}

// closeAll closes every connection and listener, for good.
func (w *connections) closeAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cut = true
	for c := range w.conns {
		_ = c.Conn.Close()
	}
	w.conns = nil
	if w.hub != nil { // before HTTP, so that the others elect a leader sooner
		w.hub.Abort()
	}
	for _, s := range w.receivers {
		_ = s.Close()
	}
	if w.http != nil {
		_ = w.http.Close()
	}
}
