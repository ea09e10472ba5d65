package replicate

import (
	"errors"
	"fmt"
	"runtime"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/lanefile"
)

// raftStable wraps the stable store for Raft. Raft panics if it cannot write its term, and carries
// on if it cannot write a vote. So raftStable never returns an error of a write. It reports the
// error and ends the calling goroutine, whose deferred calls answer the open proposals. The node
// must then end, and keeps its old term and vote.
type raftStable struct {
	raft.StableStore
	failed func(error)
	atDisk func() (done func())
}

// Set implements raft.StableStore. It does not return after an error.
func (s raftStable) Set(key, val []byte) error {
	return s.must(func() error { return s.StableStore.Set(key, val) })
}

// SetUint64 implements raft.StableStore. It does not return after an error. It skips a value that
// is stored already. So NewRaft writes nothing, and cannot end its caller's goroutine.
func (s raftStable) SetUint64(key []byte, val uint64) error {
	if old, err := s.GetUint64(key); err == nil && old == val {
		return nil
	}
	return s.must(func() error { return s.StableStore.SetUint64(key, val) })
}

func (s raftStable) must(write func() error) error {
	done := s.atDisk()
	err := write()
	done()
	if err != nil {
		s.failed(err)
		runtime.Goexit()
	}
	return nil
}

// unstable ends the node because its term or vote cannot be stored.
//
// If the term would have fallen, it ends only the lane. Raft handles heartbeats outside its main
// loop, and the main loop may have voted in a later term meanwhile. With the earlier term the node
// would acknowledge entries of a leader that it has voted out.
func (l *Lane) unstable(err error) {
	if errors.Is(err, lanefile.ErrTermFalls) {
		l.lost.Do(func() { l.cfg.Lost(fmt.Errorf("%w: %w", ErrOpenAgain, err)) })
		if l.running.Load() != nil {
			l.stopRaft()
		}
		return
	}
	l.lost.Do(func() {
		l.cfg.Lost(fmt.Errorf("cannot persist the lane's Raft term or vote: %w; fix the disk and restart the node", err))
	})
}
