package peer

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"forebay/internal/base/system"
)

// Limits on the connections that peers hold open.
const (
	// defaultMaxHandshakes is the default of Config.MaxGreetings.
	defaultMaxHandshakes = 64
	// maxRaftStreams bounds the accepted streams per node and lane. One more closes the longest
	// idle. A node has 3 clients with up to 3 pooled streams each. The limit allows twice that,
	// for a node that restarted unnoticed, plus some slack.
	maxRaftStreams = 24
	// maxCalls bounds the concurrent calls from one node.
	maxCalls = 32

	keepAliveIdle  = 5 * time.Second
	keepAliveCount = 2
	// deadAfter is how long sent bytes may stay unacknowledged.
	deadAfter = 15 * time.Second
)

// setUserTimeout detects a dead peer while data is being sent. Keep-alive detects it while the
// connection is idle.
func setUserTimeout(_, _ string, c syscall.RawConn) error { return system.DropAfter(c, deadAfter) }

var keepAlive = net.KeepAliveConfig{Enable: true, Idle: keepAliveIdle, Interval: keepAliveIdle, Count: keepAliveCount}

// stream is one connection after its handshake. Its Close never blocks.
type stream struct {
	net.Conn          // the TLS connection, or the socket itself
	socket   net.Conn // the TCP connection
	of       *streams
	who      Identity
	purpose  purpose
	lane     uint32
	inbound  bool

	used   atomic.Int64 // the latest read or write, in ns since of.began
	bytes  *flow
	closed sync.Once
	after  func(last bool) // called after Close; may be nil
}

// Read implements net.Conn.
func (s *stream) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if n > 0 {
		s.used.Store(s.of.now())
		s.bytes.received.Add(float64(n))
	}
	return n, err
}

// Write implements net.Conn.
func (s *stream) Write(p []byte) (int, error) {
	n, err := s.Conn.Write(p)
	if n > 0 {
		s.used.Store(s.of.now())
		s.bytes.sent.Add(float64(n))
	}
	return n, err
}

// Close closes the socket directly. Closing the TLS connection could block on its last alert.
func (s *stream) Close() error {
	var err error
	s.closed.Do(func() {
		last := s.of.remove(s)
		err = s.socket.Close()
		if s.after != nil {
			s.after(last)
		}
	})
	return err
}

// group is a set of streams that share a limit.
type group struct {
	node    string
	purpose purpose
	lane    uint32
	inbound bool
}

func (s *stream) group() group { return group{s.who.Node, s.purpose, s.lane, s.inbound} }

// streams tracks all sockets of a hub, so that any goroutine can close them.
type streams struct {
	began         time.Time
	maxHandshakes int // bounds handshaking
	mu            sync.Mutex
	aborted       bool
	handshaking   []net.Conn // accepted and in their handshake, oldest first
	dialled       map[net.Conn]struct{}
	open          map[group]map[*stream]struct{}
}

func newStreams() *streams {
	return &streams{
		began: time.Now(), maxHandshakes: defaultMaxHandshakes,
		open: map[group]map[*stream]struct{}{}, dialled: map[net.Conn]struct{}{},
	}
}

// now reads the monotonic clock. A wall clock that is set back would make the busiest stream look
// idle.
func (s *streams) now() int64 { return int64(time.Since(s.began)) }

// trackAccepted tracks an accepted socket during its handshake. At the limit it closes the oldest.
// It returns false after abort.
func (s *streams) trackAccepted(c net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.aborted {
		return false
	}
	if len(s.handshaking) >= s.maxHandshakes {
		_ = s.handshaking[0].Close()
		s.handshaking = s.handshaking[1:]
	}
	s.handshaking = append(s.handshaking, c)
	return true
}

// untrack forgets a socket whose handshake has succeeded or failed.
func (s *streams) untrack(c net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.dialled, c)
	if i := slices.Index(s.handshaking, c); i >= 0 {
		s.handshaking = slices.Delete(s.handshaking, i, i+1)
	}
}

// trackDialled tracks a dialled socket during its handshake. It returns false after abort.
func (s *streams) trackDialled(c net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.aborted {
		return false
	}
	s.dialled[c] = struct{}{}
	return true
}

// add registers a stream. If its group is at the limit, add closes the longest idle stream. After
// abort it registers nothing and returns false.
func (s *streams) add(st *stream) bool {
	st.of = s
	st.used.Store(s.now())
	s.mu.Lock()
	if s.aborted {
		s.mu.Unlock()
		return false
	}
	g := st.group()
	var excess *stream
	if g.inbound && g.purpose == forRaft && len(s.open[g]) >= maxRaftStreams {
		for other := range s.open[g] {
			if excess == nil || other.used.Load() < excess.used.Load() {
				excess = other
			}
		}
		delete(s.open[g], excess) // under the lock, or a concurrent add would pick the same one
	}
	if s.open[g] == nil {
		s.open[g] = map[*stream]struct{}{}
	}
	s.open[g][st] = struct{}{}
	s.mu.Unlock()
	if excess != nil {
		_ = excess.Close()
	}
	return true
}

// remove deregisters a stream. It reports whether that was the node's last stream of this purpose
// and direction, in any lane.
func (s *streams) remove(st *stream) (last bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	g := st.group()
	delete(s.open[g], st)
	if len(s.open[g]) == 0 {
		delete(s.open, g)
	}
	for other := range s.open {
		other.lane = g.lane
		if other == g {
			return false
		}
	}
	return true
}

// total counts the open streams of one purpose and direction.
func (s *streams) total(p purpose, inbound bool) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := 0
	for g, set := range s.open {
		if g.purpose == p && g.inbound == inbound {
			n += len(set)
		}
	}
	return n
}

// matching returns the open streams that match.
func (s *streams) matching(match func(*stream) bool) []*stream {
	s.mu.Lock()
	defer s.mu.Unlock()
	var found []*stream
	for _, set := range s.open {
		for st := range set {
			if match(st) {
				found = append(found, st)
			}
		}
	}
	return found
}

// closeAll closes the open streams that match.
func (s *streams) closeAll(match func(*stream) bool) {
	for _, st := range s.matching(match) {
		_ = st.Close()
	}
}

// abort closes all sockets and refuses new ones.
func (s *streams) abort() {
	s.mu.Lock()
	s.aborted = true
	sockets := s.handshaking
	for c := range s.dialled {
		sockets = append(sockets, c)
	}
	s.handshaking = nil
	s.mu.Unlock()
	for _, c := range sockets {
		_ = c.Close()
	}
	s.closeAll(func(*stream) bool { return true })
}
