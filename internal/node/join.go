package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/config"
	"forebay/internal/datadir"
	"forebay/internal/repair/mend"
	"forebay/internal/retry"
	"forebay/receiver/httpin"
	"forebay/replicate/peer"
	"forebay/replicate/state"
)

// join finds out how many lanes there are and how to create them. With [cluster] it asks the other
// nodes. Call leave after the lanes have ended.
func (n *Node) join(ctx context.Context, dir *datadir.Dir) (boot bootstrap, leave func(), err error) {
	id := dir.Identity()
	n.alone.Store(id.Alone)
	if n.config.Cluster == nil {
		if id.Member() {
			return bootstrap{}, nil, fmt.Errorf("%w: %s belongs to a node of a cluster with %d lanes, and the configuration has no [cluster]: give it that of the other nodes. "+
				"A node runs without [cluster] only after it has run as the cluster's only member: `forebay operator remove NODE` takes the others out", datadir.ErrForeignData, dir.Path(), id.Cluster)
		}
		return bootstrap{lanes: max(id.Cluster, 1)}, func() {}, nil
	}
	n.setStage("the other nodes are being asked what there is")
	if err := id.CheckLanes(uint32(n.config.Cluster.Lanes)); err != nil {
		return bootstrap{}, nil, err
	}
	recorded := id.LaneCount()
	empty, err := dir.EmptyLanes()
	if err != nil {
		return bootstrap{}, nil, err
	}
	n.self = peer.Description{
		Listed: slices.Sorted(maps.Keys(n.config.Cluster.Peers)), Lanes: cmp.Or(recorded, uint32(n.config.Cluster.Lanes)), Empty: empty, Plan: id.Plan,
	}
	hub, err := n.openHub(ctx, dir)
	if err != nil {
		return bootstrap{}, nil, err
	}
	leave = func() { _ = hub.Close() }
	if boot, err = n.decide(ctx, dir, hub); err != nil {
		leave()
		return bootstrap{}, nil, err
	}
	return boot, leave, nil
}

// openHub listens for the other nodes.
func (n *Node) openHub(ctx context.Context, dir *datadir.Dir) (*peer.Hub, error) {
	c := n.config.Cluster
	listener, err := listen(ctx, "cluster.listen", c.Listen, n.machine.serveWait, func() {
		n.logger.Warn("waiting: another process has the address of cluster.listen", "address", c.Listen, "at_most", n.machine.serveWait)
	})
	if err != nil {
		return nil, err
	}
	hub, err := peer.Open(peer.Config{
		ID: peer.Identity{Node: n.config.Node.ID, Incarnation: dir.Incarnation()}, Gateway: n.config.Node.Gateway, Lanes: n.self.Lanes,
		Release: Version, Listener: listener, Address: n.peerAddress(), Peers: c.Peers, TLS: peerTLS(c.TLS), Describe: n.describe, Gone: n.peerGone,
		Former: n.members.Former, Waits: n.setFormationWait,
		MaxGreetings: handshakes(openFiles()), Logger: n.partLogger, Registerer: n.metrics,
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cluster: %w", err), listener.Close())
	}
	n.peerHub.Store(hub)
	n.connections.addHub(hub)
	n.serveOperations(hub)
	n.members.Serve()
	hub.HandleTunnel(httpin.LinkKind, n.posts.router.Serve)
	n.serveSupport(hub)
	mend.Serve(hub, n.copies, mendRate)
	n.logger.Info("listening for the other nodes", "address", listener.Addr().String(), "peers", n.self.Listed)
	return hub, nil
}

// peerAddress returns where the other nodes reach this one. It is "" for a wildcard such as
// 0.0.0.0, which does not say that.
func (n *Node) peerAddress() string {
	c, id := n.config.Cluster, n.config.Node.ID
	if address := cmp.Or(c.Peers[id], c.Listen); config.CheckPeer(id, address) == nil {
		return address
	}
	return ""
}

func peerTLS(c *config.ClusterTLS) *peer.TLSFiles {
	if c == nil {
		return nil
	}
	return &peer.TLSFiles{Cert: c.Cert, Key: c.Key, CA: c.CA}
}

// decide forms a new cluster, joins an existing one, or resumes this node's part in it.
func (n *Node) decide(ctx context.Context, dir *datadir.Dir, hub *peer.Hub) (bootstrap, error) {
	for {
		d, err := hub.Formation(ctx, n.describe)
		switch {
		case err != nil:
			return bootstrap{}, err
		case d.Action == peer.Refuse:
			return bootstrap{}, fmt.Errorf("%w: %s", datadir.ErrForeignData, d.Words)
		case d.Lanes == 0: // the others do not know the number yet
			if retry.Sleep(ctx, lanesPause) != nil {
				return bootstrap{}, context.Cause(ctx)
			}
			continue
		}
		n.setFormationWait("")
		hub.SetLanes(d.Lanes)
		boot := bootstrap{lanes: d.Lanes, join: true}
		plan := n.describe().Plan
		if d.Action == peer.Form {
			plan = d.Plan
		}
		if err := dir.RecordCluster(d.Lanes, plan); err != nil {
			return bootstrap{}, err
		}
		if plan != nil {
			boot.join, boot.logID = false, logIDOf(n.config.Node.Gateway, plan)
			for _, m := range plan.Members {
				boot.voters = append(boot.voters, m.Identity())
			}
		}
		n.mu.Lock()
		n.self.Plan, n.self.Lanes = plan, d.Lanes // others may see the plan now that it is on disk
		n.mu.Unlock()
		return boot, nil
	}
}

// setFormationWait notes what the formation waits for. /-/ready shows it, and so do all commands
// that need a lane.
func (n *Node) setFormationWait(words string) {
	words = n.completeCommands(words, 0)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stage, n.formationWait = words, words
}

// lanesPause is the wait before asking again for the number of lanes.
const lanesPause = 200 * time.Millisecond

// logIDOf derives the log id of all lanes from the plan. It is the same on all nodes. It differs
// between clusters, because incarnations are random.
func logIDOf(gateway string, plan *peer.Plan) state.LogID {
	sum := sha256.New()
	fmt.Fprintf(sum, "forebay log of %q", gateway)
	for _, m := range plan.Members {
		fmt.Fprintf(sum, "\n%q %x", m.Node, m.Incarnation)
	}
	return state.LogID(sum.Sum(nil)[:16])
}

// describe tells the other nodes what this one has.
func (n *Node) describe() peer.Description {
	n.mu.Lock()
	self, lanes := n.self, n.lanes
	n.mu.Unlock()
	if len(lanes) == 0 {
		return self
	}
	found := self.Empty
	self.Empty = make([]bool, len(lanes))
	for k, h := range lanes {
		l, _ := h.view()
		if l == nil {
			continue // a closed lane may have content
		}
		at := l.Status()
		// Found comes from datadir.Dir.EmptyLanes.
		self.Empty[k] = at.Last == 0 && at.Snapshot == 0 && (k >= len(found) || found[k])
		if k > 0 {
			continue
		}
		for _, m := range l.Members() {
			self.Members = append(self.Members, peer.Member{Node: m.Node, Incarnation: m.Incarnation})
		}
		if identity, formed := l.Identity(); formed {
			self.Cluster = identity.LogID.String()
		}
	}
	return self
}

// connect makes the lane's Raft transport.
func (h *localLane) connect(elects peer.Elects) (raft.Transport, error) {
	t, err := h.hub().Transport(h.number, elects)
	if err != nil {
		return nil, err
	}
	h.transport.Store(t)
	return t, nil
}
