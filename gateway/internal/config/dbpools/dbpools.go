// Package dbpools derives from a configuration which SQL sinks share a pool of database
// connections, and how large each pool may grow. It opens no connection.
//
// It is separate from package config so that loading a configuration does not depend on sqlsink.
package dbpools

import (
	"cmp"
	"maps"
	"slices"

	"forebay/gateway/internal/config"
	"forebay/sinks/sqlsink"
)

// Pool describes the sinks that share a node's connections to one database.
type Pool struct {
	Key sqlsink.PoolKey
	// Sinks is sorted.
	Sinks []string
	// Limit is the lowest maxConnections that a sink states, or else the default. LimitedBy is that
	// sink, or else the first one.
	Limit     int
	LimitedBy string
	// Attempts is the number of batches that the sinks can deliver concurrently in one lane.
	Attempts int
}

// Of lists the pools of a configuration in the order of their first sinks. It reads the files that
// the connection settings name, and omits a sink whose settings are unusable.
func Of(c *config.Config) (pools []Pool) {
	index := map[sqlsink.PoolKey]int{}
	for _, name := range slices.Sorted(maps.Keys(c.Sinks)) {
		settings, ok := c.Sinks[name].Settings().(sqlsink.PooledSettings)
		if !ok {
			continue
		}
		key, err := settings.PoolKey()
		if err != nil {
			continue
		}
		if _, known := index[key]; !known {
			index[key] = len(pools)
			pools = append(pools, Pool{Key: key, LimitedBy: name})
		}
		pool := &pools[index[key]]
		pool.Sinks = append(pool.Sinks, name)
		pool.Attempts += max(c.Sinks[name].Concurrency, 1)
		if stated := settings.StatedConnections(); stated > 0 && (pool.Limit == 0 || stated < pool.Limit) {
			pool.Limit = stated
			pool.LimitedBy = name
		}
	}
	for i := range pools {
		pools[i].Limit = cmp.Or(pools[i].Limit, sqlsink.DefaultMaxConnections)
	}
	return pools
}

// ClusterConnections returns how many connections of the pool all nodes together can use. Each lane
// has one leader, and each node may use one more connection for its checks.
func (p *Pool) ClusterConnections(c *config.Config) int {
	nodes, lanes := 1, 1
	if cluster := c.Cluster; cluster != nil {
		nodes = len(cluster.Peers)
		if cluster.Peers[c.Node.ID] == "" { // this node will join the others
			nodes++
		}
		lanes = cmp.Or(int(cluster.Lanes), nodes)
	}
	return min(nodes*p.Limit, lanes*p.Attempts+nodes)
}
