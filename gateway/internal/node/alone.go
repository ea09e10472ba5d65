package node

// standalone tells whether this node has the only copy of its log.
func (n *Node) standalone() bool { return n.hub() == nil || n.alone.Load() }

// setAlone changes the mark "alone" in node.json. The change is durable when it returns nil.
func (local *localLane) setAlone(is bool) error {
	return local.dir.SetAlone(is, func(write func() error) error {
		defer local.node.disk.Watch("writing node.json")()
		if err := write(); err != nil {
			return err
		}
		local.node.alone.Store(is)
		return nil
	})
}
