package httpin

import (
	"context"
	"strconv"
	"sync"
	"time"

	"forebay/internal/record"
)

const (
	// epochPoll is how often a writer looks for a new epoch, and epochRetry its pause after the
	// log has refused one.
	epochPoll  = 100 * time.Millisecond
	epochRetry = time.Second
	// orderWait bounds how long a node holds posts back because its file asks for an order that
	// the lanes do not keep yet.
	orderWait = 3 * time.Second
)

// epoch counts how often a receiver's order was turned on or off. Each lane stores it, and it
// never falls. DESIGN.md argues why a key counts once across epochs.
type epoch uint64

func (e epoch) ordered() bool { return e%2 == 1 }

// epochKey names the administrative value that holds a receiver's epoch.
func epochKey(receiver string) string { return "posted.order." + receiver }

func epochIn(lane ValueReader, receiver string) epoch {
	text, found := lane.Value(epochKey(receiver))
	if !found {
		return 0
	}
	n, _ := strconv.ParseUint(text, 10, 64) // only followOrder writes it
	return epoch(n)
}

// newestEpoch is the highest epoch in a node's copies of the lanes.
func newestEpoch(n Node, lanes uint32, receiver string) (newest epoch) {
	for lane := range lanes {
		if c := n.Copy(lane); c != nil {
			newest = max(newest, epochIn(c, receiver))
		}
	}
	return newest
}

// route says which lanes may take a post.
type route struct {
	// fixed says that only lane may. Otherwise any will do.
	fixed bool
	lane  uint32
}

func (p *Post) routeIn(e epoch, lanes uint32) route {
	switch {
	case e.ordered() && p.hasRecordKey():
		return route{true, p.orderedLane(lanes)}
	case p.Keyed:
		return route{true, p.lane(lanes)}
	}
	return route{}
}

// route chooses by the newest epoch that this node knows. It returns false if the post should
// wait, because its order is about to be turned on.
func (r *Router) route(p *Post, lanes uint32) (route, bool) {
	if r.node == nil || lanes == 1 || !p.hasRecordKey() {
		return p.routeIn(0, lanes), true
	}
	e := newestEpoch(r.node, lanes, p.Receiver)
	if !e.ordered() && r.node.Ordered(p.Receiver) {
		if v := r.node.Version(); v < version02 || (v >= version04 && !r.waits.isOver(p.Receiver, e)) {
			return route{}, false
		}
	}
	return p.routeIn(e, lanes), true
}

// epochWaits remembers since when a node waits for the end of each receiver's epoch.
type epochWaits struct {
	mu    sync.Mutex
	waits map[string]epochWait
}

type epochWait struct {
	epoch epoch
	since time.Time
}

// isOver reports whether orderWait has passed since the first call for this epoch.
func (ws *epochWaits) isOver(receiver string, e epoch) bool {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w, known := ws.waits[receiver]
	if !known || w.epoch < e {
		w = epochWait{e, time.Now()}
		ws.waits[receiver] = w
	}
	return time.Since(w.since) >= orderWait
}

// hasEpochs reports whether the order can move a post to another lane.
func (w *Writer) hasEpochs() bool { return w.cfg.Node != nil && w.cfg.Lanes > 1 }

// followOrder brings the lane to the newest epoch of each receiver. Only lane 0 begins an epoch.
// It returns the time until the next call.
func (w *Writer) followOrder(ctx context.Context) time.Duration {
	node := w.cfg.Node
	for _, receiver := range node.Receivers() {
		own := epochIn(w.cfg.Values, receiver)
		e := max(own, newestEpoch(node, w.cfg.Lanes, receiver))
		if w.cfg.Lane == 0 && e.ordered() != node.Ordered(receiver) && node.Version() >= version04 {
			e++
		}
		if e == own {
			continue
		}
		// No block of the old epoch may follow the value in the log. So the blocks in flight end
		// first, and the writer does not go on or stop before it has the value's outcome.
		w.awaitOutcomes()
		logger := w.cfg.Logger.With("receiver", receiver, "lane", w.cfg.Lane)
		switch err := w.cfg.Values.Set(context.WithoutCancel(ctx), epochKey(receiver), strconv.FormatUint(uint64(e), 10)); {
		case err != nil:
			logger.Warn("failed to record the new order setting for HTTP requests in the lane; retrying", "error", err)
			return epochRetry
		case e.ordered():
			logger.Info("HTTP requests are now ordered by record key")
		default:
			logger.Info("HTTP requests are no longer ordered")
		}
	}
	return epochPoll
}

// belongsHere reports whether this lane may store a post of which it has no receipt. If not, it
// returns the answer for the client.
func (w *Writer) belongsHere(q *waiter, at *record.Posted) (Answer, bool) {
	if !w.hasEpochs() || !q.hasRecordKey() {
		return Answer{}, true
	}
	e := epochIn(w.cfg.Values, q.Receiver)
	if to := q.routeIn(e, w.cfg.Lanes); to.fixed && to.lane != w.cfg.Lane {
		return failure(NoLeader, 0, "the order setting has changed, and lane %d or this node has not applied the change yet", w.cfg.Lane), false
	}
	if e == 0 || !q.Keyed {
		return Answer{}, true
	}
	former := q.routeIn(e-1, w.cfg.Lanes).lane
	if former == w.cfg.Lane {
		return Answer{}, true
	}
	// The epoch is read first. A copy that shows it has all receipts of the earlier ones.
	other := w.cfg.Node.Copy(former)
	if other == nil || epochIn(other, q.Receiver) < e {
		return failure(NoLeader, 0, "the leader of lane %d cannot yet determine whether lane %d has already stored this Idempotency-Key: see `forebay status`",
			w.cfg.Lane, former), false
	}
	if receipt, found := other.Receipt(&record.Posted{Receiver: at.Receiver, Clock: other.KeyClock(), Window: at.Window}, q.Key); found {
		return q.answerBy(receipt, former), false
	}
	return Answer{}, true
}
