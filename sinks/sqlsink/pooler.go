package sqlsink

import (
	"cmp"
	"context"

	"forebay/internal/base/setting"
	"forebay/sinks/internal/connpool"
)

// DefaultMaxConnections is the limit of a pool if none of its sinks sets maxConnections.
const DefaultMaxConnections = 16

// PoolSettings holds the settings of the connection pool. A kind of sink that has a [Pooler] embeds
// it in its own settings.
type PoolSettings struct {
	// MaxConnections limits the connections that a node opens to the sink's database as the sink's
	// user, for all sinks together. The lowest value that any of these sinks sets applies. The
	// default is 16.
	MaxConnections int `toml:"maxConnections,omitempty" since:"0.6"`
	// MaxConnectionsStated is true if the configuration file sets maxConnections.
	MaxConnectionsStated bool `toml:"-" json:"-" stated:"maxConnections"`
}

// ValidatePool reports a limit that is too low.
func (p *PoolSettings) ValidatePool(report setting.Report) {
	if (p.MaxConnectionsStated || p.MaxConnections != 0) && p.MaxConnections < connpool.MinLimit {
		report("maxConnections", "must be at least %d, so that one connection remains available while another waits for a lock", connpool.MinLimit)
	}
}

// StatedConnections implements a part of [PooledSettings].
func (p *PoolSettings) StatedConnections() int { return p.MaxConnections }

func (p *PoolSettings) limit() int { return cmp.Or(p.MaxConnections, DefaultMaxConnections) }

// PooledSettings is implemented by the settings of a kind of sink that has a [Pooler].
type PooledSettings interface {
	// PoolKey returns the same key as the sink's [Pooler].
	PoolKey() (PoolKey, error)
	// StatedConnections returns the sink's maxConnections, or 0 if the sink does not set it.
	StatedConnections() int
}

// PoolKey identifies a pool. Sinks with equal keys share one limit.
type PoolKey struct {
	// Server lists the addresses of the server, in sorted order.
	Server, Database, User string
}

// Pooler lets a sink share connections with other sinks of its kind. Each [Tx] of the sink's
// dialect must then be a [PooledTx]. A Pooler must be safe for concurrent use.
type Pooler interface {
	// PoolKey identifies the sink's pool. It may read files, but contacts no server.
	PoolKey() (PoolKey, error)
	// Variant returns a digest of everything that Dial would currently use to configure a
	// connection, including the secrets. Two sinks share connections only if their variants are
	// equal.
	Variant() string
	// Attach makes a connection serve this sink, as if the sink's dialect had dialed it with mark.
	// The connection is either new or detached. If brief is true, the connection waits at most a
	// second for a lock, and then fails with [LockWait].
	Attach(ctx context.Context, tx Tx, mark Mark, brief bool) error
}

// PooledTx holds the additional methods that a [ServerTx] needs if its connection is shared.
type PooledTx interface {
	// WaitLonger restores the normal timeouts for locks, for the rest of the open transaction.
	WaitLonger(ctx context.Context) error
	// Detach rolls back any transaction, and removes the mark and the sink's session settings. After
	// an error, the connection must be closed.
	Detach(ctx context.Context) error
	// ListTables determines which of the tables named in forebay_lanes exist. It uses a single
	// query, and does not lock the tables.
	ListTables(ctx context.Context) (exists func(table string) bool, err error)
	// ConnectionLimits returns the server's limits that apply to this connection.
	ConnectionLimits(ctx context.Context) ([]ConnectionLimit, error)
}

// ConnectionLimit is one of a server's limits on the number of connections.
type ConnectionLimit struct {
	Scope LimitScope
	// Setting names the limit as an administrator knows it, such as "max_connections".
	Setting string
	// Connections does not include those that are reserved for administrators.
	Connections int
}

// LimitScope says which connections count toward a [ConnectionLimit].
type LimitScope string

// The scopes.
const (
	OfServer   LimitScope = "server"
	OfDatabase LimitScope = "database"
	OfUser     LimitScope = "user"
)

// Covers reports whether the connections of pool b count toward a limit that applies to pool a.
func (s LimitScope) Covers(a, b PoolKey) bool {
	coversDatabase := s != OfDatabase || a.Database == b.Database
	coversUser := s != OfUser || a.User == b.User
	return a.Server == b.Server && coversDatabase && coversUser
}
