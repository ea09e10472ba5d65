package replicate

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"forebay/replicate/peer"
)

// Member is a node in a lane's configuration, together with its data directory.
type Member = peer.Server

// changeTimeout bounds the wait until a change of members is proposed. The caller's context bounds
// the wait for the commit.
const changeTimeout = 5 * time.Second

// configuration returns the configuration that Raft uses: the newest, committed or not. It is
// empty until Raft has started.
func (l *Lane) configuration() raft.Configuration {
	r := l.running.Load()
	if r == nil {
		return raft.Configuration{}
	}
	return r.GetConfiguration().Configuration()
}

// Elects reports whether this node's own log names this data directory as a voter.
func (l *Lane) Elects() bool { return peer.IsVoter(l.configuration(), l.cfg.self()) }

// mayElect is the transport's peer.Elects. A member without a vote may still answer a candidate,
// because the candidate may already know of its promotion.
func (l *Lane) mayElect(asked bool) bool {
	return l.Elects() || (asked && peer.IsMember(l.configuration(), l.cfg.self()))
}

// Members lists the members by the newest configuration in this node's log, in the order in which
// they joined. The incarnation is zero if the address has none, as in a log of version 0.1.
func (l *Lane) Members() []Member { return peer.ServersOf(l.configuration()) }

// Learn, Promote and Remove work only on the leader. On other nodes their error wraps
// record.ErrLeadLost. A nil error means that the change is committed. After an error it may still
// be committed. Raft makes one change at a time.

// Learn adds a data directory without a vote, so that it catches up.
//
// If the lane has another directory under the same node id, Learn removes that one first. Its
// acknowledgements then no longer count. A demotion would not do: Raft would keep the backoff of
// the failing peer, which is up to 10 s.
func (l *Lane) Learn(ctx context.Context, who peer.Identity) error {
	for _, m := range l.Members() {
		if m.Node == who.Node && m.Identity != who {
			if err := l.Remove(ctx, who.Node); err != nil {
				return err
			}
		}
	}
	err := l.changeMembers(ctx, func(r *raft.Raft) raft.Future {
		return r.AddNonvoter(raft.ServerID(who.Node), peer.AddressOf(who), 0, changeTimeout)
	})
	if err != nil {
		return fmt.Errorf("adding %s as a non-voter: %w", who, err)
	}
	return nil
}

// Promote gives a data directory its vote. It must have caught up.
func (l *Lane) Promote(ctx context.Context, who peer.Identity) error {
	err := l.changeMembers(ctx, func(r *raft.Raft) raft.Future {
		return r.AddVoter(raft.ServerID(who.Node), peer.AddressOf(who), 0, changeTimeout)
	})
	if err != nil {
		return fmt.Errorf("promoting %s to a voter: %w", who, err)
	}
	return nil
}

// Remove takes a node out of the lane.
func (l *Lane) Remove(ctx context.Context, node string) error {
	if err := l.changeMembers(ctx, func(r *raft.Raft) raft.Future { return r.RemoveServer(raft.ServerID(node), 0, changeTimeout) }); err != nil {
		return fmt.Errorf("removing %s: %w", node, err)
	}
	return nil
}

func (l *Lane) changeMembers(ctx context.Context, start func(*raft.Raft) raft.Future) error {
	_, err := l.await(ctx, ctx, func() raft.Future { return start(l.raft) }, func() {})
	return err
}
