package config

import (
	"cmp"
	"maps"
	"slices"

	"forebay/sinks/sqlsink"
)

// ConnectionPool describes the sinks that share a node's connections to one database.
type ConnectionPool struct {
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

// ConnectionPools lists the pools in the order of their first sinks. It reads the files that the
// connection settings name, and omits a sink whose settings are unusable.
func (c *Config) ConnectionPools() (pools []ConnectionPool) {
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
			pools = append(pools, ConnectionPool{Key: key, LimitedBy: name})
		}
		pool := &pools[index[key]]
		pool.Sinks = append(pool.Sinks, name)
		pool.Attempts += max(c.Sinks[name].Concurrency, 1)
		if stated := settings.StatedConnections(); stated > 0 && (pool.Limit == 0 || stated < pool.Limit) {
			pool.Limit, pool.LimitedBy = stated, name
		}
	}
	for i := range pools {
		pools[i].Limit = cmp.Or(pools[i].Limit, sqlsink.DefaultMaxConnections)
	}
	return pools
}

// ClusterConnections returns how many connections of a pool all nodes together can use. Each lane
// has one leader, and each node may use one more connection for its checks.
func (c *Config) ClusterConnections(pool *ConnectionPool) int {
	nodes, lanes := 1, 1
	if k := c.Cluster; k != nil {
		nodes = len(k.Peers)
		if k.Peers[c.Node.ID] == "" { // this node will join the others
			nodes++
		}
		lanes = cmp.Or(int(k.Lanes), nodes)
	}
	return min(nodes*pool.Limit, lanes*pool.Attempts+nodes)
}
