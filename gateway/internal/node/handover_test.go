package node

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"forebay/gateway/internal/cluster/membership"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
)

// askHandOver gives a lane's term a request without membership's checks. The term goes on only
// when the answer is read. A node that has lost the lead answers record.ErrLeadLost.
func askHandOver(t *testing.T, local *localLane, to string) <-chan error {
	t.Helper()
	done := make(chan error)
	answer := done
	await.That(t, "the term to receive the request", func() bool {
		select {
		case local.handOvers <- &membership.HandOver{To: to, Done: done}:
			return true
		default:
		}
		if l, _ := local.View(); l != nil && l.Status().Role == api.RoleLeader {
			return false
		}
		answer = make(chan error, 1)
		answer <- record.ErrLeadLost
		return true
	})
	return answer
}

// TestAHandOverThatNeverEnds: n2's disk hangs, and n1 is told twice to give it the lead of lane 0.
// Raft then refuses whatever is proposed. The lane is opened again on n1, and goes on without n2.
func TestAHandOverThatNeverEnds(t *testing.T) {
	if !inChild(t) { // Raft leaves goroutines behind
		return
	}
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	disk, gate := &files{}, make(chan struct{})
	release := sync.OnceFunc(func() { close(gate) })
	defer release()
	c.places[1].machine.files, c.places[1].wal = disk, `stallTimeout = "5m"`
	c.start()
	c.awaitReady()
	await.That(t, "each node to lead its lane", func() bool { return slices.Equal(c.leaders(), []int{0, 1, 2}) })
	c.produce(0, 100)
	c.awaitDelivered(100)

	disk.onSync(func() error { <-gate; return nil })
	c.produce(100, 100)
	reopened := func() (times int) {
		for _, n := range c.nodes {
			times += len(n.logs.lines("reopening the lane", "leadership transfer"))
		}
		return times
	}
	for reopened() == 0 { // once, unless an election ends the term first
		var lane *localLane
		var term uint64
		await.That(t, "a node with a good disk to lead lane 0", func() bool {
			for _, i := range []int{0, 2} {
				if _, lead := c.nodes[i].view(); lead != nil {
					lane, term = c.nodes[i].localLanes()[0], lead.Term.Number()
					return true
				}
			}
			return false
		})
		for tried := 0; tried < 2; {
			err := <-askHandOver(t, lane, "n2")
			if err == nil && c.leaders()[0] == 1 {
				t.Fatal("a node whose disk hangs was given the lead")
			}
			// A refusal means that the last hand-over still runs.
			if !errors.Is(err, record.ErrRefused) {
				tried++
			}
		}
		await.That(t, "the lane to be opened again", func() bool {
			l, _ := lane.View()
			return reopened() > 0 || (l != nil && l.Status().Term > term)
		})
	}
	if times := reopened(); times != 1 {
		t.Errorf("the lane was opened again %d times", times)
	}
	await.That(t, "lane 0 to be led", func() bool { at := c.leaders()[0]; return at == 0 || at == 2 }, func() string { return fmt.Sprintf("%+v", c.leaders()) })
	c.produce(200, 100)
	release()
	c.awaitDelivered(300)
	for _, n := range c.nodes {
		n.stop()
	}
	c.wantOnce(300)
}
