package httpin

import (
	"context"
	"errors"
	"maps"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/record"
)

const (
	// maxBlockBytes keeps a block of several posts within one entry. A larger post goes alone.
	maxBlockBytes = 768 << 10
	// maxBlockPosts bounds the summary of a block.
	maxBlockPosts = 512
	// recordOverhead estimates what a record takes in a block beyond its key and value.
	recordOverhead = 8
	// headerOverhead does the same for each header of a record.
	headerOverhead = 4
	// appendPatience bounds one wait for the log. The posts then go through admit again, so that
	// their clients learn if the log has filled up meanwhile.
	appendPatience = time.Second
)

// blockBytes estimates what a post takes in a block.
func (q *waiter) blockBytes() int {
	return q.size + (recordOverhead+headerOverhead*len(q.Headers))*len(q.Values)
}

// write admits posts of one receiver, and appends them as one block.
func (w *Writer) write(ctx context.Context, posts []*waiter) {
	receiver := posts[0].Receiver
	limits, known := w.cfg.Limits(receiver)
	if !known {
		for _, q := range posts {
			q.answer <- failure(Unavailable, heldRetry, "the leader of lane %d has no receiver named %q: configure the same receivers on all nodes", w.cfg.Lane, receiver)
		}
		return
	}
	posted := w.posted(receiver, limits)
	if posts = w.admit(ctx, posts, limits, posted); len(posts) == 0 {
		return
	}
	block, next := w.seal(posts, posted)
	b := &appendedBlock{receiver: receiver, posts: posts}
	waiting, cancel := context.WithTimeout(ctx, appendPatience)
	defer cancel()
	err := w.log.Append(waiting, block, func(err error) {
		b.err = err
		w.outcomes <- b
	})
	if err != nil {
		w.giveBack(posts)
		_ = retry.Sleep(ctx, refusedPause)
		return
	}
	w.inFlight++
	maps.Copy(w.next, next)
}

// posted describes a block of a receiver that is sealed now.
func (w *Writer) posted(receiver string, limits Limits) *record.Posted {
	return &record.Posted{
		Receiver: receiver, Clock: w.clock(), Window: limits.Window.Milliseconds(),
	}
}

// seal numbers the records, and makes their block. next holds the offsets after the block.
func (w *Writer) seal(posts []*waiter, posted *record.Posted) (block []byte, next map[string]int64) {
	runs := map[string]*record.Buffer{}
	rec := record.Record{Timestamp: time.Now().UnixMilli()}
	for _, q := range posts {
		topic := record.LogTopic(q.Receiver, q.Topic)
		run := runs[topic]
		if run == nil {
			if len(runs) == len(w.runs) {
				w.runs = append(w.runs, new(record.Buffer))
			}
			run = w.runs[len(runs)]
			runs[topic] = run
			run.Reset(topic, record.PostedTopicID(), int32(w.cfg.Lane), w.next[topic])
		}
		q.first, rec.Key, rec.Headers = run.Span().Last+1, q.RecordKey, q.Headers
		for i, value := range q.Values {
			rec.Offset, rec.Value = q.first+int64(i), value
			if q.RecordKeys != nil {
				rec.Key = q.RecordKeys[i]
			} else if value == nil { // as after a link
				rec.Value = []byte{}
			}
			if err := run.Append(&rec); err != nil {
				panic("httpin: a request exceeds the limits of a block: " + err.Error())
			}
		}
		if q.Keyed {
			posted.Receipts = append(posted.Receipts, record.Receipt{Key: q.Key, Digest: q.Digest, First: q.first})
		}
	}
	if w.sealer == nil { // most gateways never get a post
		w.sealer = record.NewSealer(w.cfg.Compression)
	}
	block, next = w.sealer.Seal(w.runs[:len(runs)], posted), map[string]int64{}
	for topic, run := range runs {
		next[topic] = run.Span().Last + 1
	}
	// A run keeps its buffer, so only a few small ones stay.
	const keptRuns = 4
	if len(w.runs) > keptRuns || posts[0].blockBytes() > maxBlockBytes {
		w.runs = nil
	}
	return block, next
}

// locate learns the next offset of a post's topic, and gives a new topic its position. If the
// topic cannot take the post, it returns false and the answer for the client.
func (w *Writer) locate(ctx context.Context, q *waiter) (Answer, bool) {
	topic, partition := record.LogTopic(q.Receiver, q.Topic), int32(w.cfg.Lane)
	if _, known := w.next[topic]; known {
		return Answer{}, true
	}
	at, known := w.log.Position(topic, partition)
	if !known {
		at.TopicID, at.Next = record.PostedTopicID(), w.log.PostedFloor()
		err := w.log.SetBases(ctx, []record.Base{{Topic: topic, TopicID: at.TopicID, Partition: partition, Next: at.Next}})
		if errors.Is(err, record.ErrRefused) {
			return failure(NoLeader, 0, "lane %d rejected the new topic %q: %v", w.cfg.Lane, q.Topic, err), false
		} else if err != nil {
			return w.notLeading(), false
		}
	}
	if at.TopicID != record.PostedTopicID() {
		return failure(Unavailable, heldRetry, "the log contains topic %q from a Kafka receiver that was also named %q: rename this receiver",
			q.Topic, q.Receiver), false
	}
	w.next[topic] = at.Next
	return Answer{}, true
}
