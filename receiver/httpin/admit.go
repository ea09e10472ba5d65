package httpin

import (
	"context"
	"time"

	"forebay/internal/base/hold"
	"forebay/internal/record"
)

// heldRetry is how long a client is told to wait if the duration of the cause is unknown.
const heldRetry = 5 * time.Second

const (
	tooNew     = "cannot accept records over HTTP until every node in the cluster runs Forebay 0.3 or later: upgrade the remaining nodes"
	unrecorded = "cannot accept records over HTTP until the cluster has recorded its version: " +
		"run `forebay operator peers` to check that every node is up and runs Forebay 0.3 or later"
)

// Values of Status.HeldBy. Each names a limit that can hold a receiver back.
const (
	HeldByRate         = "maxRate"
	HeldByBytesRate    = "maxBytesRate"
	HeldByKeys         = "maxKeys"
	HeldByBackpressure = "backpressure"
)

// intake is what the writer knows of one receiver.
type intake struct {
	records, bytes bucket
	// keysInFlight holds the keys that are in a block without an outcome.
	keysInFlight map[record.PostKey]bool
}

// bucket is a rate with a burst of one second. A post may overdraw it, so that even the largest
// post can pass. Later posts wait until the debt is paid.
type bucket struct {
	balance float64
	at      time.Time
}

// wait returns how long a post must wait at this rate. A rate of 0 is no limit.
func (b *bucket) wait(now time.Time, rate float64) time.Duration {
	if rate <= 0 {
		*b = bucket{}
		return 0
	}
	if b.at.IsZero() {
		b.balance, b.at = rate, now
	}
	b.balance, b.at = min(rate, b.balance+now.Sub(b.at).Seconds()*rate), now
	if b.balance > 0 {
		return 0
	}
	return time.Duration(-b.balance/rate*float64(time.Second)) + time.Millisecond
}

// admit returns the posts that go into the next block. It answers the others, or lets them wait
// for their originals. A repeat is recognised before any limit applies.
func (w *Writer) admit(ctx context.Context, posts []*waiter, limits Limits, at *record.Posted) []*waiter {
	in := w.receivers[at.Receiver]
	if in == nil {
		in = &intake{keysInFlight: map[record.PostKey]bool{}}
		w.receivers[at.Receiver] = in
	}
	closed, open := w.isOpen()
	admitted := posts[:0]
	for _, q := range posts {
		if q.ctx.Err() != nil {
			q.answer <- w.tooSlow(q)
			continue
		}
		if w.keyInFlight(q) { // the original is in this block
			w.again = append(w.again, q)
			continue
		}
		a, ok := w.isNew(q, at)
		if ok {
			a, ok = w.belongsHere(q, at)
		}
		if ok && !open {
			a, ok = closed, false
		}
		if ok {
			a, ok = w.locate(ctx, q)
		}
		if ok && q.Keyed {
			a, ok = w.roomForKey(in, limits, at)
		}
		if ok && !q.booked {
			a, ok = w.book(in, q, limits)
		}
		if !ok {
			q.answer <- a
			continue
		}
		if q.Keyed {
			in.keysInFlight[q.Key] = true
		}
		admitted = append(admitted, q)
	}
	return admitted
}

// isOpen reports whether the lane takes posts at all. If not, it returns the answer for them.
func (w *Writer) isOpen() (Answer, bool) {
	if w.lacksVersion() {
		return noVersion(), false
	}
	if w.log.TakesPosts() != nil {
		return failure(Unavailable, heldRetry, tooNew), false
	}
	switch reason, _ := w.log.Held(); reason {
	case "":
		return Answer{}, true
	case hold.Drain:
		return failure(Unavailable, heldRetry, "the gateway was drained by an operator and is not currently accepting records"), false
	default:
		return failure(Unavailable, heldRetry, "the log is out of space (%s): see `forebay status`", reason), false
	}
}

func (w *Writer) lacksVersion() bool { return w.cfg.Node != nil && w.cfg.Node.Version() < version02 }

// noVersion makes the router try again. A new cluster records its version soon after it is ready.
func noVersion() Answer {
	return failure(NoLeader, 0, "the cluster version is not known yet: if this persists, see `forebay status`")
}

// isNew reports whether a post is new. If the log already has the post's key, it returns false and
// the answer for the client.
func (w *Writer) isNew(q *waiter, at *record.Posted) (Answer, bool) {
	if !q.Keyed {
		return Answer{}, true
	}
	if receipt, found := w.log.Receipt(at, q.Key); found {
		return q.answerBy(receipt, w.cfg.Lane), false
	}
	return Answer{}, true
}

// roomForKey refuses a new key while the lane's share of the key limit is used up. No key is
// forgotten early.
func (w *Writer) roomForKey(in *intake, limits Limits, at *record.Posted) (Answer, bool) {
	share := (limits.Keys + int(w.cfg.Lanes) - 1) / int(w.cfg.Lanes)
	count, next := w.log.Receipts(at)
	if count+len(in.keysInFlight) < share {
		return Answer{}, true
	}
	w.hold(at.Receiver, HeldByKeys)
	return failure(Limited, time.Duration(next)*time.Millisecond,
		"too many idempotency keys within %s: send more records per request, raise maxKeys (currently %d), or shorten keyWindow", limits.Window, limits.Keys), false
}

// book counts a post against the lane's share of the rates.
func (w *Writer) book(in *intake, q *waiter, limits Limits) (Answer, bool) {
	now, lanes := time.Now(), float64(w.cfg.Lanes)
	if wait := in.records.wait(now, limits.Records/lanes); wait > 0 {
		w.hold(q.Receiver, HeldByRate)
		return failure(Limited, wait, "rate limit exceeded: the receiver's maxRate is %.0f records per second", limits.Records), false
	}
	if wait := in.bytes.wait(now, limits.Bytes/lanes); wait > 0 {
		w.hold(q.Receiver, HeldByBytesRate)
		return failure(Limited, wait, "rate limit exceeded: the receiver's maxBytesRate is %.0f bytes per second", limits.Bytes), false
	}
	if wait := w.cfg.Admit(len(q.Values)); wait > 0 {
		w.hold(q.Receiver, HeldByBackpressure)
		return failure(Limited, wait, "rate limit exceeded: records are arriving faster than the sinks can accept them"), false
	}
	in.records.balance -= float64(len(q.Values))
	in.bytes.balance -= float64(q.size)
	q.booked = true
	return Answer{}, true
}
