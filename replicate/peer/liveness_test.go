package peer

import (
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"forebay/internal/test/await"

	"github.com/hashicorp/raft"
)

// beat sends a heartbeat from n2.
func beat(t *testing.T, from *Transport, to string) {
	t.Helper()
	header := raft.RPCHeader{ID: []byte("n2"), Addr: []byte("n2")}
	err := from.AppendEntries(raft.ServerID(to), raft.ServerAddress(to),
		&raft.AppendEntriesRequest{RPCHeader: header, Term: 1}, &raft.AppendEntriesResponse{})
	if err != nil {
		t.Fatal(err)
	}
}

// A process that has exited is reported as down. A broken connection is not.
func TestAProcessThatIsGoneIsNotWaitedFor(t *testing.T) {
	var gone atomic.Int32
	n1 := openHub(t, "n1", func(c *Config) { c.Gone = func(string) { gone.Add(1) } })
	n2 := openHub(t, "n2", nil)
	proxy := newLink(t, n2.Addr().String())
	n1.SetPeer("n2", proxy.Addr().String())
	n2.SetPeer("n1", n1.Addr().String())
	to, from := lane0(t, n1), lane0(t, n2)
	to.SetHeartbeatHandler(func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil) })
	beat(t, from, "n1")
	// Its streams end, but its address still accepts connections.
	n1.streams.closeAll(func(s *stream) bool { return s.inbound })
	beat(t, from, "n1")
	if n1.awaitDown(t.Context(), "n2") || gone.Load() != 0 {
		t.Error("a node that is there was taken for gone")
	}
	proxy.cut(true)
	_ = proxy.Close()
	n2.Abort()
	await.That(t, "n2 is known to be gone", func() bool { return gone.Load() > 0 })
}

// An exiting process may still accept connections after its streams have ended, because the kernel
// closes its sockets one by one.
func TestAProcessThatStillLetsIn(t *testing.T) {
	n1 := openHub(t, "n1", nil)
	dying := listen(t)
	n1.SetPeer("n2", dying.Addr().String())
	gone := make(chan bool)
	go func() { gone <- n1.awaitDown(t.Context(), "n2") }()
	for looked := false; !looked; {
		conn, err := dying.Accept()
		if err != nil {
			t.Fatal(err)
		}
		_, err = conn.Read(make([]byte, 1))
		looked = errors.Is(err, io.EOF) // a probe sends nothing, a handshake does
		_ = conn.Close()
	}
	_ = dying.Close()
	if !<-gone {
		t.Error("it was looked for once only")
	}
}

// FAULTS row 22: a rejecting firewall, a proxy or a wrong port cuts one node off from the leader.
// That node's connections are refused, but the leader is alive.
func TestALeaderThatRefusesOneNodeIsNotGone(t *testing.T) {
	var gone atomic.Int32
	n1 := openHub(t, "n1", func(c *Config) { c.Gone = func(string) { gone.Add(1) } })
	leader, n3 := openHub(t, "n2", nil), openHub(t, "n3", nil)
	connectAll(n1, leader, n3)
	const nowhere = "127.0.0.1:1"
	voters := []string{"n1", "n2", "n3"}
	n1.SetPeer("n2", nowhere)
	from := lane0(t, leader)
	for _, h := range []*testHub{n1, n3} {
		lane0(t, h).SetHeartbeatHandler(func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil) })
		beat(t, from, h.ID().Node)
	}
	if n1.seemsDown("n2") {
		t.Error("n1 takes a node for gone that it hears from")
	}
	n1.streams.closeAll(func(s *stream) bool { return s.inbound })
	await.That(t, "n1 takes the leader for gone", func() bool { return gone.Load() == 1 && n1.seemsDown("n2") })
	if n1.ConfirmDown("n2", voters) {
		t.Error("n3 could have said that the leader is there")
	}
	n3.SetPeer("n2", nowhere)
	if n1.ConfirmDown("n2", voters) {
		t.Error("n3 is refused as well, and still hears from the leader")
	}
	leader.Abort()
	await.That(t, "both miss it", func() bool { return n1.ConfirmDown("n2", voters) })
	n3.Abort()
	if n1.ConfirmDown("n2", voters) {
		t.Error("one of three took its own word for that of most")
	}
}

// Only the end of a node's last stream is reported, over all lanes.
func TestTheLastStreamOfANode(t *testing.T) {
	open := newStreams()
	add := func(node string, purpose purpose, lane uint32) *stream {
		here, there := net.Pipe()
		t.Cleanup(func() { _ = there.Close() })
		st := &stream{Conn: here, socket: here, who: Identity{Node: node}, purpose: purpose, lane: lane, inbound: true}
		open.add(st)
		return st
	}
	first, second := add("n1", forRaft, 0), add("n1", forRaft, 1)
	add("n2", forRaft, 0)
	add("n1", forControl, 0)
	if open.remove(first) {
		t.Error("another lane's is open still")
	}
	if !open.remove(second) {
		t.Error("there is none left")
	}
}
