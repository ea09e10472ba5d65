package membership

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"forebay/gateway/internal/config"
	"forebay/internal/storage/datadir"
	"forebay/replicate"
	"forebay/replicate/peer"
	"forebay/wal"
)

func openDir(t *testing.T) *datadir.Dir {
	t.Helper()
	dir, err := datadir.Open(t.Context(), t.TempDir(), "n1", "g", datadir.Wait{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dir.Close() })
	return dir
}

// joinAlone starts n1 on dir, as the only node of cluster.peers. lanes is cluster.lanes.
func joinAlone(t *testing.T, dir *datadir.Dir, lanes int64) (*Manager, Bootstrap, error) {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n, peers := newFakeNode(0), map[string]string{"n1": listener.Addr().String()}
	m := n.manager
	m.config.Cluster = &config.Cluster{Peers: peers, Lanes: lanes}
	if err := m.Inspect(dir); err != nil {
		return m, Bootstrap{}, errors.Join(err, listener.Close())
	}
	n.hub, err = peer.Open(peer.Config{
		ID: peer.Identity{Node: "n1", Incarnation: dir.Incarnation()}, Gateway: "g",
		Listener: listener, Peers: peers, Describe: m.Describe,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = n.hub.Close() }()
	boot, err := m.Join(t.Context(), dir, func() {
		if m.Describe().Plan != nil && dir.Identity().Plan == nil {
			t.Error("the plan is described before it is on disk")
		}
	})
	return m, boot, err
}

func TestAFounderKeepsItsPlan(t *testing.T) {
	dir := openDir(t)
	m, boot, err := joinAlone(t, dir, 2)
	plan := dir.Identity().Plan
	if err != nil || plan == nil {
		t.Fatalf("the recorded plan is %v: %v", plan, err)
	}
	want := Bootstrap{Lanes: 2, Voters: []peer.Identity{{Node: "n1", Incarnation: dir.Incarnation()}}, LogID: logIDOf("g", plan)}
	if diff := cmp.Diff(want, boot); diff != "" {
		t.Errorf("the first start (-want +got):\n%s", diff)
	}
	if self := m.Describe(); self.Lanes != 2 || !cmp.Equal(self.Plan, plan) {
		t.Errorf("it describes itself as %+v", self)
	}
	if _, again, err := joinAlone(t, dir, 0); err != nil || !cmp.Equal(again, want) {
		t.Errorf("the next start: %+v, %v", again, err)
	}
	if _, _, err := joinAlone(t, dir, 3); !errors.Is(err, datadir.ErrForeignData) {
		t.Errorf("a start with another number of lanes: %v", err)
	}
}

func TestThePlanOfAnotherDirectoryIsRefused(t *testing.T) {
	dir := openDir(t)
	if err := dir.RecordCluster(1, &peer.Plan{Lanes: 1, Members: []peer.Member{{Node: "n1"}}}); err != nil {
		t.Fatal(err)
	}
	if _, _, err := joinAlone(t, dir, 0); !errors.Is(err, datadir.ErrForeignData) {
		t.Errorf("got %v", err)
	}
}

func TestWhoStartsWithoutCluster(t *testing.T) {
	dir := openDir(t)
	if boot, err := WithoutCluster(dir); err != nil || boot.Lanes != 1 {
		t.Errorf("a new node: %+v, %v", boot, err)
	}
	if err := dir.RecordCluster(3, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := WithoutCluster(dir); !errors.Is(err, datadir.ErrForeignData) {
		t.Errorf("a member of a cluster: %v", err)
	}
	if err := dir.SetAlone(true, func(write func() error) error { return write() }); err != nil {
		t.Fatal(err)
	}
	if boot, err := WithoutCluster(dir); err != nil || boot.Lanes != 3 {
		t.Errorf("the only member: %+v, %v", boot, err)
	}
}

// Founders of different releases must derive the same id.
func TestTheLogIDOfAPlan(t *testing.T) {
	plan := &peer.Plan{Members: []peer.Member{{Node: "n1", Incarnation: [16]byte{1}}, {Node: "n2", Incarnation: [16]byte{2}}}}
	if got, want := logIDOf("g", plan).String(), "309e8b6ea076ca5cf24459cf18e2b54e"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// After a quarantine the lane is open and empty. The node must still not describe itself as empty.
func TestWhatANodeSaysOfALaneThatWasPutAside(t *testing.T) {
	n, path := newFakeNode(1), t.TempDir()
	log, err := wal.Open(wal.Config{Dir: path, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	l, err := replicate.Open(replicate.Config{
		NodeID: "n1", Gateway: "g", Lanes: 1, Dir: path, Store: log, Join: true, Logger: slog.New(slog.DiscardHandler),
		Connect: func(peer.Elects) (raft.Transport, error) {
			_, nowhere := raft.NewInmemTransport("n1")
			return nowhere, nil
		},
	})
	if err != nil {
		t.Fatal(errors.Join(err, log.Close()))
	}
	defer func() {
		if err := errors.Join(l.Close(context.Background()), log.Close()); err != nil {
			t.Error(err)
		}
	}()
	if got := n.manager.Describe().Empty; !slices.Equal(got, []bool{false}) {
		t.Errorf("it says %t of a closed lane", got)
	}
	n.lanes[0].open = l
	for _, c := range []struct{ found, want []bool }{{nil, []bool{true}}, {[]bool{true}, []bool{true}}, {[]bool{false}, []bool{false}}} {
		n.manager.self.Empty = c.found
		if got := n.manager.Describe().Empty; !slices.Equal(got, c.want) {
			t.Errorf("the start found %t, and it says %t", c.found, got)
		}
	}
}
