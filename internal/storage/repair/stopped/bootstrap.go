package stopped

import (
	"github.com/hashicorp/raft"

	"forebay/internal/storage/lanefile"
	"forebay/replicate/peer"
	"forebay/replicate/state"
)

// Bootstrap writes the first entries of an empty lane, with this node as its only voter. All entries
// get the given term. It refuses entries that the state machine would refuse. c.At and c.Has are
// not used. After an error or a crash, the lane's directory must be emptied.
func Bootstrap(c RecoverConfig, term uint64, entries [][]byte) error {
	voters := peer.ConfigurationOf([]peer.Identity{{Node: c.NodeID, Incarnation: c.Incarnation}})
	logs := []*raft.Log{{Index: 1, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(voters)}}
	st := state.New()
	for _, entry := range entries {
		l := &raft.Log{Index: uint64(len(logs)) + 1, Term: term, Type: raft.LogCommand, Data: entry}
		if err := st.Apply(l.Index, entry).Err; err != nil {
			return err
		}
		logs = append(logs, l)
	}
	// A term is stored before any entry of that term.
	if err := lanefile.MakeStable(c.Dir, lanefile.Owner{Node: c.NodeID, Gateway: c.Gateway, Lane: c.Lane}, term); err != nil {
		return err
	}
	return c.Store.StoreLogs(logs)
}
