package receiver

import "slices"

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

// ShareOf returns this lane's share of the partitions of some topics, or of all topics if none is
// named. It divides a sink's rate among the lanes.
//
// The result is never 0, because the log may hold records of the lane all the same. If the lane
// has no such partition, or no broker has answered yet, it is an equal share.
func (r *Receiver) ShareOf(topics []string) float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	var own, all int
	for name, count := range r.partitions {
		if len(topics) == 0 || slices.Contains(topics, name) {
			own, all = own+count.own, all+count.all
		}
	}
	if own == 0 {
		return 1 / float64(r.cfg.Lanes)
	}
	return float64(own) / float64(all)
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

// capsPartitions reports whether each partition has a rate limit of its own.
func (r *Receiver) capsPartitions() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.caps.PerPartition > 0
}
