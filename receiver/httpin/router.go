package httpin

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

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
	// ExtraElectionTime lengthens the waits of Send, for a cluster whose election timeout is above
	// the default. Set it before the first Send.
	ExtraElectionTime time.Duration

	cluster Cluster
	metrics *Metrics
	// incoming bounds the posts from other nodes, to budget bytes.
	incoming *semaphore.Weighted
	budget   int64
	turn     atomic.Uint32

	// node and logger are nil without UseNode.
	node   Node
	logger *slog.Logger
	waits  epochWaits
	// stripped counts the posts that were stored without their headers, for the warning.
	stripped atomic.Int64
	warn     rate.Sometimes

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

// UseNode lets the router order posts, and allow for nodes of an older release. Call it before the
// first Send, and give every [Writer] a node too.
func (r *Router) UseNode(n Node, logger *slog.Logger) {
	r.node, r.logger = n, logger
	r.waits.waits, r.warn.Interval = map[string]epochWait{}, time.Minute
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
// ctx ends, and within AnswerTimeout plus ExtraElectionTime.
func (r *Router) Send(ctx context.Context, p *Post) Answer {
	if !p.plain() && !p.fits() {
		return unfit()
	}
	ctx, cancel := context.WithTimeout(ctx, AnswerTimeout+r.ExtraElectionTime)
	defer cancel()
	var doubt *Answer // of an attempt that may have stored the post
	turn, began := r.turn.Add(1), time.Now()
	for attempt := uint32(0); ; attempt++ {
		a, untried := r.attempt(ctx, p, turn, attempt)
		switch {
		case a.Outcome == Stored || a.Outcome == Repeated || a.Outcome == KeyInUse:
			return a
		case a.Outcome == Unknown && !p.Keyed:
			return a
		case a.Outcome == Unknown:
			doubt = &a
		case a.Outcome == NoLeader && untried:
			continue // another lane may have a leader
		}
		again := a.Outcome == NoLeader || a.Outcome == Unknown
		if !again || r.cluster.Stopping() || time.Since(began) > leaderWait+r.ExtraElectionTime || retry.Sleep(ctx, leaderPoll) != nil {
			if doubt != nil {
				return *doubt
			}
			return a
		}
	}
}

// attempt offers a post to one lane. untried says that another lane may take it, and has not had
// its turn.
func (r *Router) attempt(ctx context.Context, p *Post, turn, attempt uint32) (a Answer, untried bool) {
	lanes := r.cluster.Lanes()
	if lanes == 0 {
		return failure(NoLeader, 0, "the node is starting"), false
	}
	to, ready := r.route(p, lanes)
	if !ready {
		return failure(NoLeader, 0, "the lanes are not yet ready to preserve the order of requests: if this persists, see `forebay status`"), false
	}
	if !to.fixed {
		to.lane, untried = (turn+attempt)%lanes, attempt+1 < lanes
	}
	switch local, node := r.cluster.Leader(to.lane); {
	case local != nil:
		a = local.Submit(ctx, p)
	case node == "":
		a = noLeader(to.lane)
	case p.plain() || r.node == nil || r.node.Version() >= version04:
		a = r.forward(ctx, node, to.lane, p)
	default:
		// The cluster's version is no proof of an old node: this node's copy lags after a start.
		switch v := r.node.VersionOf(node); {
		case v >= version04:
			a = r.forward(ctx, node, to.lane, p)
		case v == 0 || untried: // another lane's leader may take the post whole
			a = noLeader(to.lane)
		default:
			a = r.forwardToOld(ctx, node, to.lane, p)
		}
	}
	return a, untried
}

// forwardToOld handles a post that is not plain while the other node runs 0.3. If 0.3 would
// have stored its records, they are stored as by 0.3: without headers.
func (r *Router) forwardToOld(ctx context.Context, node string, lane uint32, p *Post) Answer {
	if p.RecordKeys != nil || !slices.ContainsFunc(p.Values, func(v []byte) bool { return len(v) > 0 }) {
		return failure(NoLeader, heldRetry, "cannot forward these records to node %s, the leader of lane %d, until every node runs Forebay 0.4 or later: upgrade the remaining nodes",
			node, lane)
	}
	bare := *p
	bare.Headers = nil
	a := r.forward(ctx, node, lane, &bare)
	if a.Outcome == Stored || a.Outcome == Unknown {
		posts := r.stripped.Add(1)
		r.warn.Do(func() {
			r.logger.Warn("records forwarded to an older node lose their headers until every node runs Forebay 0.4 or later; upgrade the remaining nodes",
				"receiver", p.Receiver, "posts", posts)
		})
	}
	return a
}

func (r *Router) forward(ctx context.Context, node string, lane uint32, p *Post) Answer {
	r.metrics.forwarded.WithLabelValues(p.Receiver).Inc()
	// A leader that hangs never answers. A post with a key can go to its successor instead.
	deposed := func() bool {
		local, now := r.cluster.Leader(lane)
		return p.Keyed && (local != nil || (now != "" && now != node))
	}
	return r.linkTo(node).send(ctx, lane, p, deposed)
}

func noLeader(lane uint32) Answer {
	return failure(NoLeader, 0, "lane %d currently has no leader", lane)
}
