package node

import (
	"forebay/receiver"
	"forebay/sinks"
)

// tellSource tells a sink what the gateway reads, if the sink could write there.
func (p ports) tellSource(sink sinks.Sink) {
	guard, ok := sink.(sinks.LoopGuard)
	if !ok {
		return
	}
	guard.SetSource(p.n.current().Receiver.Kafka.Topics, func() (clusters []string) {
		for lane := range p.OpenLanes() {
			if id, _ := lane.Value(receiver.ClusterKey); id != "" {
				clusters = append(clusters, id)
			}
		}
		return clusters
	})
}
