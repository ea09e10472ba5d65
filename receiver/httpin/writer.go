package httpin

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/record"
)

// Limits are those of one receiver, for the whole gateway.
type Limits struct {
	// Records and Bytes are per second. 0 means no limit.
	Records, Bytes float64
	// Window is how long an idempotency key counts. Keys is how many may count at once.
	Window time.Duration
	Keys   int
}

// WriterConfig configures a [Writer]. The fields up to Metrics are required.
type WriterConfig struct {
	Lane, Lanes uint32
	Compression record.Compression
	// Limits returns the limits in force, or false for a receiver that this node does not have.
	Limits func(receiver string) (Limits, bool)
	// Admit books records with back-pressure, or returns how long to wait.
	Admit   func(records int) (retryAfter time.Duration)
	Metrics *Metrics

	// Node lets the lane take part in ordering posts. Values and Logger are required with it.
	Node   Node
	Values ValueLog
	Logger *slog.Logger
}

const (
	// maxInFlight bounds the blocks that wait for their outcome. Later posts share the next one.
	maxInFlight = 4
	// refusedPause is the wait after a refused block. A hand-over refuses all until it ends.
	refusedPause = 10 * time.Millisecond
)

// Writer appends posts to a lane during one term.
type Writer struct {
	cfg WriterConfig
	log Log
	// clockBase is the reading of the key clock at the time began.
	began     time.Time
	clockBase int64
	wake      chan struct{}
	outcomes  chan *appendedBlock

	mu     sync.Mutex
	queue  []*waiter
	closed bool
	meters map[string]*meter // by receiver

	// The other fields belong to Run.
	sealer   *record.Sealer
	runs     []*record.Buffer
	inFlight int
	// next holds the offsets after the blocks in flight, by topic of the log.
	next      map[string]int64
	receivers map[string]*intake
	// refused is set from a refused block until the blocks after it have their outcomes.
	refused bool
	// again holds the posts that go back to the front of the queue.
	again []*waiter
	// doubted holds the keys of the blocks that were in flight when the lead was lost.
	doubted map[record.PostKey]bool
}

// waiter is a post that waits for its answer.
type waiter struct {
	*Post
	ctx    context.Context
	answer chan Answer
	size   int
	// booked says that the rates have counted the post.
	booked bool
	first  int64
}

// appendedBlock is a block on its way into the log.
type appendedBlock struct {
	receiver string
	posts    []*waiter
	err      error
}

// NewWriter returns a writer. The log must have applied all entries of earlier terms.
func NewWriter(cfg WriterConfig, log Log) *Writer {
	return &Writer{
		cfg: cfg, log: log, began: time.Now(), clockBase: log.KeyClock(),
		wake: make(chan struct{}, 1), outcomes: make(chan *appendedBlock, maxInFlight),
		meters: map[string]*meter{}, next: map[string]int64{}, receivers: map[string]*intake{},
		doubted: map[record.PostKey]bool{},
	}
}

// Submit stores a post. It returns soon after ctx ends.
func (w *Writer) Submit(ctx context.Context, p *Post) Answer {
	if !p.plain() && !p.fits() {
		return unfit()
	}
	q := &waiter{Post: p, ctx: ctx, answer: make(chan Answer, 1), size: p.size()}
	w.mu.Lock()
	if w.closed {
		w.mu.Unlock()
		return w.notLeading()
	}
	w.queue = append(w.queue, q)
	w.mu.Unlock()
	select {
	case w.wake <- struct{}{}:
	default:
	}
	select {
	case a := <-q.answer:
		return a
	case <-ctx.Done():
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(w.queue, q); i >= 0 {
		w.queue = slices.Delete(w.queue, i, i+1)
		return w.tooSlow(q)
	}
	return w.unconfirmed()
}

func (w *Writer) unconfirmed() Answer {
	return failure(Unknown, 0, "timed out waiting for lane %d to confirm the records", w.cfg.Lane)
}

func (w *Writer) leadLost() Answer {
	return failure(Unknown, 0, "lane %d lost its leader before the records were confirmed", w.cfg.Lane)
}

func (w *Writer) notLeading() Answer { return noLeader(w.cfg.Lane) }

// tooSlow answers a post that timed out in the queue. A post with a key may be a repeat, and the
// log may have its original or may still get it.
func (w *Writer) tooSlow(q *waiter) Answer {
	if q.Keyed {
		return w.unconfirmed()
	}
	return failure(Unavailable, 0, "timed out waiting for the log of lane %d to accept the records", w.cfg.Lane)
}

// Run appends posts until ctx ends. Every post has its answer when Run returns.
func (w *Writer) Run(ctx context.Context) {
	tick := time.NewTicker(clockPeriod)
	defer tick.Stop()
	var follow <-chan time.Time
	if w.hasEpochs() && len(w.cfg.Node.Receivers()) > 0 {
		follow = time.After(w.followOrder(ctx))
	}
	for ctx.Err() == nil {
		select {
		case <-follow: // also here, because a busy writer may never wait below
			follow = time.After(w.followOrder(ctx))
		default:
		}
		for len(w.outcomes) > 0 { // first, so that a full queue delays no answer
			w.takeOutcome(<-w.outcomes)
		}
		if w.refused && w.inFlight == 0 {
			clear(w.next)
			w.refused = false
			_ = retry.Sleep(ctx, refusedPause)
		}
		if !w.refused && w.inFlight < maxInFlight {
			if posts := w.take(); len(posts) > 0 {
				w.write(ctx, posts)
				continue
			}
		}
		select {
		case b := <-w.outcomes:
			w.takeOutcome(b)
		case <-w.wake:
		case <-follow:
			follow = time.After(w.followOrder(ctx))
		case <-tick.C:
			w.storeClock(ctx)
		case <-ctx.Done():
		}
	}
	w.awaitOutcomes()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, q := range append(w.again, w.queue...) {
		if q.Keyed && w.doubted[q.Key] {
			q.answer <- w.leadLost()
		} else {
			q.answer <- w.notLeading()
		}
	}
	w.closed, w.again, w.queue = true, nil, nil
}

// awaitOutcomes returns when no block is in flight.
func (w *Writer) awaitOutcomes() {
	for w.inFlight > 0 {
		w.takeOutcome(<-w.outcomes)
	}
}

// take removes the posts of the next block from the queue. They all have one receiver. A repeat
// stays in the queue while its original is in flight, so that Submit can remove it.
func (w *Writer) take() []*waiter {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.again) > 0 {
		w.queue, w.again = append(w.again, w.queue...), nil
	}
	var posts []*waiter
	size, full := 0, false
	w.queue = slices.DeleteFunc(w.queue, func(q *waiter) bool {
		if full || (len(posts) > 0 && q.Receiver != posts[0].Receiver) || w.keyInFlight(q) {
			return false
		}
		size += q.blockBytes()
		if full = len(posts) == maxBlockPosts || (len(posts) > 0 && size > maxBlockBytes); !full {
			posts = append(posts, q)
		}
		return !full
	})
	return posts
}

// keyInFlight reports whether a block without an outcome has the post's key.
func (w *Writer) keyInFlight(q *waiter) bool {
	in := w.receivers[q.Receiver]
	return q.Keyed && in != nil && in.keysInFlight[q.Key]
}

// takeOutcome answers the posts of a block, or queues them again if the block was refused.
func (w *Writer) takeOutcome(b *appendedBlock) {
	w.inFlight--
	w.refused = w.refused || b.err != nil
	if errors.Is(b.err, record.ErrRefused) {
		w.giveBack(b.posts)
		return
	}
	records, bytes := 0, 0
	for _, q := range b.posts {
		records, bytes = records+len(q.Values), bytes+q.size
	}
	if b.err == nil {
		w.count(b.receiver, records, bytes)
	}
	for _, q := range b.posts {
		if b.err == nil {
			q.answer <- Answer{Outcome: Stored, Partition: int32(w.cfg.Lane), First: q.first}
		} else {
			q.answer <- w.leadLost()
			w.doubted[q.Key] = true
		}
		w.release(q)
	}
}

// giveBack queues posts again that are certainly not in the log.
func (w *Writer) giveBack(posts []*waiter) {
	for _, q := range posts {
		w.again = append(w.again, q)
		w.release(q)
	}
}

// release ends a post's time in flight.
func (w *Writer) release(q *waiter) {
	if q.Keyed {
		delete(w.receivers[q.Receiver].keysInFlight, q.Key)
	}
}
