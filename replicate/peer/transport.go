package peer

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// RPC is a kind of Raft request that is checked against the data directories at both ends.
type RPC string

// The kinds of request.
const (
	RequestVote     RPC = "request_vote"
	RequestPreVote  RPC = "request_pre_vote"
	TimeoutNow      RPC = "timeout_now"
	AppendEntries   RPC = "append_entries"
	InstallSnapshot RPC = "install_snapshot"
)

// Elects reports whether this node takes part in a lane's elections. It goes by the newest
// configuration in the node's own log. To campaign, the node must be a voter ([IsVoter]). To
// answer another node (asked is true), it must be a member ([IsMember]).
//
// It is called for every vote, pre-vote and TimeoutNow, in both directions. It is called
// concurrently and must not block.
type Elects func(asked bool) bool

// IsVoter reports whether a configuration names this data directory as a voter. An address without
// an incarnation, as a single node may have written it, matches any directory of the node. An
// emptied node is a voter only once its promotion is in its log. By then it has every earlier
// committed entry.
func IsVoter(conf raft.Configuration, self Identity) bool {
	s, ok := listing(conf, self)
	return ok && s.Suffrage == raft.Voter
}

// IsMember reports whether a configuration names this data directory, as a voter or not. A member
// has forgotten nothing since it was added, so it may grant votes. The candidate decides whether
// the vote counts: it may know of a promotion that the member has not received.
func IsMember(conf raft.Configuration, self Identity) bool {
	_, ok := listing(conf, self)
	return ok
}

func listing(conf raft.Configuration, self Identity) (raft.Server, bool) {
	for _, s := range conf.Servers {
		if string(s.ID) == self.Node {
			who, err := IdentityOf(s.Address)
			return s, err != nil || who == self
		}
	}
	return raft.Server{}, false
}

// Transport is the raft.Transport of one lane, over a hub's streams. A Raft address names a node
// and its data directory ([AddressOf]). The hub knows host and port. Raft's Shutdown closes the
// transport. Closing it earlier ends the requests that Shutdown would wait for.
type Transport struct {
	hub    *Hub
	lane   uint32
	elects Elects

	quick, bulk, snapshots *raft.NetworkTransport

	consumer  chan raft.RPC
	heartbeat atomic.Pointer[func(raft.RPC)]
	keptOut   atomic.Bool // a request has been refused with ErrKeptOut
	consumed  atomic.Bool // Raft has started, and so knows its configuration

	ctx    context.Context
	cancel context.CancelFunc
	loops  sync.WaitGroup
	conns  sync.WaitGroup // streams that Raft holds

	mu       sync.Mutex
	closed   bool
	inbounds map[Identity]*inbound
	closing  sync.Once
}

var (
	_ raft.Transport   = (*Transport)(nil)
	_ raft.WithPreVote = (*Transport)(nil)
	_ raft.WithClose   = (*Transport)(nil)
)

const (
	// pooledStreams bounds the idle streams per client and node. A heartbeat, a vote and a
	// pre-vote may run at once.
	pooledStreams = 3
	// resends bounds the repeats of one request. Every pooled stream may be stale, and the node
	// may also have a new incarnation.
	resends = pooledStreams + 1
)

// Transport opens a lane for the streams of peers. Until then they are refused with CodeLane. A
// lane has at most one open transport.
func (h *Hub) Transport(lane uint32, elects Elects) (*Transport, error) {
	t := &Transport{
		hub: h, lane: lane, elects: elects, consumer: make(chan raft.RPC), inbounds: map[Identity]*inbound{},
	}
	t.ctx, t.cancel = context.WithCancel(h.ctx)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		t.cancel()
		return nil, ErrClosed
	}
	if h.transports[lane] != nil {
		t.cancel()
		return nil, fmt.Errorf("lane %d is already open", lane)
	}
	plain := func(s *stream) net.Conn { return s }
	flowing := func(s *stream) net.Conn { return &snapshotConn{stream: s, timeout: h.cfg.FlowTimeout} }
	t.quick = t.client(h.cfg.QuickTimeout, pooledStreams, plain)
	t.bulk = t.client(h.cfg.BulkTimeout, pooledStreams, plain)
	t.snapshots = t.client(h.cfg.BulkTimeout, 0, flowing)
	h.transports[lane] = t
	return t, nil
}

func (t *Transport) client(timeout time.Duration, pool int, wrap func(*stream) net.Conn) *raft.NetworkTransport {
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:  &dialLayer{of: t, wrap: wrap, closed: make(chan struct{})},
		MaxPool: pool, MaxRPCsInFlight: 1, Timeout: timeout, Logger: hclog.NewNullLogger(),
	})
}

// Consumer implements raft.Transport.
func (t *Transport) Consumer() <-chan raft.RPC {
	t.consumed.Store(true)
	return t.consumer
}

// LocalAddr implements raft.Transport. It returns the node's id.
func (t *Transport) LocalAddr() raft.ServerAddress { return raft.ServerAddress(t.hub.cfg.ID.Node) }

// EncodePeer implements raft.Transport.
func (t *Transport) EncodePeer(id raft.ServerID, _ raft.ServerAddress) []byte { return []byte(id) }

// DecodePeer implements raft.Transport.
func (t *Transport) DecodePeer(id []byte) raft.ServerAddress { return raft.ServerAddress(id) }

// SetHeartbeatHandler implements raft.Transport.
func (t *Transport) SetHeartbeatHandler(fn func(raft.RPC)) { t.heartbeat.Store(&fn) }

// Close ends all streams of the lane and waits until Raft has released them. Running requests
// fail.
func (t *Transport) Close() error {
	t.closing.Do(func() {
		t.mu.Lock()
		t.closed = true
		inbounds := t.inbounds
		t.inbounds = nil
		t.mu.Unlock()
		t.cancel()
		for _, in := range inbounds {
			in.close()
		}
		for _, client := range []*raft.NetworkTransport{t.quick, t.bulk, t.snapshots} {
			_ = client.Close()
			client.CloseStreams() // Close leaves the pooled streams open
		}
		t.hub.streams.closeAll(func(s *stream) bool { return s.purpose == forRaft && s.lane == t.lane })
		t.conns.Wait()
		t.loops.Wait()
		t.hub.mu.Lock()
		defer t.hub.mu.Unlock()
		delete(t.hub.transports, t.lane)
	})
	return nil
}

// forget closes the servers of a node that is no longer a peer.
func (t *Transport) forget(node string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for who, in := range t.inbounds {
		if who.Node == node {
			delete(t.inbounds, who)
			in.close()
		}
	}
}

// trackConn counts a stream that is given to Raft. It returns false after Close.
func (t *Transport) trackConn() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return false
	}
	t.conns.Add(1)
	return true
}

// keptOutQuiet is how long a node must pass the check before that is logged. During a change of
// configuration, Raft alternates between the old and the new address.
const keptOutQuiet = time.Second

// permits checks a request to or from a data directory:
//
//   - An election request needs this node to take part in elections, by its own log.
//   - An outgoing request goes only to the directory that this node's configuration names.
//   - Incoming entries and snapshots always pass, because their sender was elected.
//
// It logs once when a directory is kept out, and once when that ends. A lane that still reads its
// log refuses in silence, because nothing is known against its directory.
func (t *Transport) permits(who Identity, named raft.ServerAddress, rpc RPC, direction string) error {
	key := func() string { return fmt.Sprintf("lane %d %s %s", t.lane, direction, who) }
	var reason error
	election := rpc == RequestVote || rpc == RequestPreVote || rpc == TimeoutNow
	starting := direction == "in" && !t.consumed.Load() // read first: Raft may start during elects
	if election && !t.elects(direction == "in") {
		if starting {
			return fmt.Errorf("lane %d: %w", t.lane, errStarting)
		}
		reason = fmt.Errorf("%w: according to its own log, %s does not participate in elections (%s)", ErrKeptOut, t.hub.cfg.ID, rpc)
	} else if wanted, err := IdentityOf(named); err == nil && wanted != who {
		reason = fmt.Errorf("%w: %s must catch up before it can participate (%s)", ErrKeptOut, who, rpc)
	}
	if reason == nil {
		if t.keptOut.Load() && t.hub.logged.resetAfter(key(), keptOutQuiet) {
			t.hub.cfg.Logger.Info("node now participates in the lane", "lane", t.lane, "peer", who.String(),
				"direction", direction)
		}
		return nil
	}
	t.keptOut.Store(true)
	t.hub.metrics.rpcs.WithLabelValues(strconv.FormatUint(uint64(t.lane), 10), direction, string(rpc)).Inc()
	if t.hub.logged.first(key(), "kept out", Rejection{Node: who.Node}) {
		t.hub.cfg.Logger.Warn("node is excluded from the lane until the lane's leader has brought it up to date", "lane", t.lane,
			"peer", who.String(), "direction", direction, "reason", reason)
	}
	return fmt.Errorf("lane %d: %w", t.lane, reason)
}
