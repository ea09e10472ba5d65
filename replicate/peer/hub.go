package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Config sets a hub's identity and timeouts. Fields without a default are required.
type Config struct {
	// ID is this node and its data directory. Gateway names the whole cluster.
	ID      Identity
	Gateway string
	// Lanes is the number of lanes. 0 accepts the cluster's number (see [Hub.SetLanes]).
	Lanes uint32
	// Release is the program's version. The hub passes it on, and does not act on it.
	Release string
	// Listener accepts the streams of all peers. The hub closes it.
	Listener net.Listener
	// Address is where the others reach this node, or "" if that is unknown. It is only displayed,
	// in the commands that add this node to the cluster.
	Address string
	// Peers maps node ids to host:port. This node's own entry is ignored.
	Peers map[string]string
	// TLS enables mutual TLS. Nil means plain TCP.
	TLS *TLSFiles
	// Describe answers the surveys of other nodes ([Hub.Survey]). It is called concurrently, and
	// must not wait for a disk or a peer.
	Describe func() Description
	// Gone is called when a node's process seems to have exited: its Raft streams are closed, and
	// its address refuses connections. [Hub.ConfirmDown] asks the other nodes. Gone must not
	// block, and may be nil.
	Gone func(node string)
	// Former explains why a data directory is no longer part of the cluster, or returns "". The
	// hub refuses the Raft streams of such a directory. Former must not block, and may be nil.
	Former func(who Identity) string
	// Waits is called whenever [Hub.Formation] has a new reason to wait. It may be nil.
	Waits func(words string)

	// DialTimeout bounds a connection attempt (default 2 s). HandshakeTimeout bounds the time from
	// then until the stream serves (default 5 s).
	DialTimeout, HandshakeTimeout time.Duration
	// QuickTimeout bounds heartbeats, votes and TimeoutNow (default 2 s). BulkTimeout bounds an
	// RPC with entries (default 10 s).
	QuickTimeout, BulkTimeout time.Duration
	// FlowTimeout bounds making and sending one part of a call's answer (default 30 s). The answer
	// to a snapshot may take twice as long.
	FlowTimeout time.Duration
	// IdleTimeout is when the acceptor closes an idle Raft stream (default 2 min).
	IdleTimeout time.Duration
	// MaxGreetings bounds the accepted connections that are still in their handshake (default 64).
	// One more closes the oldest.
	MaxGreetings int
	// PingInterval is how often each peer is checked (default 5 s).
	PingInterval time.Duration

	// Logger gets one line per event that an operator acts on. Nil discards them.
	Logger *slog.Logger
	// Registerer gets the metrics. Nil exports none.
	Registerer prometheus.Registerer
	// Clock is the wall clock. Nil means time.Now.
	Clock func() time.Time
}

func (c Config) withDefaults() (Config, error) {
	var errs []error
	require := func(ok bool, what string) {
		if !ok {
			errs = append(errs, fmt.Errorf("peer hub: %s is missing", what))
		}
	}
	require(c.ID.Node != "", "the node ID")
	require(c.ID.Incarnation != [16]byte{}, "the incarnation of the data directory")
	require(c.Gateway != "", "the gateway name")
	require(c.Listener != nil, "the listener")
	require(c.Describe != nil, "the node description")
	c.DialTimeout = cmp.Or(c.DialTimeout, 2*time.Second)
	c.HandshakeTimeout = cmp.Or(c.HandshakeTimeout, 5*time.Second)
	c.QuickTimeout = cmp.Or(c.QuickTimeout, 2*time.Second)
	c.BulkTimeout = cmp.Or(c.BulkTimeout, 10*time.Second)
	c.FlowTimeout = cmp.Or(c.FlowTimeout, 30*time.Second)
	c.IdleTimeout = cmp.Or(c.IdleTimeout, 2*time.Minute)
	c.PingInterval = cmp.Or(c.PingInterval, 5*time.Second)
	c.MaxGreetings = cmp.Or(max(c.MaxGreetings, 0), defaultMaxHandshakes)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Former == nil {
		c.Former = func(Identity) string { return "" }
	}
	if c.Clock == nil {
		c.Clock = time.Now
	}
	return c, errors.Join(errs...)
}

// Hub is this node's end of all connections between nodes.
type Hub struct {
	tunnels sync.Map // of TunnelHandler, by kind

	cfg       Config
	keys      *keyring // nil without TLS
	lanes     atomic.Uint32
	addresses *addressBook
	logged    *logOnce
	// rejected lists the connections that were turned away. hosts limits the log lines about
	// unknown clients.
	rejected *logOnce
	hosts    *hosts
	streams  *streams
	metrics  *hubMetrics

	ctx    context.Context
	cancel context.CancelFunc
	loops  sync.WaitGroup
	probes chan string // nodes whose last Raft stream has ended

	mu         sync.Mutex
	transports map[uint32]*Transport
	handlers   map[string]Handler
	calls      map[string]int // running handlers, by calling node
	closed     bool
}

// Open starts accepting connections and watching the peers. It fails if the certificates cannot be
// used.
func Open(cfg Config) (*Hub, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	h := &Hub{
		cfg:        cfg,
		streams:    newStreams(),
		logged:     newLogOnce(cfg.Clock),
		rejected:   newLogOnce(cfg.Clock),
		hosts:      newHosts(cfg.Clock),
		transports: map[uint32]*Transport{},
		handlers:   map[string]Handler{},
		calls:      map[string]int{},
		probes:     make(chan string, probeQueue),
	}
	h.streams.maxHandshakes = cfg.MaxGreetings
	h.addresses = newAddressBook(cfg.Clock)
	h.lanes.Store(cfg.Lanes)
	if h.metrics, err = newMetrics(cfg.Registerer, h); err != nil {
		return nil, err
	}
	if cfg.TLS != nil {
		if h.keys, err = openKeyring(cfg, h.metrics.certificate); err != nil {
			h.metrics.unregister()
			return nil, err
		}
	}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	h.Handle(helloKind, h.answerHello)
	h.Handle(downKind, h.answerDown)
	h.SetPeers(cfg.Peers)
	h.loops.Go(h.accept)
	h.loops.Go(h.probeLoop)
	return h, nil
}

// ID returns this node's identity.
func (h *Hub) ID() Identity { return h.cfg.ID }

// Addr returns the listener's address.
func (h *Hub) Addr() net.Addr { return h.cfg.Listener.Addr() }

// SetLanes sets the number of lanes, once the node has learned it from the cluster.
func (h *Hub) SetLanes(lanes uint32) { h.lanes.Store(lanes) }

// Handle registers the handler for a kind of call. A kind is unique, and at most MaxKind bytes
// long. Peers that call earlier get ErrUnknownKind.
func (h *Hub) Handle(kind string, fn Handler) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.handlers[kind] = fn
}

// Abort closes the listener and every socket, for a process that is about to exit. It waits for
// neither peer nor disk. Any goroutine may call it at any time.
func (h *Hub) Abort() {
	h.cancel()
	_ = h.cfg.Listener.Close()
	h.streams.abort()
}

// Close ends all streams, handlers and transports, and waits for them.
func (h *Hub) Close() error {
	h.mu.Lock()
	h.closed = true
	transports := make([]*Transport, 0, len(h.transports))
	for _, t := range h.transports {
		transports = append(transports, t)
	}
	h.mu.Unlock()
	h.Abort()
	for _, t := range transports {
		_ = t.Close()
	}
	h.loops.Wait()
	h.metrics.unregister()
	return nil
}

// newHello returns this node's hello with the current time.
func (h *Hub) newHello() hello {
	return hello{
		oldest: oldestProtocol, newest: newestProtocol, gateway: h.cfg.Gateway, id: h.cfg.ID,
		lanes: h.lanes.Load(), clock: h.cfg.Clock().UnixMilli(), release: h.cfg.Release,
	}
}

// transport returns a lane's transport, or nil if the lane is not open.
func (h *Hub) transport(lane uint32) *Transport {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.transports[lane]
}

// handler returns a kind's handler, or nil if there is none.
func (h *Hub) handler(kind string) Handler {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.handlers[kind]
}
