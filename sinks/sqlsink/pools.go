package sqlsink

import (
	"cmp"
	"context"
	"math"
	"sync"
	"time"

	"forebay/sinks/internal/connpool"
)

// idleTimeout is how long an unused connection or mapper is kept. It exceeds the interval between
// two calls of Watch, so that an idle node keeps one connection instead of reconnecting each time.
const idleTimeout = 30 * time.Second

// connectionLifetime bounds whatever a server accumulates for a session, such as cached definitions.
const connectionLifetime = 30 * time.Minute

// newPool returns a pool for a dialect with a [Pooler].
func newPool(limit int) *pool {
	return &pool{Pool: connpool.New[*session](limit, connpool.Timeouts{Idle: idleTimeout, Lifetime: connectionLifetime})}
}

// Pools holds the connection pools of one node. The zero value is ready for use, and it is safe
// for concurrent use.
type Pools struct {
	mu     sync.Mutex
	pools  map[PoolKey]*pool
	limits map[PoolKey]int
	closed bool
}

// pool is a set of connections, together with what its sinks have learned about the server.
type pool struct {
	*connpool.Pool[*session]
	inspection serverInspection
	watches    watchGroups
	chunks     chunkSupply
}

// SetLimits replaces the limits of all pools. A pool that is not in the map gets the limit
// [DefaultMaxConnections].
func (p *Pools) SetLimits(limits map[PoolKey]int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.limits = limits
	for key, pool := range p.pools {
		pool.SetLimit(p.limitOf(key))
	}
}

func (p *Pools) limitOf(key PoolKey) int { return cmp.Or(p.limits[key], DefaultMaxConnections) }

// Close closes the idle connections. The others are closed when their sinks release them.
func (p *Pools) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for _, pool := range p.pools {
		pool.Close()
	}
}

// PoolUsage reports a pool's limit, its busy and idle connections, and the waits for a connection.
type PoolUsage = connpool.Usage

// Usage describes the pools that sinks have used. It omits an empty pool that [Pools.SetLimits] no longer lists.
func (p *Pools) Usage() map[PoolKey]PoolUsage {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := map[PoolKey]PoolUsage{}
	for key, pool := range p.pools {
		usage := pool.Usage()
		if _, isListed := p.limits[key]; isListed || usage.Busy+usage.Idle > 0 {
			all[key] = usage
		}
	}
	return all
}

func (p *Pools) get(key PoolKey) *pool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if found := p.pools[key]; found != nil {
		return found
	}
	created := newPool(p.limitOf(key))
	if p.closed {
		created.Close()
	}
	if p.pools == nil {
		p.pools = map[PoolKey]*pool{}
	}
	p.pools[key] = created
	return created
}

// UsePools makes the sink take its connections from one of a node's pools. Call it before the sink
// first connects. Without this call, or without a [Pooler], the sink has a pool to itself.
func (s ServerSink) UsePools(pools *Pools) {
	if s.conns.member.pooler != nil {
		s.conns.member.shared = pools
	}
}

// poolMember links a sink to its pool.
type poolMember struct {
	// pooler is nil if the dialect's connections cannot be shared. The sink's pool then has no
	// limit, and keeps its connections until the sink is closed.
	pooler   Pooler
	settings PoolSettings
	// shared is nil if the sink has a pool to itself.
	shared *Pools

	mu sync.Mutex
	// pool is nil until the sink first connects, because finding the pool reads files.
	pool *pool
	// variant is refreshed only when the sink dials, so a rotated secret applies to new connections
	// while the existing ones continue to work.
	variant string
}

// find returns the sink's pool, and the variant of the connections that the sink may use.
func (m *poolMember) find() (*pool, string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pool != nil {
		return m.pool, m.variant, nil
	}
	switch {
	case m.pooler == nil:
		m.pool = &pool{Pool: connpool.New[*session](math.MaxInt, connpool.Timeouts{})}
	case m.shared == nil:
		m.pool = newPool(m.settings.limit())
		m.variant = m.pooler.Variant()
	default:
		key, err := m.pooler.PoolKey()
		if err != nil {
			return nil, "", err
		}
		m.pool = m.shared.get(key)
		m.variant = m.pooler.Variant()
	}
	return m.pool, m.variant, nil
}

// dial opens a connection for the pool, and returns its variant.
func (m *poolMember) dial(ctx context.Context, dialect Dialect, mark Mark) (*session, string, error) {
	if m.pooler == nil {
		conn, err := dialect.Dial(ctx, mark)
		return &session{conn: conn, mark: mark.Session}, "", err
	}
	variant := m.pooler.Variant()
	m.mu.Lock()
	m.variant = variant
	m.mu.Unlock()
	conn, err := dialect.Dial(ctx, Mark{})
	if m.pooler.Variant() != variant {
		variant = "" // a secret has changed meanwhile, so no sink may reuse the connection
	}
	return &session{conn: conn}, variant, err
}

// closeOwnPool closes the idle connections, unless other sinks share them.
func (m *poolMember) closeOwnPool() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pool != nil && m.shared == nil {
		m.pool.CloseIdle()
	}
}
