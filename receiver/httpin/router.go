package httpin

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"forebay/internal/base/retry"
)

// Cluster tells a [Router] where the lanes are led. Only Dial blocks.
type Cluster interface {
	// Lanes is the number of lanes, or 0 while that is not known.
	Lanes() uint32
	// Leader returns the lane's writer if this node has it. Otherwise it names the other node
	// that leads the lane, or returns "" if it knows none.
	Leader(lane uint32) (local *Writer, node string)
	// Dial opens a stream to the node's [Router.Serve].
	Dial(ctx context.Context, node string) (net.Conn, error)
	// Stopping reports whether this node is being stopped.
	Stopping() bool
}

const (
	// AnswerTimeout bounds the wait for a post's outcome.
	AnswerTimeout = 15 * time.Second
	// leaderWait bounds the attempts while a lane has no leader. An election takes less.
	leaderWait = 5 * time.Second
	// leaderPoll is the pause between two attempts.
	leaderPoll = 50 * time.Millisecond
)

// Router carries posts to the leaders of their lanes.
type Router struct {
	cluster Cluster
	metrics *Metrics
	// incoming bounds the posts from other nodes, to budget bytes.
	incoming *semaphore.Weighted
	budget   int64
	turn     atomic.Uint32

	lifetime context.Context
	end      context.CancelFunc
	readers  sync.WaitGroup
	mu       sync.Mutex
	links    map[string]*link // by node
}

// NewRouter returns a router. Posts from other nodes take about budget bytes at most. Call Close
// when it is no longer needed.
func NewRouter(c Cluster, budget int64, m *Metrics) *Router {
	r := &Router{cluster: c, metrics: m, incoming: semaphore.NewWeighted(budget), budget: budget, links: map[string]*link{}}
	r.lifetime, r.end = context.WithCancel(context.Background())
	return r
}

// Close ends the links to other nodes.
func (r *Router) Close() {
	r.mu.Lock()
	r.end()
	r.mu.Unlock()
	r.readers.Wait()
}

// Send stores a post through the lane's leader, which may be another node. It waits for an
// election, and repeats an attempt only if that cannot store the post twice. It returns soon after
// ctx ends, and within AnswerTimeout.
func (r *Router) Send(ctx context.Context, p *Post) Answer {
	ctx, cancel := context.WithTimeout(ctx, AnswerTimeout)
	defer cancel()
	var doubt *Answer // of an attempt that may have stored the post
	turn, began := r.turn.Add(1), time.Now()
	for attempt := uint32(0); ; attempt++ {
		a, lanes := failure(NoLeader, 0, "the node is starting"), r.cluster.Lanes()
		switch {
		case lanes > 0 && p.Keyed:
			a = r.try(ctx, p.lane(lanes), p)
		case lanes > 0:
			a = r.try(ctx, (turn+attempt)%lanes, p)
		}
		switch {
		case a.Outcome == Stored || a.Outcome == Repeated || a.Outcome == KeyInUse:
			return a
		case a.Outcome == Unknown && !p.Keyed:
			return a
		case a.Outcome == Unknown:
			doubt = &a
		case a.Outcome == NoLeader && !p.Keyed && attempt+1 < lanes:
			continue // another lane may have a leader
		}
		again := a.Outcome == NoLeader || a.Outcome == Unknown
		if !again || r.cluster.Stopping() || time.Since(began) > leaderWait || retry.Sleep(ctx, leaderPoll) != nil {
			if doubt != nil {
				return *doubt
			}
			return a
		}
	}
}

func (r *Router) try(ctx context.Context, lane uint32, p *Post) Answer {
	local, node := r.cluster.Leader(lane)
	switch {
	case local != nil:
		return local.Submit(ctx, p)
	case node == "":
		return noLeader(lane)
	}
	r.metrics.forwarded.WithLabelValues(p.Receiver).Inc()
	// A leader that hangs never answers. A post with a key can go to its successor instead.
	deposed := func() bool {
		local, now := r.cluster.Leader(lane)
		return p.Keyed && (local != nil || now != "" && now != node)
	}
	return r.linkTo(node).send(ctx, lane, p, deposed)
}

func noLeader(lane uint32) Answer {
	return failure(NoLeader, 0, "lane %d has no leader at the moment", lane)
}
