package node

import (
	"cmp"
	"context"
	"time"

	"forebay/gateway/internal/cluster/membership"
	"forebay/replicate"
)

// decline waits as the leader of a lane in which this node cannot work. It returns when it is
// asked to hand over. If no other node can lead, it returns nil after retryLead, because the fault
// may be gone by then.
func (local *localLane) decline(stop, term context.Context, l *replicate.Lane, why error) *membership.HandOver {
	local.readCertificates()
	text, until := why.Error(), time.Time{}
	if local.localFault(l) == "" {
		until = time.Now().Add(membership.RestTime)
	}
	local.mu.Lock()
	said := local.failure == text
	local.failure, local.failedUntil = text, until
	local.mu.Unlock()
	if !said {
		local.logger.Error("this node cannot lead the lane: it gives the lead away, or tries again", "lane", local.number, "error", why)
	}
	again := time.NewTimer(local.machine.retryLead)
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

// declines says why this node could not work as the lane's leader, or returns "". A fault that
// only a term can find counts for membership.RestTime. Otherwise the lead would keep coming back
// while the fault lasts.
func (local *localLane) declines() string {
	local.mu.Lock()
	l, lead, failure := local.lane, local.lead, local.failure
	if time.Now().After(local.failedUntil) {
		failure = ""
	}
	local.mu.Unlock()
	if l == nil || lead != nil {
		return ""
	}
	return cmp.Or(local.localFault(l), failure)
}

// localFault is the part of declines that can be checked without the lead.
func (local *localLane) localFault(l *replicate.Lane) string {
	if why := local.reloads.Declines(); why != "" {
		return why
	}
	if err := local.currentSetup().destinations.CheckPlaces(l, &local.sinkState); err != nil {
		return err.Error()
	}
	unreadable, _ := local.unreadable.Load().(string)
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
