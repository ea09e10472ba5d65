package peer

import (
	"io"
	"strings"
	"testing"
	"time"

	"forebay/internal/test/await"

	"github.com/hashicorp/raft"
)

// emptied plays this sequence: E is committed on A and B. B is wiped. A dies. C comes back without
// E. It returns C, the emptied B, and A's disk.
func emptied(t *testing.T, atB Elects, bare ...raft.ServerAddress) (c, b *raftNode, diskOfA *disk) {
	t.Helper()
	nodes := threeNodes(t, nil, bare...)
	a, old, behind := nodes[0], nodes[1], nodes[2]
	addresses := map[string]string{}
	for _, n := range nodes {
		addresses[n.ID().Node] = n.Addr().String()
	}
	commitOn(t, "before", nodes...)
	await.That(t, "all have it", func() bool {
		return a.fsm.has("before") && old.fsm.has("before") && behind.fsm.has("before")
	})
	behind.crash(t)
	commitOn(t, "E", a, old)
	await.That(t, "both have it", func() bool { return a.fsm.has("E") && old.fsm.has("E") })
	old.crash(t)
	a.crash(t)
	again := func(node string, n byte) *testHub {
		h := openHub(t, node, func(c *Config) {
			c.ID.Incarnation = incarnationOf(node, n)
			c.Listener = listenAt(t, c.Listener, addresses[node])
			c.Peers = addresses
		})
		return h
	}
	b = startRaft(t, again("n2", 2), newDisk(), atB, 0)
	c = startRaft(t, again("n3", 1), behind.disk, nil, 0)
	return c, b, a.disk
}

// Without the gate the emptied node elects C, and E is lost. This proves that the tests below play
// a dangerous sequence.
func TestWithoutTheGateAnEmptiedNodeElects(t *testing.T) {
	t.Parallel()
	c, b, _ := emptied(t, everybody, "n1", "n2", "n3")
	commitOn(t, "after", c, b) // B has no configuration, so C leads first
	if c.fsm.has("E") || b.fsm.has("E") {
		t.Error("E is there: the sequence is not the one that loses it")
	}
}

// HARD-CASES 11.
func TestAnEmptiedNodeDoesNotVote(t *testing.T) {
	t.Parallel()
	c, b, _ := emptied(t, nil)
	kept := func() bool {
		return c.log.count("node is excluded from the lane", "direction=out", "n2/ee02") == 1
	}
	await.That(t, "C has asked for votes", kept)
	// Wait for several rounds of elections.
	asked := time.NewTimer(1500 * time.Millisecond)
	defer asked.Stop()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for done := false; !done; {
		if c.State() == raft.Leader || b.State() == raft.Leader {
			t.Fatal("an emptied node has elected one without E")
		}
		select {
		case <-asked.C:
			done = true
		case <-tick.C:
		}
	}
	if got := b.CurrentTerm(); got != 0 {
		t.Errorf("the emptied node is in term %d", got)
	}
	if !kept() {
		t.Error("it is said more than once")
	}
}

// An emptied node comes back: the leader demotes it, names its new directory, catches it up and
// promotes it.
func TestAnEmptiedNodeComesBack(t *testing.T) {
	t.Parallel()
	c, b, diskOfA := emptied(t, nil)
	h := openHub(t, "n1", nil)
	connectAll(h, c.testHub, b.testHub)
	a := startRaft(t, h, diskOfA, nil, 0)
	leader := awaitLeader(t, a) // C lacks E, so it cannot lead
	await.That(t, "C has E", func() bool { return c.fsm.has("E") })
	await.That(t, "A has met the emptied node", func() bool {
		return a.log.count("node is excluded from the lane", "n2/ee02", "direction=out") == 1
	})
	if b.fsm.count() != 0 || b.CurrentTerm() != 0 {
		t.Errorf("the emptied node got %d entries in term %d before it was demoted", b.fsm.count(), b.CurrentTerm())
	}
	if err := leader.DemoteVoter("n2", 0, testTimeout).Error(); err != nil {
		t.Fatal(err)
	}
	if err := leader.AddNonvoter("n2", AddressOf(b.ID()), 0, testTimeout).Error(); err != nil {
		t.Fatal(err)
	}
	await.That(t, "it is caught up", func() bool { return b.fsm.has("E") })
	if IsVoter(b.GetConfiguration().Configuration(), b.ID()) {
		t.Error("it votes before it is promoted")
	}
	if err := leader.AddVoter("n2", AddressOf(b.ID()), 0, testTimeout).Error(); err != nil {
		t.Fatal(err)
	}
	commit(t, leader, "F")
	await.That(t, "it has all", func() bool { return b.fsm.has("F") })
	await.That(t, "it is said to take part", func() bool {
		// Only a leader sends requests, and a slow machine can cost A the leadership.
		for _, other := range []*raftNode{b, c} {
			if other.State() == raft.Leader {
				_ = other.LeadershipTransferToServer("n1", AddressOf(a.ID())).Error() // the next poll repeats it
			}
		}
		// A late request to the old address begins a second exclusion, whose end is logged too.
		// TestAnExclusionAndItsEndAreEachLoggedOnce counts the messages with a controlled clock.
		return a.log.count("node now participates in the lane", "n2/ee02", "direction=out") > 0
	})
	a.crash(t)
	commitOn(t, "G", b, c)
	if !b.fsm.has("E") || !c.fsm.has("E") {
		t.Error("E is lost")
	}
}

// A lane grows from one node to two. The leader dies while only its own log has the second node's
// promotion. The second node is no voter by its own log, but nobody can lead without its vote.
func TestAPromotionThatOnlyTheLeaderKnows(t *testing.T) {
	t.Parallel()
	h1, h2 := openHub(t, "n1", nil), openHub(t, "n2", nil)
	connectAll(h1, h2)
	a, b := startRaft(t, h1, newDisk(), nil, 0, AddressOf(h1.ID())), startRaft(t, h2, newDisk(), nil, 0)
	commitOn(t, "E", a)
	if err := a.AddNonvoter("n2", AddressOf(b.ID()), 0, testTimeout).Error(); err != nil {
		t.Fatal(err)
	}
	await.That(t, "it is caught up", func() bool { return b.fsm.has("E") })
	addresses := map[string]string{"n1": a.Addr().String(), "n2": b.Addr().String()}
	b.crash(t)
	a.AddVoter("n2", AddressOf(b.ID()), 0, testTimeout)
	await.That(t, "the promotion is in the leader's log", func() bool {
		return IsVoter(a.GetConfiguration().Configuration(), b.ID())
	})
	a.crash(t)
	again := func(n *raftNode) *raftNode {
		h := openHub(t, n.ID().Node, func(c *Config) {
			c.Listener, c.Peers = listenAt(t, c.Listener, addresses[n.ID().Node]), addresses
		})
		return startRaft(t, h, n.disk, nil, 0)
	}
	a, b = again(a), again(b)
	commitOn(t, "F", a, b)
	await.That(t, "both have it", func() bool { return a.fsm.has("F") && b.fsm.has("F") })
}

// An emptied node replays old configurations. They list it as a voter with its old directory.
func TestElector(t *testing.T) {
	self := Identity{"n2", incarnationOf("n2", 2)}
	server := func(s raft.ServerSuffrage, address raft.ServerAddress) raft.Configuration {
		return raft.Configuration{Servers: []raft.Server{
			{ID: "n1", Address: "n1"},
			{Suffrage: s, ID: "n2", Address: address},
		}}
	}
	for name, c := range map[string]struct {
		conf raft.Configuration
		want bool
		// answers says that the node may answer vote requests.
		answers bool
	}{
		"nobody":                 {raft.Configuration{}, false, false},
		"this directory":         {server(raft.Voter, AddressOf(self)), true, true},
		"one that was lost":      {server(raft.Voter, AddressOf(Identity{"n2", incarnationOf("n2", 1)})), false, false},
		"no voter yet":           {server(raft.Nonvoter, AddressOf(self)), false, true},
		"an address without one": {server(raft.Voter, "n2"), true, true},
		"others only": {raft.Configuration{Servers: []raft.Server{{
			ID:      "n1",
			Address: AddressOf(self),
		}}}, false, false},
	} {
		if got := IsMember(c.conf, self); got != c.answers {
			t.Errorf("%s: listed is %v", name, got)
		}
		if got := IsVoter(c.conf, self); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// rawClient speaks raft's protocol to a hub, under any identity.
func rawClient(t *testing.T, to *testHub, who Identity) *raft.NetworkTransport {
	t.Helper()
	h := openHub(t, who.Node, func(c *Config) { c.ID = who; c.PingInterval = time.Hour })
	h.SetPeer(to.ID().Node, to.Addr().String())
	transport, err := h.Transport(0, everybody)
	if err != nil {
		t.Fatal(err)
	}
	return transport.quick
}

func TestTheGateIsAskedOfEveryRequest(t *testing.T) {
	n1 := openHub(t, "n1", nil)
	n1.SetPeer("n2", "127.0.0.1:1")
	votes := true
	transport, err := n1.Transport(0, func(bool) bool { return votes })
	if err != nil {
		t.Fatal(err)
	}
	reached := make(chan any, 8)
	respond := func(rpc raft.RPC) {
		reached <- rpc.Command
		var resp any
		switch rpc.Command.(type) {
		case *raft.RequestVoteRequest:
			resp = &raft.RequestVoteResponse{Granted: true}
		case *raft.RequestPreVoteRequest:
			resp = &raft.RequestPreVoteResponse{Granted: true}
		case *raft.TimeoutNowRequest:
			resp = &raft.TimeoutNowResponse{}
		case *raft.InstallSnapshotRequest:
			_, _ = io.Copy(io.Discard, rpc.Reader)
			resp = &raft.InstallSnapshotResponse{Success: true}
		default:
			resp = &raft.AppendEntriesResponse{Success: true}
		}
		rpc.Respond(resp, nil)
	}
	transport.SetHeartbeatHandler(respond)
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case rpc := <-transport.Consumer():
				respond(rpc)
			case <-stop:
				return
			}
		}
	}()
	defer func() { close(stop); <-stopped }()

	header := func(node string) raft.RPCHeader {
		return raft.RPCHeader{ProtocolVersion: 3, ID: []byte(node), Addr: []byte(node)}
	}
	n1Address := AddressOf(n1.ID())
	sends := map[string]func(*raft.NetworkTransport, raft.RPCHeader) error{
		"vote": func(c *raft.NetworkTransport, h raft.RPCHeader) error {
			return c.RequestVote("n1", n1Address, &raft.RequestVoteRequest{RPCHeader: h, Term: 1},
				&raft.RequestVoteResponse{})
		},
		"pre-vote": func(c *raft.NetworkTransport, h raft.RPCHeader) error {
			return c.RequestPreVote("n1", n1Address, &raft.RequestPreVoteRequest{RPCHeader: h, Term: 1},
				&raft.RequestPreVoteResponse{})
		},
		"timeout now": func(c *raft.NetworkTransport, h raft.RPCHeader) error {
			return c.TimeoutNow("n1", n1Address, &raft.TimeoutNowRequest{RPCHeader: h}, &raft.TimeoutNowResponse{})
		},
		"heartbeat": func(c *raft.NetworkTransport, h raft.RPCHeader) error {
			return c.AppendEntries("n1", n1Address, &raft.AppendEntriesRequest{RPCHeader: h, Term: 1},
				&raft.AppendEntriesResponse{})
		},
		"entries": func(c *raft.NetworkTransport, h raft.RPCHeader) error {
			return c.AppendEntries("n1", n1Address, &raft.AppendEntriesRequest{
				RPCHeader: h, Term: 1,
				PrevLogEntry: 1, Entries: []*raft.Log{{Index: 2}},
			}, &raft.AppendEntriesResponse{})
		},
		"snapshot": func(c *raft.NetworkTransport, h raft.RPCHeader) error {
			return c.InstallSnapshot("n1", n1Address, &raft.InstallSnapshotRequest{
				RPCHeader: h, Term: 1,
				Size: 3,
			}, &raft.InstallSnapshotResponse{}, strings.NewReader("abc"))
		},
	}
	peer := rawClient(t, n1, Identity{"n2", incarnationOf("n2", 1)})
	for name, send := range sends {
		t.Run(name, func(t *testing.T) {
			votes = true
			if err := send(peer, header("n2")); err != nil {
				t.Errorf("to a voter: %v", err)
			}
			<-reached
			votes = false
			err := send(peer, header("n2"))
			if name == "snapshot" || name == "entries" || name == "heartbeat" {
				if err != nil {
					t.Errorf("whoever was elected may feed an emptied node: %v", err)
				}
				<-reached
			} else {
				mustFail(t, err, ErrKeptOut.Error(), "n1/ee01")
				if strings.Contains(err.Error(), "unexpected command") {
					t.Errorf("raft takes %q for a vote", err)
				}
			}
			mustFail(t, send(peer, header("n3")), `on behalf of a different node, "n3"`)
			if len(reached) > 0 {
				t.Errorf("raft was given %T", <-reached)
			}
		})
	}
}

// Entries go to the data directory that the configuration names, and to no other.
func TestEntriesGoToTheDirectoryThatIsNamed(t *testing.T) {
	n1, n2 := openHub(t, "n1", func(c *Config) { c.PingInterval = time.Hour }), openHub(t, "n2", nil)
	connectAll(n1, n2)
	named := AddressOf(n2.ID())
	transport, err := n1.Transport(0, everybody)
	if err != nil {
		t.Fatal(err)
	}
	inner, err := n2.Transport(0, everybody)
	if err != nil {
		t.Fatal(err)
	}
	inner.SetHeartbeatHandler(func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil) })
	beat := func() error {
		return transport.AppendEntries("n2", named,
			&raft.AppendEntriesRequest{
				RPCHeader: raft.RPCHeader{ID: []byte("n1"), Addr: []byte("n1")},
				Term:      1,
			}, &raft.AppendEntriesResponse{})
	}
	if err := beat(); err != nil {
		t.Fatal(err)
	}
	address := n2.Addr().String()
	if err := n2.Close(); err != nil {
		t.Fatal(err)
	}
	wiped := openHub(t, "n2", func(c *Config) {
		c.ID.Incarnation, c.Listener = incarnationOf("n2", 2), listenAt(t, c.Listener, address)
	})
	connectAll(wiped, n1)
	again, err := wiped.Transport(0, everybody)
	if err != nil {
		t.Fatal(err)
	}
	again.SetHeartbeatHandler(func(rpc raft.RPC) {
		t.Error("the emptied node was sent a request")
		rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil)
	})
	mustFail(t, beat(), ErrKeptOut.Error(), wiped.ID().String())
	p, err := transport.AppendEntriesPipeline("n2", "n2")
	//nolint:errorlint // raft compares it with ==
	if p != nil || err != raft.ErrPipelineReplicationNotSupported {
		t.Errorf("a pipeline past the gate: %v, %v", p, err)
	}
}
