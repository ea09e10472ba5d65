package e2e_test

import (
	"testing"
	"time"

	"forebay/internal/test/await"
)

// FAULTS row 21: a leader is cut off from the other nodes, but not from Kafka or the sink. Others
// take over. It commits no offset that a majority lacks, and causes no duplicate delivery.
func TestClusterACutOffLeader(t *testing.T) {
	c := newCluster(t, 111, clusterOptions{network: true})
	c.form(1000)
	for node := range size(2, 9) {
		node %= nodes
		f := c.failNode(node, func() { c.network.set(link{cut: true}, c.network.between(node)...) })
		await.That(t, "the node that is cut off to give up its leads", func() bool {
			status, err := c.nodes[node].localStatus(t.Context())
			for _, lane := range status.Lanes {
				if lane.Role == "leader" {
					return false
				}
			}
			return err == nil
		}, c.show)
		t.Logf("row 21: %s cut off: %s", nodeID(node), f)
		c.limit("row 21: others lead", cutOff, f.intake...)
		c.g = c.nodes[(node+1)%nodes]
		c.offsets() // no offset is committed beyond the majority's log
		c.network.heal()
		c.awaitHealthy(time.Minute)
		c.awaitBalanced(time.Minute)
	}
	c.finish()
}

// terms returns each lane's highest term among the nodes that answer.
func (c *cluster) terms() []uint64 {
	c.t.Helper()
	terms := make([]uint64, nodes)
	for _, i := range c.running() {
		status, err := c.nodes[i].localStatus(c.t.Context())
		if err != nil {
			continue
		}
		for _, lane := range status.Lanes {
			terms[lane.Lane] = max(terms[lane.Lane], lane.Term)
		}
	}
	return terms
}

// FAULTS row 22: a node's link works in one direction only, or flaps. The lanes in which the node
// follows are not disturbed. Its own lane changes leader at most once per change of the link.
func TestClusterHalfALinkAndAFlappingOne(t *testing.T) {
	faults(t)
	c := newCluster(t, 112, clusterOptions{network: true})
	c.form(1000)
	const node = 2
	own := c.leads(node)
	for name, routes := range map[string][]route{
		"hears nothing":     c.network.into(node),
		"is not heard":      c.network.from(node),
		"does not hear one": {{0, node}},
		"is not heard by 1": {{node, 0}},
	} {
		at, before := time.Now(), c.terms()
		c.network.set(link{cut: true}, routes...)
		longest := c.intake(c.lanes(), at, time.Minute)
		c.network.heal()
		c.awaitHealthy(time.Minute)
		c.awaitBalanced(time.Minute)
		t.Logf("row 22: a node that %s: all lanes took in records after %s; terms %v, then %v",
			name, longest.Round(time.Millisecond), before, c.terms())
	}
	before := c.terms()
	flaps := size(8, 40)
	for range flaps {
		for _, l := range []link{{cut: true}, {}} {
			c.network.set(l, c.network.between(node)...)
			select { // the link keeps each state this long
			case <-time.After(300 * time.Millisecond):
			case <-t.Context().Done():
			}
		}
	}
	c.intake(c.lanes(), time.Now(), time.Minute)
	after := c.terms()
	t.Logf("row 22: %d flaps of %s, which leads %v: terms %v, then %v", flaps, nodeID(node), own, before, after)
	for lane := range after {
		elections := after[lane] - before[lane]
		if follows := len(own) == 1 && own[0] != uint32(lane); (follows && elections > 1) || elections > uint64(2*flaps) {
			t.Errorf("lane %d: %d elections in %d flaps", lane, elections, flaps)
		}
	}
	c.finish()
}

// FAULTS row 23: neither 50 ms of delay nor 1 % of packet loss changes a leader.
func TestClusterASlowAndALossyNetwork(t *testing.T) {
	faults(t)
	c := newCluster(t, 113, clusterOptions{network: true})
	c.form(1000)
	for name, l := range map[string]link{
		"50 ms of delay": {delay: 50 * time.Millisecond},
		"1 % of loss":    {loss: 0.01},
	} {
		before, at := c.terms(), time.Now()
		for node := range c.nodes {
			c.network.set(l, c.network.from(node)...)
		}
		select { // the fault lasts this long
		case <-time.After(time.Duration(size(15, 60)) * time.Second):
		case <-t.Context().Done():
		}
		c.intake(c.lanes(), time.Now(), time.Minute)
		after := c.terms()
		t.Logf("row 23: %s: terms %v, then %v; longest pause %s", name, before, after, c.pause(at))
		for lane := range after {
			if after[lane] != before[lane] {
				t.Errorf("%s: lane %d changed its leader", name, lane)
			}
		}
		c.network.heal()
	}
	c.finish()
}
