package replicate

import (
	"errors"
	"runtime"

	"github.com/hashicorp/raft"
)

// guardedLog is the log that Raft uses in a cluster. Raft panics when it cannot read an entry that
// it must apply, and a panic would end all lanes of the process. guardedLog ends only the calling
// goroutine, so nothing acts on the failed read. The store has already reported the damage, and
// that report ends the lane.
type guardedLog struct {
	Store
	// diverged is called with the index of an applied entry that differs from the leader's.
	diverged func(index uint64)
	// started reports whether NewRaft has returned. Until then GetLog runs on the goroutine of
	// Open, which can handle an error.
	started func() bool
	// logReplaced reports that Raft may ask for entries that are gone. See errLogReplaced.
	logReplaced func() bool
	// stopRaft stops all goroutines of Raft. They would wait for ever for the one that ended.
	stopRaft func()
}

// GetLog implements raft.LogStore. It does not return after damage.
func (s guardedLog) GetLog(index uint64, out *raft.Log) error {
	err := s.Store.GetLog(index, out)
	if err != nil && (!errors.Is(err, raft.ErrLogNotFound) || s.logReplaced()) && s.started() {
		s.stopRaft()
		runtime.Goexit()
	}
	return err
}

// ErrDiverged says that this node has applied entries that the other nodes do not have. They were
// recovered from a disk that knew less (forebay operator recover). The entries that only this node
// has are given up.
var ErrDiverged = errors.New("the log has diverged: it contains entries that the other nodes have discarded")

// DeleteRange implements raft.LogStore. The store refuses to delete applied entries at the end of
// the log. Raft asks for that only if this node has diverged.
func (s guardedLog) DeleteRange(first, last uint64) error {
	begin, err1 := s.FirstIndex()
	err := errors.Join(err1, s.Store.DeleteRange(first, last))
	if err != nil && first > begin {
		s.diverged(first)
	}
	return err
}
