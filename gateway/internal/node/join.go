package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"forebay/gateway/internal/cluster/membership"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/config/resources"
	"forebay/gateway/internal/server/listen"
	"forebay/internal/base/release"
	"forebay/internal/storage/datadir"
	"forebay/internal/storage/repair/mend"
	"forebay/receiver/httpin"
	"forebay/replicate/peer"
)

// join finds out how many lanes there are and how to create them. With [cluster] it asks the other
// nodes. Call leave after the lanes have ended.
func (n *Node) join(ctx context.Context, dir *datadir.Dir) (boot membership.Bootstrap, leave func(), err error) {
	n.alone.Store(dir.Identity().Alone)
	if n.config.Cluster == nil {
		boot, err = membership.WithoutCluster(dir)
		return boot, func() {}, err
	}
	n.lanes.SetStage("querying the other nodes for the state of the cluster")
	if err := n.members.Inspect(dir); err != nil {
		return boot, nil, err
	}
	hub, err := n.openHub(ctx, dir)
	if err != nil {
		return boot, nil, err
	}
	leave = func() { _ = hub.Close() }
	if boot, err = n.members.Join(ctx, dir, func() { n.lanes.SetFormationWait("") }); err != nil {
		leave()
		return boot, nil, err
	}
	return boot, leave, nil
}

// openHub listens for the other nodes.
func (n *Node) openHub(ctx context.Context, dir *datadir.Dir) (*peer.Hub, error) {
	c, self := n.config.Cluster, n.members.Describe()
	listener, err := listen.On(ctx, "cluster.listen", c.Listen, n.machine.serveWait, func() {
		n.logger.Warn("the cluster.listen address is in use by another process; waiting for it to be released", "address", c.Listen, "at_most", n.machine.serveWait)
	})
	if err != nil {
		return nil, err
	}
	timeouts := n.config.PeerTimeouts()
	hub, err := peer.Open(peer.Config{
		ID: peer.Identity{Node: n.config.Node.ID, Incarnation: dir.Incarnation()}, Gateway: n.config.Node.Gateway, Lanes: self.Lanes,
		Release: release.Version, Listener: listener, Address: n.peerAddress(), Peers: c.Peers, TLS: peerTLS(c.TLS), Describe: n.members.Describe, Gone: n.members.PeerGone,
		Former: n.members.Former, Waits: n.lanes.SetFormationWait,
		DialTimeout: timeouts.Dial, HandshakeTimeout: timeouts.Handshake, QuickTimeout: timeouts.Heartbeat,
		MaxGreetings: resources.Handshakes(resources.OpenFiles()), Logger: n.partLogger, Registerer: n.metrics,
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cluster: %w", err), listener.Close())
	}
	n.lanes.SetHub(hub)
	n.connections.addHub(hub)
	n.services.serve()
	n.router().Serve(decideRate, storeCSV, adoptReload)
	n.serveReloadSteps(hub)
	n.members.Serve()
	hub.HandleTunnel(httpin.LinkKind, n.posts.Router().Serve)
	mend.Serve(hub, n.copies, mendRate)
	n.logger.Info("listening for the other nodes", "address", listener.Addr().String(), "peers", self.Listed)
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

// connect makes the lane's Raft transport.
func (local *localLane) connect(elects peer.Elects) (raft.Transport, error) {
	t, err := local.node.hub().Transport(local.Number, elects)
	if err != nil {
		return nil, err
	}
	local.transport.Store(t)
	return t, nil
}
