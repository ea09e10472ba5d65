package sinkbuild

import (
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/config/dbpools"
	"forebay/sinks/sqlsink"
)

// Pools holds the database connections that the sinks of a node or a command share. The zero value
// is ready for use, and it is safe for concurrent use.
type Pools struct{ shared sqlsink.Pools }

// SetLimits applies the maxConnections of a configuration, also to the sinks that have already
// joined.
func (p *Pools) SetLimits(c *config.Config) {
	limits := map[sqlsink.PoolKey]int{}
	for _, pool := range dbpools.Of(c) {
		limits[pool.Key] = pool.Limit
	}
	p.shared.SetLimits(limits)
}

// Join makes a sink that has just been built use the pools, if it connects to a database server.
func (p *Pools) Join(sink *Sink) {
	if server := sink.Diagnostics.Server; server != nil {
		server.UsePools(&p.shared)
	}
}

// Close closes the connections.
func (p *Pools) Close() { p.shared.Close() }
