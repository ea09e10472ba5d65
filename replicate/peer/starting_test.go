package peer

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestALaneThatStartsRefusesVotesWithoutAWarning(t *testing.T) {
	n1 := openHub(t, "n1", nil)
	n1.SetPeer("n2", "127.0.0.1:1")
	transport, err := n1.Transport(0, func(bool) bool { return false })
	if err != nil {
		t.Fatal(err)
	}
	n2 := rawClient(t, n1, Identity{"n2", incarnationOf("n2", 1)})
	refused := func(reason error, warnings int) {
		t.Helper()
		request := &raft.RequestPreVoteRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: []byte("n2")}, Term: 1}
		mustFail(t, n2.RequestPreVote("n1", AddressOf(n1.ID()), request, &raft.RequestPreVoteResponse{}), reason.Error())
		if got := n1.log.count("node is excluded from the lane"); got != warnings {
			t.Errorf("%d warnings, want %d", got, warnings)
		}
	}
	refused(errStarting, 0)
	transport.Consumer() // Raft has read the log, and is not named in it
	refused(ErrKeptOut, 1)
}
