package replicate

import "strings"

// Status summarizes a lane on this node.
type Status struct {
	// Role is "leader", "follower", "candidate" or "shutdown".
	Role string
	// Leader is the leader's node id, or "" if none is known.
	Leader string
	// Term is Raft's current term.
	Term uint64
	// First and Last bound the log, and are 0 when it is empty. Floor is the first entry that
	// anything still needs. Applied is the last applied entry. Snapshot is the index of the newest
	// snapshot.
	First, Last, Floor, Applied, Snapshot uint64
	// Bytes is the size of the log. ParkedBytes is the size of the parked records.
	Bytes, ParkedBytes int64
	// Held says why intake is held. It is "" if intake is open or this node does not lead.
	Held string
}

// LogBytes is the size of the log, without deleted entries that are still on disk.
func (l *Lane) LogBytes() int64 { return max(l.store.Bytes()-l.store.BytesBefore(0), 0) }

// Status returns the lane's status on this node.
func (l *Lane) Status() Status {
	s := Status{
		Role: strings.ToLower(l.raft.State().String()), Term: l.raft.CurrentTerm(),
		Floor: l.Floor(), Applied: l.AppliedIndex(), Bytes: l.store.Bytes(), ParkedBytes: l.ParkedBytes(),
	}
	// A candidate has no leader. Raft may still name the node that handed the lead over, if that
	// node's last heartbeat came after the hand-over.
	_, leader := l.raft.LeaderWithID()
	if s.Role != "candidate" {
		s.Leader = string(leader)
	}
	s.Held, _ = l.space.heldReason()
	if newest, ok := l.snapshots.newest(); ok {
		s.Snapshot = newest.Meta.Index
	}
	// A log that fails here has stopped, and has reported that itself.
	s.First, s.Last, _ = bounds(l.store)
	return s
}
