package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"forebay/gateway/internal/config"
	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/replicate/peer"
	"forebay/sinks"
)

func holdsAll(text string, words []string) bool {
	return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(text, w) })
}

// awaitSays waits until a node says all of the words in /-/ready, in `operator peers` and in its
// log.
func (r *running) awaitSays(words ...string) {
	r.t.Helper()
	said := func() []string {
		c, err := r.inCluster().Cluster(context.Background())
		return []string{strings.Join(r.Ready(), "; "), fmt.Sprint(c.Problems, err)}
	}
	await.That(r.t, fmt.Sprintf("%s to say %q", r.config.Node.ID, words), func() bool {
		texts := said()
		return holdsAll(texts[0], words) && holdsAll(texts[1], words) && len(r.logs.lines(words...)) > 0
	}, func() string { return strings.Join(said(), "\n") })
}

// awaitMembers waits until a node reports that exactly these nodes vote in all lanes.
func (r *running) awaitMembers(nodes ...string) {
	r.t.Helper()
	n := r.inCluster()
	await.That(r.t, fmt.Sprint("the members to be ", nodes), func() bool {
		c, err := n.Cluster(context.Background())
		return err == nil && slices.EqualFunc(c.Members, nodes, func(m api.Member, node string) bool {
			return m.Node == node && m.Reachable && m.Votes() == int(c.Lanes)
		})
	}, n.account)
}

// change repeats a change of members until it is recorded: an election may come between.
func (r *running) change(do func(clusterNode) (api.Change, error)) {
	r.t.Helper()
	var err error
	await.That(r.t, "the change to be recorded", func() bool {
		_, err = do(r.inCluster())
		return err == nil || errors.Is(err, api.ErrNotFound) // an earlier try has done it
	}, func() string { return fmt.Sprintf("%+v", err) })
}

func (r *running) remove(node string) {
	r.t.Helper()
	r.change(func(n clusterNode) (api.Change, error) { return n.RemoveMember(r.t.Context(), node) })
}

// awaitRecorded waits until the log knows the data directories of three nodes.
func (r *running) awaitRecorded() {
	r.t.Helper()
	await.That(r.t, "the data directories to be recorded", func() bool {
		l, _ := r.view()
		text, _ := l.Value("directories")
		return strings.Count(text, `"now"`) == 3
	})
}

// another returns a place with the trio's configuration, its own address and no data.
func (c *trio) another(id string) (p *place, address string) {
	address = freeAddress(c.t)
	p = newPlace(c.t, c.broker, "clicks")
	p.node = strings.Replace(c.places[0].node, `id = "n1"`, fmt.Sprintf("id = %q", id), 1) + fmt.Sprintf("\nlisten = %q", address)
	p.sinks = c.places[0].sinks
	return p, address
}

// comeBack starts a node that is outside the cluster, with a sink that the members lack. idle
// checks that the node never led. Only a leader opens sinks and joins the consumer group.
func (c *trio) comeBack(p *place) (r *running, idle func()) {
	var opened atomic.Bool
	p.sinks += "[sinks.more.stdout]\n"
	p.machine.sink = func(name string, _ config.Sink, _ io.Writer, _ *slog.Logger) (sinks.Sink, error) {
		return &fakeSink{name: name, open: func(context.Context, sinks.Identity) error { opened.Store(true); return nil }}, nil
	}
	r = p.start()
	return r, func() {
		c.t.Helper()
		if said := r.logs.lines("msg=leading"); len(said) > 0 {
			c.t.Errorf("the node outside has led: %q", said)
		}
		if opened.Load() {
			c.t.Error("the node outside has opened a sink")
		}
	}
}

// awaitRefused sends this member a Raft request from the outside node, in every lane. It waits
// until each is refused with these words, and the member reports the refusal.
//
// A member refuses a stream at its handshake, and may admit it while lane 0 has no leader. So each
// try needs a new stream. The request is an InstallSnapshot, because Raft never reuses its stream.
func (r *running) awaitRefused(outside *running, words string) {
	r.t.Helper()
	n := r.inCluster()
	for _, local := range outside.localLanes() {
		var err error
		await.That(r.t, "a request to be refused", func() bool {
			t := local.transport.Load()
			if t == nil {
				return false
			}
			err = t.InstallSnapshot(raft.ServerID(r.config.Node.ID), peer.AddressOf(r.hub().ID()),
				&raft.InstallSnapshotRequest{}, &raft.InstallSnapshotResponse{}, strings.NewReader(""))
			return err != nil && strings.Contains(err.Error(), words)
		}, func() string { return fmt.Sprintf("%+v", err) })
	}
	await.That(r.t, "a member to say "+words, func() bool {
		return len(r.logs.lines("peer connection rejected", "reason=former", words)) > 0 && n.says(r.t.Context(), words)
	}, n.account)
}

func TestANodeThatFormsSaysWhoIsMissing(t *testing.T) {
	t.Parallel()
	c := newTrio(t, nil, "clicks")
	c.start(0)
	c.nodes[0].awaitSays("start Forebay on n2 and n3", "`forebay operator peers --wait")
	c.start(1)
	c.nodes[0].awaitSays("start Forebay on n3,")
	if _, err := c.nodes[0].inCluster().Cluster(t.Context()); !errors.Is(err, api.ErrNotLeader) {
		t.Errorf("who asks is not told to try again: %v", err)
	}
}

func TestAReplacedNodeComesBack(t *testing.T) {
	t.Parallel()
	c := formed(t)
	n1 := c.nodes[0]
	n1.awaitRecorded()
	fourth, address := c.another("n4")
	n4 := fourth.start()
	n4.awaitSays("is waiting to be added", "`forebay operator add n4 "+address+"`")
	c.nodes[2].stop()
	n1.change(func(n clusterNode) (api.Change, error) { return n.ReplaceMember(t.Context(), "n3", "n4", address) })
	n1.awaitMembers("n1", "n2", "n4")
	c.nodes[2] = n4

	n3, idle := c.comeBack(c.places[2])
	n3.awaitSays("this node was replaced by n4", "stop the node")
	n1.awaitRefused(n3, "n3 was replaced by n4")
	c.produce(0, 20)
	c.awaitDelivered(20)
	c.awaitReady()
	idle()
	c.wantOnce(20)

	// No other node's file names n4. Once n4 is removed, they refuse all its requests.
	n1.remove("n4")
	n4.awaitSays("was removed from the cluster", "stop the node")
	// While only one of them refuses it, n4 may take the members of a lane from its own old copy.
	await.That(t, "`operator remove n4 --wait` to return on n4", func() bool {
		now, err := n4.inCluster().Cluster(t.Context())
		return err == nil && !slices.ContainsFunc(now.Members, func(m api.Member) bool { return m.Node == "n4" })
	}, n4.inCluster().account)
}

func TestANodeThatWasRemovedWhileItWasDown(t *testing.T) {
	t.Parallel()
	c := formed(t)
	n1, p := c.nodes[0], c.places[2]
	n1.awaitRecorded()
	c.nodes[2].stop()
	c.nodes[2] = nil
	n1.remove("n3")
	n1.awaitMembers("n1", "n2")
	sinks, machine := p.sinks, p.machine
	n3, idle := c.comeBack(p)
	address := n3.config.Cluster.Listen
	n3.awaitSays("this node was removed", "`forebay operator add n3 "+address+"`")
	n1.awaitRefused(n3, "n3 was removed")
	c.produce(0, 20)
	c.awaitDelivered(20)
	c.awaitReady()
	idle()
	n3.stop()

	// The node rejoins in the way that the message describes.
	p.sinks, p.machine = sinks, machine
	if err := os.Rename(p.path("data"), p.path("old")); err != nil {
		t.Fatal(err)
	}
	c.start(2)
	c.nodes[2].awaitSays("this node is waiting to be added", "`forebay operator add n3 "+address+"`")
	n1.change(func(n clusterNode) (api.Change, error) { return n.AddMember(t.Context(), "n3", address) })
	n1.awaitMembers("n1", "n2", "n3")
	c.awaitReady()
	c.wantOnce(20)
}

func TestAnOldDataDirectoryComesBack(t *testing.T) {
	t.Parallel()
	c := formed(t)
	n1, p := c.nodes[0], c.places[2]
	n1.awaitRecorded()
	c.nodes[2].stop()
	old, _ := c.another("n3")
	if err := os.Rename(p.path("data"), old.path("data")); err != nil {
		t.Fatal(err)
	}
	c.start(2)
	c.awaitReady()
	successor := p.incarnation()
	for _, n := range c.nodes[:2] {
		await.That(t, "the successor to be recorded", func() bool {
			l, _ := n.view()
			text, _ := l.Value("directories")
			return strings.Contains(text, successor)
		})
	}

	// The old directory starts on another machine. It cannot ask its successor, which has the same ID and
	// leads a lane.
	await.That(t, "the successor to lead its lane", func() bool {
		_, term := c.nodes[2].localLanes()[2].View()
		return term != nil
	})
	n3, idle := c.comeBack(old)
	n3.awaitSays("this node is idle because its data directory was superseded", old.path("data"))
	n1.awaitRefused(n3, "n3 is idle because its data directory was superseded")
	c.produce(0, 20)
	c.awaitDelivered(20)
	c.awaitReady()
	idle()
	if said := n1.logs.lines("two processes"); len(said) > 0 {
		t.Errorf("the successor is doubted: %q", said)
	}
	n3.stop()

	// The old directory starts at the address of its successor, which is down.
	c.nodes[2].stop()
	old.node, old.sinks = p.node, p.sinks
	n3, idle = c.comeBack(old)
	n3.awaitSays("this node is idle because its data directory was superseded")
	member := func() api.Member {
		now, _ := n1.inCluster().Cluster(t.Context())
		m, _ := now.Member("n3")
		return m
	}
	await.That(t, "n1 to say who answers", func() bool { return strings.Contains(member().Problem, "was superseded") }, func() string { return fmt.Sprintf("%+v", member()) })
	c.produce(20, 20)
	c.awaitDelivered(40)
	idle()
	for k, local := range n1.localLanes() {
		l, _ := local.View()
		members := l.Members()
		if !strings.Contains(fmt.Sprint(members), "n3/"+successor[:8]) {
			t.Errorf("the successor has lost its place in lane %d: %v", k, members)
		}
	}
	c.wantOnce(40)
}
