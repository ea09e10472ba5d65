package config

// WritesPerNode tells whether each node of a cluster has its own destination for a sink.
func (c *Config) WritesPerNode(sink string) bool {
	return c.SeveralNodes() && !c.Sinks[sink].Settings().Place().Shared
}
