package admin

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"forebay/internal/base/system"
)

const (
	// silentGrace is how long a new connection may stay silent before it can be evicted.
	silentGrace = 100 * time.Millisecond
	// idleGrace is the same for a connection that has sent something. It applies between two
	// requests, and while a request's header arrives.
	idleGrace = time.Second
	// slotPoll is how often a waiting connection looks for a free slot.
	slotPoll = 10 * time.Millisecond
	// writeChunk is how many bytes of an answer a client must read within the WriteTimeout.
	writeChunk = 64 << 10
)

// Gate is a listener that limits its open connections. So clients that connect and send nothing
// cannot use up the file descriptors of the process.
//
// At the limit, a new connection evicts the one that has been idle longest. A connection is never
// evicted while it is being answered. If all are being answered, new ones wait.
type Gate struct {
	net.Listener
	limit int
	// onEvict is called after each eviction.
	onEvict func()

	mu     sync.Mutex
	conns  map[*gatedConn]struct{}
	closed bool

	evicted atomic.Uint64
}

// NewGate limits l to that many connections. Pass its server to [Gate.Guard] before serving.
// onEvict must not block.
func NewGate(l net.Listener, limit int, onEvict func()) *Gate {
	return &Gate{Listener: l, limit: limit, onEvict: onEvict, conns: map[*gatedConn]struct{}{}}
}

// Open returns the number of open connections.
func (g *Gate) Open() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.conns)
}

// TurnedOut returns the number of evicted connections.
func (g *Gate) TurnedOut() uint64 { return g.evicted.Load() }

// connKey finds a request's connection in its context.
type connKey struct{}

// Guard makes a server tell the gate which connections are being answered.
func (g *Gate) Guard(s *http.Server) {
	next := s.Handler
	s.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		if secure, ok := c.(*tls.Conn); ok {
			c = secure.NetConn()
		}
		return context.WithValue(ctx, connKey{}, c)
	}
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if conn, ok := r.Context().Value(connKey{}).(*gatedConn); ok {
			if !conn.answering(1) {
				// The connection is being closed. A handler would act, and its answer would be
				// lost.
				http.Error(w, "too many connections; try again", http.StatusServiceUnavailable)
				return
			}
			defer conn.answering(-1)
		}
		next.ServeHTTP(w, r)
	})
}

// Accept implements net.Listener.
func (g *Gate) Accept() (net.Conn, error) {
	c, err := g.Listener.Accept()
	if err != nil {
		return nil, err
	}
	conn := &gatedConn{Conn: c, gate: g, since: time.Now()}
	for {
		in, out := g.admit(conn)
		if out != nil {
			g.evicted.Add(1)
			_ = out.Close()
			g.onEvict()
		}
		switch {
		case in:
			return conn, nil
		case g.isClosed():
			_ = c.Close()
			return nil, net.ErrClosed
		case out == nil:
			time.Sleep(slotPoll)
		}
	}
}

// Close implements net.Listener.
func (g *Gate) Close() error {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	return g.Listener.Close()
}

func (g *Gate) isClosed() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.closed
}

// admit takes a connection in if there is a free slot. Otherwise it marks and returns the
// connection to evict, or nil if none is idle.
func (g *Gate) admit(conn *gatedConn) (in bool, out *gatedConn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.conns) < g.limit && !g.closed {
		g.conns[conn] = struct{}{}
		return true, nil
	}
	for other := range g.conns {
		if (out == nil || other.since.Before(out.since)) && other.idle() {
			out = other
		}
	}
	if out != nil {
		out.evicted = true
	}
	return false, out
}

// gatedConn is a connection that the gate let in.
type gatedConn struct {
	net.Conn
	gate *Gate
	// since is when it connected, or when its last answer began or ended. requests counts those
	// being answered. No request begins once evicted is set. The gate's lock protects all three.
	since    time.Time
	requests int
	evicted  bool
	spoke    atomic.Bool
	// writeTimeout is the time that the server last allowed for writing. Zero means no limit.
	writeTimeout atomic.Int64
}

// answering counts a request that begins or ends. It returns false for an evicted connection.
func (conn *gatedConn) answering(n int) bool {
	conn.gate.mu.Lock()
	defer conn.gate.mu.Unlock()
	if conn.evicted {
		return false
	}
	conn.requests += n
	conn.since = time.Now()
	return true
}

// idle tells whether the connection may be evicted.
func (conn *gatedConn) idle() bool {
	if conn.requests > 0 {
		return false
	}
	if conn.spoke.Load() {
		return time.Since(conn.since) >= idleGrace
	}
	return time.Since(conn.since) >= silentGrace && !conn.unread()
}

// unread tells whether bytes have arrived that the server has not read yet.
func (conn *gatedConn) unread() bool {
	c, ok := conn.Conn.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return false
	}
	n, err := system.Unread(raw)
	return err == nil && n > 0
}

// Read implements net.Conn.
func (conn *gatedConn) Read(p []byte) (int, error) {
	n, err := conn.Conn.Read(p)
	if n > 0 {
		conn.spoke.Store(true)
	}
	return n, err
}

// Write implements net.Conn. The server's write timeout restarts for each chunk. So a long answer
// goes on for as long as the client reads it.
func (conn *gatedConn) Write(p []byte) (written int, err error) {
	for {
		if timeout := time.Duration(conn.writeTimeout.Load()); timeout != 0 {
			if err := conn.Conn.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
				return written, err
			}
		}
		n, err := conn.Conn.Write(p[:min(len(p), writeChunk)])
		written, p = written+n, p[n:]
		if err != nil || len(p) == 0 {
			return written, err
		}
	}
}

// SetWriteDeadline implements net.Conn.
func (conn *gatedConn) SetWriteDeadline(t time.Time) error {
	conn.writeTimeout.Store(timeoutUntil(t))
	return conn.Conn.SetWriteDeadline(t)
}

// SetDeadline implements net.Conn.
func (conn *gatedConn) SetDeadline(t time.Time) error {
	conn.writeTimeout.Store(timeoutUntil(t))
	return conn.Conn.SetDeadline(t)
}

func timeoutUntil(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return int64(time.Until(t))
}

// Close implements net.Conn.
func (conn *gatedConn) Close() error {
	conn.gate.mu.Lock()
	delete(conn.gate.conns, conn)
	conn.gate.mu.Unlock()
	return conn.Conn.Close()
}
