package receiver

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/base/retry"
	"forebay/receiver/internal/kafkaconn"
)

const (
	// rereadBytes is what one fetch of a Rereader asks for.
	rereadBytes = 4 << 20
	// rereadPause lies between a failed request and its repetition.
	rereadPause = 250 * time.Millisecond
)

var errNoRecords = errors.New("the broker returned no records")

// retrying repeats a request until it succeeds, fails for good, or the patience has run out.
func (r *Rereader) retrying(ctx context.Context, request func(isRepeat bool) error) error {
	err := request(false)
	for began := time.Now(); mayPass(err) && time.Since(began) < r.Patience && retry.Sleep(ctx, rereadPause) == nil; {
		err = request(true)
	}
	return err
}

// mayPass reports whether a request that has failed may succeed without anyone's intervention.
func mayPass(err error) bool {
	if refusal, ok := errors.AsType[*kerr.Error](err); ok {
		return refusal.Retriable && !errors.Is(err, kerr.CorruptMessage)
	}
	_, isUnreadable := errors.AsType[*unreadableError](err)
	return err != nil && !isUnreadable && !kafkaconn.TooLarge(err)
}

// fetch returns a partition's next response that has records, or that says that there are none. It
// follows the intake's rules for quotas and for tiered storage.
func (r *Rereader) fetch(ctx context.Context, p key, from int64) (*kmsg.FetchResponseTopicPartition, error) {
	for {
		began := time.Now()
		resp, err := r.request(ctx, p, from)
		switch {
		case err != nil:
			return nil, err
		case resp.ThrottleMillis > 0 && len(resp.Topics) == 0:
			continue // the client holds the next request back for that time
		case len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1:
			return nil, errors.Join(errors.New("the broker's response does not include the partition"), kerr.ErrorForCode(resp.ErrorCode))
		}
		part := &resp.Topics[0].Partitions[0]
		switch {
		case part.ErrorCode != 0:
			return nil, kerr.ErrorForCode(part.ErrorCode)
		case len(part.RecordBatches) > 0 || from >= r.endOf(part):
			if time.Since(began) < slowRead {
				r.poll = 0
			}
			return part, nil
		case r.poll >= longestPoll:
			return nil, errSlowStorage(from)
		}
		r.poll = longerPoll(r.poll)
	}
}

// endOf returns the offset below which a partition may be read.
func (r *Rereader) endOf(part *kmsg.FetchResponseTopicPartition) int64 {
	if r.committed {
		return min(part.HighWatermark, part.LastStableOffset)
	}
	return part.HighWatermark
}

func (r *Rereader) request(ctx context.Context, p key, from int64) (*kmsg.FetchResponse, error) {
	leader, ok := r.client.Leader(p)
	if !ok {
		return nil, kerr.LeaderNotAvailable
	}
	req, part := newFetchRequest(r.committed, rereadBytes), kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.FetchOffset, part.PartitionMaxBytes = p.Partition, from, rereadBytes
	req.Topics = []kmsg.FetchRequestTopic{{Topic: p.Topic, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	req.MaxWaitMillis = int32(r.poll / time.Millisecond)
	return r.client.Fetch(ctx, leader.Broker, req, false)
}
