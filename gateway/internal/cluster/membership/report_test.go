package membership

import (
	"context"
	"io"
	"net"
	"testing"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/test/await"
	"forebay/replicate/peer"
)

func openHub(t *testing.T, node string) *peer.Hub {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	hub, err := peer.Open(peer.Config{
		ID: peer.Identity{Node: node, Incarnation: [16]byte{1}}, Gateway: "g", Listener: listener,
		Describe: func() peer.Description { return peer.Description{} },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = hub.Close() })
	return hub
}

// A node that may keep its leadership through a pause must not count as unreachable meanwhile.
func TestAReportMayTakeLongerThanTheElectionTimeout(t *testing.T) {
	n, other := newFakeNode(1), openHub(t, "n2")
	n.manager.config.Cluster = &config.Cluster{ElectionTimeout: config.MaxElectionTimeout}
	n.hub = openHub(t, "n1")
	deadlines := make(chan time.Time, 1)
	other.Handle(reportCall, func(ctx context.Context, _ peer.Call, _ io.Writer) error {
		deadline, _ := ctx.Deadline()
		select {
		case deadlines <- deadline:
		default:
		}
		return nil
	})
	other.SetPeer("n1", n.hub.Addr().String())
	n.hub.SetPeer("n2", other.Addr().String())

	var asked time.Time
	await.That(t, "n2 to be asked for its report", func() bool {
		asked = time.Now()
		n.manager.reports(t.Context())
		return len(deadlines) > 0
	})
	if allowed := (<-deadlines).Sub(asked); allowed < time.Duration(config.MaxElectionTimeout) {
		t.Errorf("n2 had only %s to respond", allowed)
	}
}
