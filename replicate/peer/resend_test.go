package peer

import (
	"errors"
	"net"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"
)

// resettingListener accepts connections whose Close sends a reset. A socket does the same when it
// is closed with a request unread.
type resettingListener struct{ net.Listener }

func (l resettingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if tcp, ok := conn.(*net.TCPConn); ok {
		err = errors.Join(err, tcp.SetLinger(0))
	}
	return conn, err
}

// The stream is reset while the sender waits for the answer.
func TestARequestIsResentAfterAReset(t *testing.T) {
	n1 := openHub(t, "n1", func(c *Config) { c.Listener = resettingListener{c.Listener} })
	n2 := openHub(t, "n2", nil)
	connectAll(n1, n2)
	to, err := n1.Transport(0, everybody)
	if err != nil {
		t.Fatal(err)
	}
	var arrived atomic.Int32
	to.SetHeartbeatHandler(func(rpc raft.RPC) {
		if arrived.Add(1) == 1 {
			for _, s := range n1.streams.matching(func(s *stream) bool { return s.purpose == forRaft }) {
				_ = s.Close()
			}
		}
		rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil)
	})
	from, err := n2.Transport(0, everybody)
	if err != nil {
		t.Fatal(err)
	}
	req := raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ID: []byte("n2"), Addr: []byte("n2")}, Term: 1}
	var resp raft.AppendEntriesResponse
	if err := from.AppendEntries("n1", "n1", &req, &resp); err != nil || !resp.Success {
		t.Fatalf("the answer is %+v, %v", resp, err)
	}
	if n := arrived.Load(); n != 2 {
		t.Errorf("the request arrived %d times, want 2", n)
	}
}
