package lanes

import (
	"context"
	"errors"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/replicate/peer"
	"forebay/replicate/state"
)

// Hub connects to the other nodes. It is nil without [cluster], and until the node listens.
func (s *Set) Hub() *peer.Hub { return s.hub.Load() }

// SetHub changes the result of Hub.
func (s *Set) SetHub(hub *peer.Hub) { s.hub.Store(hub) }

// Clustered tells whether there is a hub.
func (s *Set) Clustered() bool { return s.Hub() != nil }

// ElectionWait bounds the wait for a lane without a leader.
func (s *Set) ElectionWait() time.Duration {
	return forward.ElectionWait + s.config.File.ExtraElectionTime()
}

// AskTimeout bounds a query to another node.
func (s *Set) AskTimeout() time.Duration { return s.config.File.PeerTimeouts().Ask }

// ClusterVersion is the newest version that all nodes know, or 0 while lane 0 is closed. The lanes
// must have been published.
func (s *Set) ClusterVersion() state.Version {
	if l, _ := s.All()[0].View(); l != nil {
		return l.ClusterVersion()
	}
	return 0
}

// Readable refuses an entry that some node of the cluster cannot read yet.
func (s *Set) Readable(entry []byte) error {
	l, _ := s.All()[0].View()
	if l == nil {
		return state.First.Allows(entry)
	}
	return l.ClusterVersion().Allows(entry)
}

// Upgraded fails while a node of the cluster may run a version before 0.3.
func (s *Set) Upgraded() error {
	if s.Clustered() && s.Readable(state.Encode(state.Rewind{})) != nil {
		return errors.New("this operation requires Forebay 0.3 or later on every node; run `forebay operator peers` to check their versions")
	}
	return nil
}

// Router is a forward.Router for operations that run on a value of type L. That type adds to a lane
// whatever else its operations depend on.
type Router[L any] struct {
	set  *Set
	bind func(*Lane) L
}

// NewRouter returns a router that makes the value for a leading lane with bind.
func NewRouter[L any](s *Set, bind func(*Lane) L) Router[L] { return Router[L]{s, bind} }

// Hub implements forward.Router.
func (r Router[L]) Hub() *peer.Hub { return r.set.Hub() }

// ElectionWait implements forward.Router.
func (r Router[L]) ElectionWait() time.Duration { return r.set.ElectionWait() }

// Leader implements forward.Router.
func (r Router[L]) Leader(ctx context.Context, number uint32) (string, error) {
	return r.set.config.Leader(ctx, number)
}

// Leading implements forward.Router.
func (r Router[L]) Leading(number uint32) (none L, _ error) {
	local, err := r.set.At(number)
	if err == nil {
		_, _, err = local.Leading()
	}
	if err != nil {
		return none, err
	}
	return r.bind(local), nil
}

// Operation is a forward.Op with any argument and result.
type Operation[L any] interface {
	Serve(forward.Router[L])
}

// Serve offers operations to the other nodes. There must be a hub.
func (r Router[L]) Serve(operations ...Operation[L]) {
	for _, op := range operations {
		op.Serve(r)
	}
}

// OnAll runs an operation on the leader of each lane in turn, and stops at the first error. The
// operation must be safe to run twice, because a repetition starts at lane 0 again.
func OnAll[L, A, R any](ctx context.Context, r Router[L], op forward.Op[L, A, R], args A) ([]R, error) {
	if _, err := r.set.At(0); err != nil {
		return nil, err
	}
	var results []R
	for _, local := range r.set.All() {
		result, err := op.Retry(ctx, r, local.Number, args)
		if err != nil {
			return results, err
		}
		results = append(results, result)
	}
	return results, nil
}
