package node

import (
	"context"
	"time"

	"forebay/gateway/internal/cluster/membership"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/replicate"
)

// decline waits as the leader of a lane in which this node cannot work. It returns when it is
// asked to hand over. If no other node can lead, it returns nil after retryLead, because the fault
// may be gone by then.
func (local *localLane) decline(stop, term context.Context, l *replicate.Lane, why error) *membership.HandOver {
	local.node.readCertificates()
	text, until := why.Error(), time.Time{}
	if local.node.localFault(l, &local.Destinations) == "" {
		until = time.Now().Add(membership.RestTime)
	}
	if local.NoteFailure(text, until) {
		local.node.logger.Error("this node cannot lead the lane; it will transfer leadership or retry", "lane", local.Number, "error", why)
	}
	again := time.NewTimer(local.node.machine.retryLead)
	defer again.Stop()
	select {
	case asked := <-local.handOvers:
		return asked
	case <-stop.Done():
		return &membership.HandOver{} // to any node, as work does at a stop
	case <-again.C:
	case <-term.Done():
	}
	return nil
}

// localFault is lanes.Config.Fault.
func (n *Node) localFault(l *replicate.Lane, found *destinations.LaneState) string {
	if why := n.reloads.Declines(); why != "" {
		return why
	}
	if err := n.currentSetup().Destinations.CheckPlaces(l, found); err != nil {
		return err.Error()
	}
	unreadable, _ := n.unreadable.Load().(string)
	return unreadable
}

// readCertificates notes whether the certificates for Kafka can be read. Each term needs them.
func (n *Node) readCertificates() {
	words := ""
	for _, from := range n.current().KafkaSources() {
		if _, err := from.Kafka.TLS.Load(); err != nil {
			words = from.Key("kafka.tls") + ": " + err.Error()
		}
	}
	n.unreadable.Store(words)
}
