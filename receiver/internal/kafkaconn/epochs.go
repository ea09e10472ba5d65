package kafkaconn

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// EpochQuery asks a leader where an epoch ends.
type EpochQuery struct {
	Key
	Epoch  int32
	Leader Leader
}

// EpochEnd answers an EpochQuery. Epoch is the leader's newest epoch up to the queried one. Offset
// is the offset after its last record. Both are -1 if the leader's newest epoch is older than the
// queried one.
type EpochEnd struct {
	Leader Leader
	Epoch  int32
	Offset int64
}

// Diverged reports whether Kafka's log differs from the records that were read. Those records
// reach up to offset next, in the given epoch.
func (e EpochEnd) Diverged(epoch int32, next int64) bool {
	if e.Offset < 0 {
		return e.Leader.Epoch < epoch
	}
	// An older epoch in the answer means that the leader lacks the given one.
	return e.Epoch < epoch || e.Offset < next
}

// EpochEnds queries all leaders concurrently. Unanswered partitions are left out. So are those
// whose leader may be out of date.
func (k *Client) EpochEnds(ctx context.Context, asks []EpochQuery) (map[Key]EpochEnd, error) {
	asks, doubted := k.withoutStaleLeaders(ctx, asks)
	of := make(map[Key]EpochQuery, len(asks))
	keys := make([]Key, 0, len(asks))
	for _, a := range asks {
		of[a.Key] = a
		keys = append(keys, a.Key)
	}
	slices.SortFunc(keys, CompareKeys)
	found := make(map[Key]EpochEnd, len(asks))
	begin := func() *kmsg.OffsetForLeaderEpochRequest {
		req := kmsg.NewPtrOffsetForLeaderEpochRequest()
		req.ReplicaID = -1
		return req
	}
	add := func(req *kmsg.OffsetForLeaderEpochRequest, p Key, _ Leader) {
		part := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
		part.Partition, part.CurrentLeaderEpoch, part.LeaderEpoch = p.Partition, of[p].Leader.Epoch, of[p].Epoch
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			topic := kmsg.NewOffsetForLeaderEpochRequestTopic()
			topic.Topic = p.Topic
			req.Topics = append(req.Topics, topic)
		}
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, part)
	}
	var refused error
	err := eachLeader(ctx, k, keys, begin, add, func(resp *kmsg.OffsetForLeaderEpochResponse) {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				at := Key{t.Topic, p.Partition}
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					refused = fmt.Errorf("%s: %w", at, err)
					continue
				}
				found[at] = EpochEnd{Leader: of[at].Leader, Epoch: p.LeaderEpoch, Offset: p.EndOffset}
			}
		}
	})
	return found, errors.Join(err, refused, doubted)
}
