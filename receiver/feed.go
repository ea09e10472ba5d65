package receiver

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
	"forebay/receiver/recordset"
)

// feed is the buffer between a partition's fetcher and its claim. It holds the fetch position and
// the chunks that the claim has not taken yet.
type feed struct {
	key
	id   record.TopicID
	wake chan struct{} // a chunk waits for the claim; capacity 1

	mu          sync.Mutex
	chunks      []chunk
	buffered    int // bytes in chunks, and in the chunk that the claim is working on
	next        int64
	epoch       int32            // of the last batch before next, or recordset.NoEpoch
	leader      kafkaconn.Leader // the broker to ask, if hasLeader
	hasLeader   bool
	askedLeader kafkaconn.Leader // the leader that the last request went to
	requested   bool             // a request is under way
	stopped     bool             // fetch nothing until the claim calls restart
	partial     bool             // a whole batch was due and did not come: ask for it first
	failure     error            // of the last fetch
	refusal     refusal
	compare     comparison
	follower    follower
	busyUntil   time.Time // the rate caps keep the claim at its chunk at least until then

	askedBytes int  // the partition's limit in the last request
	batchBytes int  // what a request must allow for one batch, as far as responses have shown
	excerpted  bool // the only chunk is an excerpt: fetch nothing until it is done

	alone    bool          // ask for this partition in requests of its own
	wait     time.Duration // how long the broker may take for such a request
	retryAt  time.Time     // the earliest time for the next such request
	failures int           // how many of them in a row have failed

	oldest       int64     // Kafka's oldest offset, as last heard
	high, stable int64     // high watermark and last stable offset in the last response
	answered     time.Time // when that response came
	byLeader     bool      // it came from the leader
	openSince    time.Time // since when reading waits at that stable offset, or zero
}

// refusal is a series of errors that are usual while a partition's leader changes.
type refusal struct {
	err         error // the last one; nil if the last response had none
	first, last time.Time
}

// longRefusal is the duration from which a refusal counts as a failure.
const longRefusal = 5 * time.Second

// chunk is one partition's data from one response.
type chunk struct {
	set     []byte
	aborted aborted
	size    int             // bytes that are freed with it
	from    *sharedResponse // or nil
	compare bool            // it is the answer to a comparison
}

func newFeed(k key, pos record.Position, epoch int32) *feed {
	return &feed{
		key: k, id: pos.TopicID, next: pos.Next, epoch: epoch, wake: make(chan struct{}, 1),
		high: -1, stable: -1,
	}
}

// fetchedFrom reports whether b fetches this partition. The caller holds the lock.
func (f *feed) fetchedFrom(b *fetcher) bool {
	return f.hasLeader && f.source() == b.id && !f.stopped
}

// outdated reports whether the broker changed, the feed restarted, or a comparison became due
// since the last request. The caller holds the lock.
func (f *feed) outdated() bool {
	return f.leader != f.askedLeader || f.follower.active != f.follower.asked || f.stopped || f.compare.phase == compareDue
}

// fail records why a fetch failed. The next response clears it.
func (f *feed) fail(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failure, f.refusal = err, refusal{}
}

// refused records an error of a refusal, and reports whether the refusal is long.
func (f *feed) refused(err error, now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.refusal.err == nil {
		f.refusal.first = now
	}
	f.refusal.err, f.refusal.last = err, now
	return now.Sub(f.refusal.first) > longRefusal
}

// failing returns why the partition is not fetched, or nil.
func (f *feed) failing() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.refusal.err == nil {
		return f.failure
	}
	until := f.refusal.last
	if !f.hasLeader {
		until = time.Now() // no fetch is sent while the search for a leader lasts
	}
	if until.Sub(f.refusal.first) <= longRefusal {
		return f.failure
	}
	return fmt.Errorf("no broker has accepted a fetch request since %s; the last request went to broker %d with leader epoch %d: %w",
		f.refusal.first.UTC().Format(time.RFC3339), f.leader.Broker, f.leader.Epoch, f.refusal.err)
}

// nextOffset returns the offset that is fetched next.
func (f *feed) nextOffset() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.fetchOffset()
}

// size returns the buffered bytes.
func (f *feed) size() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.buffered
}

// take returns the next chunk, or false if there is none.
func (f *feed) take() (chunk, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.chunks) == 0 {
		return chunk{}, false
	}
	c := f.chunks[0]
	if f.chunks = slices.Delete(f.chunks, 0, 1); len(f.chunks) > 0 {
		notify(f.wake)
	}
	return c, true
}

// done releases a chunk that was taken.
func (f *feed) done(c chunk) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.buffered, f.excerpted, f.busyUntil = f.buffered-c.size, false, time.Time{}
	c.from.release()
}

// restart drops the buffered chunks and returns their size. Fetching resumes at next, unless stop
// is set. It resumes at the leader, because only a follower's copy may be damaged.
func (f *feed) restart(next int64, stop bool) (dropped int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.follower.doubted = true
	if f.follower.active {
		f.follower.leave(time.Now())
	}
	return f.drop(next, stop)
}

// replace puts an excerpt in the place of the buffered chunks. It returns the change in size.
func (f *feed) replace(e *excerpt) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	dropped, size := f.drop(e.next, false), len(e.batch)
	f.chunks, f.buffered, f.excerpted = []chunk{{set: e.batch, size: size}}, f.buffered+size, true
	notify(f.wake)
	return size - dropped
}

// drop is restart for a caller that holds the lock.
func (f *feed) drop(next int64, stop bool) (dropped int) {
	for _, c := range f.chunks {
		dropped += c.size
		c.from.release()
	}
	f.buffered -= dropped
	f.chunks, f.next, f.stopped = nil, next, stop
	f.askedLeader = kafkaconn.Leader{Broker: -1} // discards the response to a request under way
	return dropped
}

// add buffers the whole batches of a response, and returns their size.
func (f *feed) add(part *kmsg.FetchResponseTopicPartition, from *sharedResponse, now time.Time) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.outdated() {
		return 0
	}
	f.refusal.err = nil
	if !f.alone { // otherwise answeredAlone decides
		f.failure = nil
	}
	if part.LogStartOffset >= 0 && !f.follower.active {
		f.oldest = part.LogStartOffset
	}
	wasHigh, wasStable := f.high, f.stable
	f.high, f.stable, f.answered, f.byLeader = part.HighWatermark, part.LastStableOffset, now, !f.follower.active
	if f.stable < 0 {
		f.stable = f.high
	} else if f.high == wasHigh { // a fetch session does not report a new stable offset alone
		f.stable = max(f.stable, wasStable)
	}
	set := part.RecordBatches
	if f.compare.phase == comparePutOff && len(set) > 0 {
		f.compare.phase = compareDue
		notify(f.wake)
		return 0
	}
	size, next := 0, f.next
	for size < len(set) {
		h, err := recordset.Next(set[size:])
		if errors.Is(err, recordset.ErrPartial) {
			break
		}
		if err != nil { // the claim hits the same error, and handles it
			size, f.stopped = len(set), true
			break
		}
		size, f.batchBytes = size+h.Size, max(f.batchBytes, h.Size)
		next = max(next, h.Last+1)
		f.epoch = max(f.epoch, h.Epoch)
	}
	f.partial = size == 0 && len(set) > 0
	f.next = next
	if size > 0 || next >= f.stable {
		f.follower.doubted = false
	}
	switch held := next >= f.stable && f.stable < f.high; {
	case !held:
		f.openSince = time.Time{}
	case f.openSince.IsZero(), f.stable != wasStable:
		f.openSince = now
	}
	compare := f.compare.phase == compareAsked
	if compare && size > 0 {
		f.compare = comparison{at: now}
	}
	if size == 0 {
		return 0
	}
	f.chunks = append(f.chunks, chunk{set: set[:size:size], aborted: abortedOf(part), size: size, from: from.hold(), compare: compare})
	f.buffered += size
	notify(f.wake)
	return size
}

// openTransaction returns how many offsets an open transaction holds back, and since when.
func (f *feed) openTransaction() (behind int64, since time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.high - f.stable, f.openSince
}

// openFor returns for how long responses have shown the same open transaction. It does not count
// the time since the last response, because a full feed is not fetched.
func (f *feed) openFor() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.openSince.IsZero() {
		return 0
	}
	return f.answered.Sub(f.openSince)
}
