package replicate

import (
	"io"

	"github.com/hashicorp/raft"
)

// This file keeps Raft from installing a snapshot of entries that this node already has. Raft
// would drop the later entries, although the leader may have counted them for a majority.
// See DESIGN.md, "A snapshot that comes late".

// filteredTransport gives Raft the requests that filterRequests has passed.
type filteredTransport struct {
	raft.Transport
	requests <-chan raft.RPC
}

// Consumer implements raft.Transport.
func (t filteredTransport) Consumer() <-chan raft.RPC { return t.requests }

// withRequests returns the transport with another source of incoming requests. The result keeps
// the optional pre-vote. It has no Close, because the lane closes the transport itself.
func withRequests(transport raft.Transport, requests <-chan raft.RPC) raft.Transport {
	filtered := filteredTransport{transport, requests}
	if preVote, ok := transport.(raft.WithPreVote); ok {
		return struct {
			filteredTransport
			raft.WithPreVote
		}{filtered, preVote}
	}
	return filtered
}

// filterRequests passes the requests of other nodes to Raft, in order, until Raft stops.
// toRaft must be unbuffered: see awaitMainLoop.
func (l *Lane) filterRequests(incoming <-chan raft.RPC, toRaft chan<- raft.RPC) {
	for {
		var rpc raft.RPC
		select {
		case rpc = <-incoming:
		case <-l.raftStopping:
			return
		}
		switch req := rpc.Command.(type) {
		case *raft.AppendEntriesRequest:
			rpc.Command = l.withoutDeleted(req)
		case *raft.InstallSnapshotRequest:
			if !l.awaitMainLoop(toRaft, req.RPCHeader) {
				return
			}
			if l.answerStale(rpc, req) {
				continue
			}
		}
		select {
		case toRaft <- rpc:
		case <-l.raftStopping:
			return
		}
	}
}

// awaitMainLoop waits until Raft has finished all earlier requests, so that the log shows their
// entries. It sends a request of term 0, which Raft ignores. The main loop takes one request at a
// time, so it takes this one only after the others. The result is false if Raft stops.
func (l *Lane) awaitMainLoop(toRaft chan<- raft.RPC, from raft.RPCHeader) bool {
	ignored := raft.RPC{
		Command:  &raft.AppendEntriesRequest{RPCHeader: from},
		RespChan: make(chan raft.RPCResponse, 1),
	}
	select {
	case toRaft <- ignored:
		return true
	case <-l.raftStopping:
		return false
	}
}

// answerStale answers a snapshot as installed if this node already has its entries. It reports
// whether it has answered.
func (l *Lane) answerStale(rpc raft.RPC, req *raft.InstallSnapshotRequest) bool {
	has, err := l.hasEntry(req.LastLogIndex, req.LastLogTerm)
	if (err == nil && !has) || req.Term < l.raft.CurrentTerm() {
		return false
	}
	// The data must leave the stream before the next request can be read from it.
	_, drainErr := io.Copy(io.Discard, rpc.Reader)
	if err == nil {
		err = drainErr
	}
	rpc.Respond(&raft.InstallSnapshotResponse{Term: req.Term, Success: err == nil}, err)
	return true
}

// hasEntry reports whether this node has a committed entry, in its log or in a snapshot.
func (l *Lane) hasEntry(index, term uint64) (bool, error) {
	first, last, err := bounds(l.store)
	if err != nil {
		return false, err
	}
	if deleted, snapshot := l.deletedUpTo(first); index <= deleted {
		// Terms never fall within a log. So an entry of a later term is not one of ours.
		return term <= snapshot.Term, nil
	}
	return logHolds(l.store, first, last, index, term)
}

// deletedUpTo returns the last entry that is applied and no longer in the log, and the newest
// snapshot, which covers it. first is the log's first entry, or 0 if the log is empty.
func (l *Lane) deletedUpTo(first uint64) (uint64, raft.SnapshotMeta) {
	newest, _ := l.snapshots.newest()
	deleted := min(l.machine.applied.Load(), newest.Meta.Index)
	if first > 0 {
		deleted = min(deleted, first-1)
	}
	return deleted, newest.Meta
}

// withoutDeleted removes the entries that this node has applied and deleted from a request. Raft
// would refuse the request, because it cannot compare them with its log. req is not changed.
func (l *Lane) withoutDeleted(req *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	first, err := l.store.FirstIndex()
	if err != nil || (first > 0 && req.PrevLogEntry >= first) {
		return req
	}
	deleted, snapshot := l.deletedUpTo(first)
	if deleted == 0 || req.PrevLogEntry > deleted || req.PrevLogTerm > snapshot.Term || req.Term < l.raft.CurrentTerm() {
		return req
	}
	for _, e := range req.Entries {
		if e.Index <= snapshot.Index && e.Term > snapshot.Term {
			l.diverged(e.Index)
			return req
		}
	}
	sent := uint64(len(req.Entries))
	rest := *req
	rest.Entries = req.Entries[min(deleted-req.PrevLogEntry, sent):]
	// The rest follows committed entries, which every leader has. 0 turns Raft's comparison off.
	rest.PrevLogEntry, rest.PrevLogTerm = 0, 0
	// Raft would commit its own entries up to this index, even those that it has not compared.
	rest.LeaderCommitIndex = min(req.LeaderCommitIndex, req.PrevLogEntry+sent)
	return &rest
}
