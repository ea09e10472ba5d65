package replicate

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// brokenStable accepts a given number of writes, and then fails.
type brokenStable struct {
	*raft.InmemStore
	left int
}

func (s *brokenStable) Set(key, val []byte) error {
	s.left--
	if s.left < 0 {
		return errDisk
	}
	return s.InmemStore.Set(key, val)
}

func (s *brokenStable) SetUint64(key []byte, val uint64) error {
	s.left--
	if s.left < 0 {
		return errDisk
	}
	return s.InmemStore.SetUint64(key, val)
}

// TestATermOrVoteThatCannotBeWritten: whichever write fails, that is reported once. There is no
// panic and no leader. Raft by itself panics with "failed to save current term".
func TestATermOrVoteThatCannotBeWritten(t *testing.T) {
	for writes := range 3 { // the term, the vote's term, the vote
		stable := &brokenStable{raft.NewInmemStore(), writes}
		logs := raft.NewInmemStore()
		address, transport := raft.NewInmemTransport("")
		conf := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: address}}})
		if err := logs.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: conf}); err != nil {
			t.Fatal(err)
		}
		rc := raft.DefaultConfig()
		rc.LocalID, rc.Logger = "n1", hclog.NewNullLogger()
		rc.HeartbeatTimeout, rc.ElectionTimeout, rc.LeaderLeaseTimeout = singleVoterTimeout, singleVoterTimeout, singleVoterTimeout/2
		reported := make(chan error, 2)
		var begun, done atomic.Int32
		atDisk := func() func() { begun.Add(1); return func() { done.Add(1) } }
		r, err := raft.NewRaft(rc, &raft.MockFSM{}, logs, raftStable{stable, func(err error) { reported <- err }, atDisk}, raft.NewInmemSnapshotStore(), transport)
		if err != nil {
			t.Fatal(err)
		}
		if err := <-reported; !errors.Is(err, errDisk) {
			t.Errorf("after %d writes: reported %v", writes, err)
		}
		if err := r.Shutdown().Error(); err != nil {
			t.Errorf("after %d writes: shutting down: %v", writes, err)
		}
		if want := int32(writes + 1); begun.Load() != want || done.Load() != want {
			t.Errorf("after %d writes: the disk was watched %d times, and %d times to the end", writes, begun.Load(), done.Load())
		}
		if r.State() == raft.Leader {
			t.Errorf("after %d writes: it leads", writes)
		}
		if len(reported) > 0 {
			t.Errorf("after %d writes: reported again: %v", writes, <-reported)
		}
	}
}
