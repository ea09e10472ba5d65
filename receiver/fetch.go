package receiver

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// fetcher is the state of the fetching from one broker. Most partitions share their requests. A
// partition that would hold those up is fetched alone, on a second connection.
type fetcher struct {
	id    int32
	wake  chan struct{} // a partition may be ready for more; capacity 1
	queue []*feed       // all feeds, in the order of their turns in the shared requests

	wakeAlone chan struct{} // like wake, for the partitions that are fetched alone

	mu     sync.Mutex
	cancel context.CancelFunc // ends the requests under way; nil before the first
	period context.Context    //nolint:containedctx // cancel ends it
}

func (in *intake) newFetcher(id int32) *fetcher {
	return &fetcher{id: id, wake: make(chan struct{}, 1), wakeAlone: make(chan struct{}, 1), queue: slices.Clone(in.feeds)}
}

// requestContext returns the context for a request. It ends with ctx, or by cancel.
func (b *fetcher) requestContext(ctx context.Context) context.Context {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.period == nil || b.period.Err() != nil {
		b.period, b.cancel = context.WithCancel(ctx)
	}
	return b.period
}

// link is one connection to a broker. One goroutine uses it.
type link struct {
	*fetcher
	client   *kafkaconn.Client
	alone    bool      // it serves the partitions that are fetched alone
	loggedAt time.Time // when a failure was logged last
	leftAt   time.Time // when it was logged last that the broker fails as a follower
	last     int64     // bytes of the last response
	maxBytes int64     // bytes per second of a slow link; 0 if it is not slow
}

const (
	// longPoll is how long a broker waits for records when the request covers all its partitions.
	// Otherwise it waits shortPoll, because a partition that was left out may soon be ready.
	longPoll  = 500 * time.Millisecond
	shortPoll = 10 * time.Millisecond
	// longestPoll is the most time that a broker gets to read from tiered storage. Kafka 3.6 and
	// 3.7 abandon that read when the poll ends.
	longestPoll = 10 * time.Second
	// smallestFetch is the response size for the slowest link.
	smallestFetch = 64 << 10
	// quietFetch is the response size for a broker whose last response was empty.
	quietFetch = 32 << 10
)

// fetchLoop fetches from one broker until ctx ends.
func (in *intake) fetchLoop(ctx context.Context, b *fetcher) {
	var alone sync.WaitGroup
	defer alone.Wait()
	alone.Go(func() { in.fetchAloneLoop(ctx, b) })
	l := &link{fetcher: b, client: in.s.kafka}
	for failed := 0; ctx.Err() == nil; {
		t := in.awaitTurn(ctx, l)
		if t.reserved == 0 {
			return
		}
		switch err := in.fetch(ctx, l, t); {
		case err == nil, ctx.Err() != nil:
			failed = 0
		case kafkaconn.TooLarge(err):
			failed = 0
			for _, f := range t.feeds {
				f.setAlone() // to find the partition that has the oversized batch
			}
		default:
			failed++
			in.requestFailed(l, t.feeds, err)
		}
		in.clearRequested(b, t.feeds)
		if failed > 0 {
			_ = retry.Sleep(ctx, backoff(failed))
		}
	}
}

// clearRequested marks the feeds as having no request under way at b. It hands those over that
// have gone to another broker meanwhile.
func (in *intake) clearRequested(b *fetcher, feeds []*feed) {
	for _, f := range feeds {
		f.mu.Lock()
		f.requested = false
		gone := f.source() != b.id
		f.mu.Unlock()
		if gone {
			in.wakeFetcher(f)
		}
	}
}

// fetch sends one request and dispatches its response.
func (in *intake) fetch(ctx context.Context, l *link, t turn) (err error) {
	defer in.budget.free(t.reserved)
	most := t.reserved
	if l.maxBytes > 0 {
		most = min(most, l.maxBytes)
	}
	req, byID := in.request(l.id, t.feeds, most)
	req.MaxWaitMillis = int32(t.wait / time.Millisecond)
	ctx = l.requestContext(ctx)
	began := time.Now()
	resp := response{most: most, ordered: true, withRack: req.Rack != ""}
	if t.quiet {
		resp.FetchResponse, resp.ordered, err = l.client.FetchInSession(ctx, l.id, req, byID)
	} else {
		resp.FetchResponse, err = l.client.Fetch(ctx, l.id, req, byID)
	}
	if err != nil {
		if ctx.Err() != nil {
			return nil // cancelled, because a partition has a new leader
		}
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	in.s.r.throttled(time.Duration(resp.ThrottleMillis) * time.Millisecond)
	resp.took = time.Since(began)
	connected := l.client.Connected(l.id)
	for _, f := range t.feeds {
		f.connected(connected)
	}
	l.adapt(in.dispatch(l, t.feeds, resp), resp.took)
	return nil
}

// newFetchRequest returns a request without partitions, which a broker answers as soon as it has a record.
func newFetchRequest(committed bool, maxBytes int64) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.MinBytes, req.MaxBytes = 1, int32(maxBytes)
	if committed {
		req.IsolationLevel = 1
	}
	return req
}

// longerPoll returns the wait that follows one in which a broker has sent none of the records that it has.
func longerPoll(last time.Duration) time.Duration { return min(longestPoll, 2*max(longPoll, last)) }

func (in *intake) request(broker int32, feeds []*feed, most int64) (req *kmsg.FetchRequest, byID bool) {
	req = newFetchRequest(in.s.r.cfg.IsolationLevel == ReadCommitted, most)
	req.Rack = in.s.r.cfg.Rack
	usual, limit := in.readAhead(), int(min(most, in.s.r.cfg.fetchSize(len(in.feeds))))
	byID = true
	now := time.Now()
	for _, f := range feeds {
		part := kmsg.NewFetchRequestTopicPartition()
		f.mu.Lock()
		f.askedLeader, f.askedBytes = f.leader, min(limit, max(usual, f.batchBytes))
		part.Partition, part.FetchOffset, part.CurrentLeaderEpoch, part.PartitionMaxBytes = f.Partition, f.fetchOffset(), f.leader.Epoch, int32(f.askedBytes)
		f.follower.asked = broker != f.leader.Broker
		if f.needsLeader(now) {
			req.Rack = ""
		}
		f.mu.Unlock()
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != f.Topic {
			topic := kmsg.NewFetchRequestTopic()
			topic.Topic, topic.TopicID = f.Topic, f.id
			req.Topics = append(req.Topics, topic)
			byID = byID && f.id != record.TopicID{}
		}
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, part)
	}
	return req, byID
}

// response is a broker's answer, and how it came about.
type response struct {
	*kmsg.FetchResponse
	most     int64         // bytes that the request allowed
	took     time.Duration // how long the broker needed
	ordered  bool          // the broker has filled it in the order of the request
	withRack bool          // the request named the rack
}

// dispatch hands each partition's part of a response to its feed. It returns the total size.
func (in *intake) dispatch(l *link, feeds []*feed, resp response) (total int) {
	type place struct {
		topic     string
		id        record.TopicID
		partition int32
	}
	byName := len(resp.Topics) > 0 && resp.Topics[0].Topic != ""
	asked := make(map[place]*feed, len(feeds))
	for _, f := range feeds {
		if byName {
			asked[place{topic: f.Topic, partition: f.Partition}] = f
		} else {
			asked[place{id: f.id, partition: f.Partition}] = f
		}
	}
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			total += len(resp.Topics[i].Partitions[j].RecordBatches)
		}
	}
	var served []*feed
	now, before := time.Now(), 0
	if in.ration.Load() == 0 {
		in.budget.adapt(int64(total), resp.most)
	}
	shared := in.budget.share(total)
	defer shared.release()
	for i := range resp.Topics {
		t := &resp.Topics[i]
		for j := range t.Partitions {
			part := &t.Partitions[j]
			f := asked[place{topic: t.Topic, id: t.TopicID, partition: part.Partition}]
			if f == nil || !in.admit(l, f, part, resp, now) {
				before += len(part.RecordBatches)
				continue
			}
			if small := len(part.RecordBatches); shared == nil && small < total/8 {
				// A small slice would keep the whole response in memory while it waits.
				part.RecordBatches = bytes.Clone(part.RecordBatches)
			}
			n := f.add(part, shared, now)
			if n > 0 {
				in.budget.buffer(n)
				served = append(served, f)
			}
			switch {
			case l.alone:
				if err := f.answeredAlone(n > 0, in.s.committed, resp.took); err != nil {
					in.s.r.logFetchError(f.key, err)
				}
			case n == 0 && resp.ordered && int64(before) <= resp.most/2:
				// The response had space for it.
				f.gotNothing(before == 0, in.s.committed)
			}
			before += len(part.RecordBatches)
		}
	}
	if !l.alone {
		l.requeue(served, in.s.committed)
	}
	return total
}

// admit reports whether a partition's answer is one for its feed. It handles all others.
func (in *intake) admit(l *link, f *feed, part *kmsg.FetchResponseTopicPartition, resp response, now time.Time) bool {
	r, err := in.s.r, kerr.ErrorForCode(part.ErrorCode)
	if err == nil && r.cfg.Rack != "" {
		if resp.withRack && f.follow(part, now, r.followerWait) {
			return false
		}
		if f.askedFollower() {
			r.metrics.followerBytes.Add(float64(len(part.RecordBatches)))
			err = f.checkFollower(part.HighWatermark, now.Add(-resp.took))
		}
	}
	if err != nil && !in.followerFailed(l, f, err) {
		in.partitionFailed(f, err)
	}
	return err == nil
}

// partitionFailed handles the error code that a leader gives for one partition.
func (in *intake) partitionFailed(f *feed, err error) {
	switch {
	case errors.Is(err, kerr.OffsetOutOfRange):
		if !f.putOffOutOfRange() {
			in.s.cancel(fmt.Errorf("%w: %s is out of range", errClaimEnded, f.key))
		}
	case errors.Is(err, kerr.UnknownTopicID), errors.Is(err, kerr.UnknownTopicOrPartition),
		errors.Is(err, kerr.InconsistentTopicID), // the watcher reports what happened to the topic
		errors.Is(err, kerr.NotLeaderForPartition), errors.Is(err, kerr.FencedLeaderEpoch),
		errors.Is(err, kerr.UnknownLeaderEpoch), errors.Is(err, kerr.LeaderNotAvailable),
		errors.Is(err, kerr.ReplicaNotAvailable), errors.Is(err, kerr.OffsetNotAvailable):
		if f.refused(err, time.Now()) {
			in.s.r.logFetchError(f.key, err)
		}
		in.dropLeader(f)
	case errors.Is(err, kerr.CorruptMessage), errors.Is(err, kerr.InvalidRecord),
		errors.Is(err, kerr.UnknownServerError):
		f.fail(&unreadableError{offset: f.nextOffset(), why: "the broker cannot read it: " + err.Error()})
		in.s.r.logFetchError(f.key, err)
		in.dropLeader(f)
	default:
		f.fail(err)
		in.s.r.logFetchError(f.key, err)
		in.dropLeader(f)
	}
}

// requestFailed handles a request that failed as a whole.
func (in *intake) requestFailed(l *link, feeds []*feed, err error) {
	feeds = slices.DeleteFunc(slices.Clone(feeds), func(f *feed) bool { return in.followerFailed(l, f, err) })
	if len(feeds) > 0 && time.Since(l.loggedAt) > logAgainAfter {
		l.loggedAt = time.Now()
		in.s.r.logger.Warn("fetch request to a broker failed; looking up the leaders of its partitions again",
			"broker", l.id, "partitions", len(feeds), "error", err)
	}
	for _, f := range feeds {
		f.fail(err)
		in.s.r.countFetchError(f.key, err)
		in.dropLeader(f)
	}
}

// dropLeader forgets a partition's leader and starts the search for the current one.
func (in *intake) dropLeader(f *feed) {
	f.mu.Lock()
	f.hasLeader = false
	f.mu.Unlock()
	notify(in.leaderLost)
}

// adapt tunes the next request. On a slow link it asks for one second's worth of data.
func (l *link) adapt(total int, took time.Duration) {
	l.last = int64(total)
	l.maxBytes = 0
	if took > 2*time.Second && total > smallestFetch {
		l.maxBytes = max(smallestFetch, int64(float64(total)/took.Seconds()))
	}
}

// want returns how much of the budget the next request needs. A quiet broker holds its part for a
// whole long poll, so it gets little. It still sends one batch of any size.
func (l *link) want() int64 { return max(quietFetch, 8*l.last) }
