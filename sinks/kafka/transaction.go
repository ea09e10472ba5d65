package kafka

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/sinks"
)

const (
	// maxTransactionTimeout bounds the time-out that the sink asks for.
	maxTransactionTimeout = 24 * time.Hour
	// abortTimeout bounds the abort after a failure. It runs even if the call's context has ended.
	abortTimeout = 2 * time.Second
	// linger is how long a partition's records wait for more. The end of a batch does not wait.
	linger = 5 * time.Millisecond
)

// errOverrun means that a batch took longer than the time-out of its transaction.
var errOverrun = errors.New("the batch exceeded the transaction timeout")

// producer is a transactional producer with one epoch. It is never used after a failure.
type producer struct {
	*client
	// name is the transactional id, and the group.
	name    string
	timeout time.Duration
	id      int64
	epoch   int16
	// active is true while the brokers may hold an open transaction.
	active bool
	// written lists the topics that the library has records of in this transaction.
	written map[string]struct{}
	// spent is true if the producer must not begin another transaction.
	spent bool

	topics map[string]*topic
	// limits holds the bytes that the library may pack for a partition, by topic.
	limits sync.Map
}

func (s *Sink) newProducer() (p *producer, err error) {
	p = &producer{name: s.group(), timeout: s.timeout, written: map[string]struct{}{}, topics: map[string]*topic{}}
	p.client, err = s.newClient(
		kgo.TransactionalID(p.name), kgo.TransactionTimeout(p.timeout),
		kgo.ConcurrentTransactionsBackoff(2*time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(s.cfg.codec()),
		kgo.ProducerLinger(linger), kgo.MaxBufferedRecords(2*windowSlabs*slabRecords),
		kgo.ProducerBatchMaxBytesFn(func(topic string) int32 {
			if limit, known := p.limits.Load(topic); known {
				return int32(limit.(int))
			}
			return defaultMaxBytes
		}),
	)
	return p, err
}

// fence gets a new epoch. The brokers first finish or abort the transaction of the last one.
func (p *producer) fence(ctx context.Context) error {
	var id int64
	var epoch int16
	err := ask(ctx, func(ctx context.Context) (err error) {
		id, epoch, err = p.ProducerID(ctx)
		return err
	})
	if err == nil && id < 0 {
		err = sinks.Permanent(errors.New("the sink requires Kafka 2.5 or later"))
	}
	if err != nil {
		return fmt.Errorf("taking over transactional ID %q: %w", p.name, err)
	}
	p.id, p.epoch = id, epoch
	return nil
}

// writesTo must be called before the library gets records of a topic.
func (p *producer) writesTo(topic string) error {
	first := len(p.written) == 0
	p.written[topic], p.active = struct{}{}, true
	if first {
		return p.BeginTransaction()
	}
	return nil
}

// commit adds a mark to the transaction, commits it, and reads the mark back. The requests carry
// the epoch that fence obtained. So the brokers refuse them if anything has ended the transaction
// meanwhile.
func (s *Sink) commit(ctx context.Context, m mark) error {
	p := s.producer
	m.Cursor = min(s.cursor, m.seq+1)
	if err := s.before(ctx, "mark"); err != nil {
		return err
	}
	p.active = true
	if err := s.addMark(ctx, m); err != nil {
		return fmt.Errorf("writing the offset of group %q: %w", p.name, err)
	}
	if err := s.before(ctx, "commit"); err != nil {
		return err
	}
	if err := p.end(ctx); err != nil {
		return fmt.Errorf("committing transaction %q: %w", p.name, err)
	}
	p.active = false
	if err := s.before(ctx, "confirm"); err != nil {
		return err
	}
	p.reset(ctx)
	found, err := p.readMark(ctx, p.name, s.cfg.Topic, true)
	if err != nil {
		return err
	}
	if found == nil || found.seq < m.seq || found.Term < m.Term {
		return sinks.Reopen(fmt.Errorf("the brokers confirmed transaction %q, but its offset is missing from the consumer group", p.name))
	}
	// Other brokers may hold the parts, and show them a moment later than the mark.
	if err := p.joinParts(ctx, p.name, s.cfg.Topic, found, true); err != nil {
		return err
	}
	s.mark, s.renewed = m, time.Now()
	// An unanswered request may still reach the brokers. Drop the producer, so that the request
	// cannot affect a later transaction of the same epoch.
	if p.spent || p.unanswered.Load() != 0 {
		s.disconnect()
	}
	return nil
}

// addOffset adds the offset of a group to the transaction.
func (p *producer) addOffset(ctx context.Context, group, topic string, seq uint64, metadata string) error {
	err := ask(ctx, func(ctx context.Context) error {
		req := kmsg.NewPtrAddOffsetsToTxnRequest()
		req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = p.name, p.id, p.epoch, group
		resp, err := req.RequestWith(ctx, p)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	if err != nil {
		return err
	}
	return ask(ctx, func(ctx context.Context) error {
		offset := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		offset.Offset, offset.Metadata = int64(seq), &metadata
		req := kmsg.NewPtrTxnOffsetCommitRequest()
		req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = p.name, p.id, p.epoch, group
		req.Generation = -1 // the group has no members
		req.Topics = []kmsg.TxnOffsetCommitRequestTopic{
			{Topic: topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{offset}},
		}
		resp, err := req.RequestWith(ctx, p)
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return errors.New("the broker's response does not include the partition")
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
}

// end commits. The library's EndTransaction cannot do that: it returns nil without a request if it
// believes that the transaction is empty.
func (p *producer) end(ctx context.Context) error {
	return ask(ctx, func(ctx context.Context) error {
		req := kmsg.NewPtrEndTxnRequest()
		req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = p.name, p.id, p.epoch, true
		resp, err := req.RequestWith(ctx, p)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

// reset tells the library that the transaction is over. The library repeats the commit, and the
// brokers answer that once consumers can see the records.
func (p *producer) reset(ctx context.Context) {
	if len(p.written) == 0 {
		return
	}
	// The library sends a topic's first records before it lists the topic's partitions. It resets
	// only listed ones, and would not add the others to the next transaction.
	for name := range p.written {
		if leader, _, _ := p.PartitionLeader(name, 0); leader < 0 {
			p.spent = true
		}
	}
	clear(p.written)
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if new(sinks.Stubborn).Do(ctx, func() error { return p.EndTransaction(ctx, kgo.TryCommit) }) != nil {
		p.spent = true
	}
}

// abort ends the open transaction, so that consumers need not wait for its time-out. It asks for
// the next epoch, which also voids the records that are still on their way. The brokers refuse
// that if another producer has taken over. If it fails, the next fence aborts.
func (p *producer) abort(ctx context.Context) {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = &p.name, p.id, p.epoch
	req.TransactionTimeoutMillis = int32(p.timeout.Milliseconds())
	_ = ask(ctx, func(ctx context.Context) error {
		_, err := req.RequestWith(ctx, p) // the answer "try again" means that the abort has begun
		return err
	})
}

// giveUp ends the producer after an error, and returns the error to report.
func (s *Sink) giveUp(ctx context.Context, err error) error {
	p := s.producer
	if p == nil {
		return err
	}
	defer s.disconnect()
	if isFenced(err) || isAny(err, kerr.InvalidTxnState, kerr.InvalidProducerIDMapping) {
		if _, found := s.readOwnMark(ctx, false); errors.Is(found, sinks.ErrFenced) {
			return found
		}
	}
	if isFenced(err) {
		return fmt.Errorf("%w: the transaction timed out, or another producer is using transactional ID %q", err, p.name)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	if p.active && s.before(ctx, "abort") == nil {
		p.abort(ctx)
	}
	return p.explain(err)
}

func isFenced(err error) bool { return isAny(err, kerr.ProducerFenced, kerr.InvalidProducerEpoch) }

// overran doubles the time-out for the next producer, and returns the error of this attempt. A
// batch that waited for a broken connection says nothing about the time that batches need.
func (s *Sink) overran() error {
	p := s.producer
	if p.trouble.Load() != nil {
		return fmt.Errorf("%w of %v", errOverrun, p.timeout)
	}
	s.timeout = min(2*p.timeout, maxTransactionTimeout)
	return fmt.Errorf("%w of %v: the next attempt will request a timeout of up to %v. "+
		"If this keeps failing, raise transaction.max.timeout.ms on the brokers, or configure smaller batches",
		errOverrun, p.timeout, s.timeout)
}

// lowerTimeout handles an error from fence. It returns nil if a shorter time-out is worth a try.
// The brokers do not tell their limit, so each try halves the distance to the last granted
// time-out.
func (s *Sink) lowerTimeout(err error) error {
	configured := time.Duration(s.cfg.TransactionTimeout)
	switch {
	case !errors.Is(err, kerr.InvalidTransactionTimeout):
		return err
	case s.timeout == configured:
		return sinks.Permanent(fmt.Errorf("transactionTimeout is %v, which exceeds the brokers' transaction.max.timeout.ms: lower transactionTimeout: %w", configured, err))
	case s.timeout == s.granted: // the brokers' limit was lowered
		s.timeout, s.granted = configured, configured
	case s.timeout-s.granted < s.granted/16:
		s.timeout = s.granted
	default:
		s.timeout = ((s.timeout + s.granted) / 2).Truncate(time.Millisecond)
	}
	return nil
}
