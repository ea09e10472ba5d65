package replicate

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"forebay/replicate/peer"
)

// besideTheLoop is a transport that exposes Raft's heartbeat handler, which bypasses the main
// loop.
type besideTheLoop struct {
	*raft.InmemTransport
	heartbeat atomic.Pointer[func(raft.RPC)]
}

// SetHeartbeatHandler implements raft.Transport.
func (b *besideTheLoop) SetHeartbeatHandler(fn func(raft.RPC)) { b.heartbeat.Store(&fn) }

// TestAHeartbeatThatIsOvertakenByAVote: Raft checks and stores a heartbeat's term outside its main
// loop. The main loop may vote in a later term meanwhile. The term would then fall, and the node
// would acknowledge entries to the leader that it has just voted out.
func TestAHeartbeatThatIsOvertakenByAVote(t *testing.T) {
	const before, after = 5, 7 // the heartbeat's term, the vote's
	g := newGroup(t, nil)
	net := &besideTheLoop{}
	cfg := testConfig(t, g.dirs["n1"], g.stores["n1"])
	cfg.Incarnation, cfg.Voters, cfg.ElectionTimeout = [16]byte{1}, g.voters, time.Hour
	cfg.Connect = func(peer.Elects) (raft.Transport, error) {
		_, net.InmemTransport = raft.NewInmemTransport(addressOf("n1"))
		return net, nil
	}
	lost := make(chan error, 1)
	cfg.Lost = func(err error) { lost <- err }
	var heartbeats atomic.Int32
	held, release := make(chan struct{}), make(chan struct{})
	cfg.AtDisk = func() func() {
		if heartbeats.CompareAndSwap(1, 2) {
			close(held)
			<-release
		}
		return func() {}
	}
	l := launch(t, cfg)
	// The vote is answered only after its syncs, which may take long.
	_, other := raft.NewInmemTransportWithTimeout(addressOf("n3"), patience)
	other.Connect(addressOf("n1"), net.InmemTransport)

	from := func(id string) raft.RPCHeader {
		return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(addressOf(id))}
	}
	answered := make(chan raft.RPCResponse, 1)
	heartbeats.Store(1)
	go (*net.heartbeat.Load())(raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: from("n2"), Term: before}, RespChan: answered})
	<-held
	var vote raft.RequestVoteResponse
	ask := &raft.RequestVoteRequest{RPCHeader: from("n3"), Term: after, LastLogIndex: 100, LastLogTerm: before}
	if err := other.RequestVote("n1", addressOf("n1"), ask, &vote); err != nil || !vote.Granted {
		t.Fatalf("the vote: %+v, %v", vote, err)
	}
	close(release)
	if r := <-answered; r.Response.(*raft.AppendEntriesResponse).Success {
		t.Error("the heartbeat of the earlier term was taken")
	}
	if got, err := l.stable.Term(); got != after || err != nil {
		t.Errorf("the term is %d, %v", got, err)
	}
	select {
	case err := <-lost:
		if !errors.Is(err, ErrOpenAgain) {
			t.Errorf("the lane ended with: %v", err)
		}
	case <-time.After(patience):
		t.Error("the lane goes on")
	}
	l.stop()
	cfg.Connect = func(peer.Elects) (raft.Transport, error) {
		_, net := raft.NewInmemTransport(addressOf("n1"))
		return net, nil
	}
	if term := launch(t, cfg).Status().Term; term != after {
		t.Errorf("the lane is opened again in term %d", term)
	}
}
