package receiver

// partitionCount counts a topic's partitions: those of this lane, and those of all lanes.
type partitionCount struct{ own, all int }

func countPartitions(lane []key, topo topology) map[string]partitionCount {
	counts := make(map[string]partitionCount, len(topo.topics))
	for _, p := range lane {
		counts[p.topic] = partitionCount{own: counts[p.topic].own + 1}
	}
	for name, topic := range topo.topics {
		counts[name] = partitionCount{own: counts[name].own, all: len(topic.partitions)}
	}
	return counts
}

// SetLimits changes the gateway's limits while the receiver runs. The lane takes its share.
func (r *Receiver) SetLimits(caps Limits) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.caps = caps
	r.applyLimits()
}

// setShare sets this lane's share of the gateway's rate limits. No claim runs meanwhile.
func (r *Receiver) setShare(share float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.share = share
	r.applyLimits()
}

// applyLimits gives the limiter the lane's part of the limits. The caller holds r.mu.
func (r *Receiver) applyLimits() {
	r.limits = Limits{Records: r.caps.Records * r.share, Bytes: r.caps.Bytes * r.share, PerPartition: r.caps.PerPartition}
	r.limiter.set(r.limits)
	r.metrics.limit.Set(r.limits.Records)
}

// partitionCap returns the records per second of each partition, or 0 without such a limit.
func (r *Receiver) partitionCap() float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.caps.PerPartition
}
