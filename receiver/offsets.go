package receiver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Timestamps that stand for an offset.
const (
	atEnd   = -1 // after the newest record
	atStart = -2 // the oldest remaining record
)

// offsets queries one offset of each partition; at is atStart, atEnd or a time in Unix ms. The
// offset is -1 if no record is that late. Partitions without a leader or an answer are left out. A
// failure is returned only if no partition was answered.
func (k *kafka) offsets(ctx context.Context, keys []key, at int64) (map[key]int64, error) {
	return k.offsetsUnder(ctx, ReadUncommitted, keys, at)
}

// offsetsUnder is offsets under an isolation level.
func (k *kafka) offsetsUnder(ctx context.Context, level string, keys []key, at int64) (map[key]int64, error) {
	found := make(map[key]int64, len(keys))
	var refused error
	begin := func() *kmsg.ListOffsetsRequest {
		req := kmsg.NewPtrListOffsetsRequest()
		req.ReplicaID = -1
		if level == ReadCommitted {
			req.IsolationLevel = 1
		}
		return req
	}
	add := func(req *kmsg.ListOffsetsRequest, p key, _ leader) {
		part := kmsg.NewListOffsetsRequestTopicPartition()
		part.Partition, part.Timestamp = p.partition, at
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.topic {
			topic := kmsg.NewListOffsetsRequestTopic()
			topic.Topic = p.topic
			req.Topics = append(req.Topics, topic)
		}
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, part)
	}
	err := eachLeader(ctx, k, keys, begin, add, func(resp *kmsg.ListOffsetsResponse) {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					refused = err
					continue
				}
				found[key{t.Topic, p.Partition}] = p.Offset
			}
		}
	})
	if err == nil {
		err = refused
	}
	if len(found) == 0 && err != nil {
		return nil, fmt.Errorf("asking for offsets: %w", err)
	}
	return found, nil
}

// committed queries the group's committed offsets. Partitions without one are left out.
func (k *kafka) committed(ctx context.Context, keys []key) (map[key]int64, error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	// RequireStable is not sent to brokers before 2.5.
	req.Group, req.RequireStable = k.group, true
	for _, p := range keys {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.topic {
			req.Topics = append(req.Topics, kmsg.OffsetFetchRequestTopic{Topic: p.topic})
		}
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, p.partition)
	}
	resp, err := k.fetchOffsets(ctx, queryTimeout, req)
	found := make(map[key]int64, len(keys))
	if errors.Is(err, kerr.GroupIDNotFound) {
		return found, nil // nobody has joined it yet
	}
	if err != nil {
		return nil, fmt.Errorf("asking for the group's offsets: %w", err)
	}
	answered := 0
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("asking for the group's offset of %s/%d: %w", t.Topic, p.Partition, err)
			}
			answered++
			if p.Offset >= 0 {
				found[key{t.Topic, p.Partition}] = p.Offset
			}
		}
	}
	if answered < len(keys) {
		return nil, fmt.Errorf("asking for the group's offsets: %d of %d partitions were answered", answered, len(keys))
	}
	return found, nil
}

// offsetRange is what Kafka has of a partition.
type offsetRange struct {
	oldest int64
	// latest is where a start at the end begins. Under ReadCommitted that is the last stable
	// offset, so that an open transaction is read whole.
	latest int64
	// end is the high watermark. Only a position beyond it is truncated.
	end int64
}

// offsetRanges holds the partitions whose leader has answered.
type offsetRanges map[key]offsetRange

func (r *Receiver) ranges(ctx context.Context, k *kafka, lane []key) (offsetRanges, error) {
	var asking sync.WaitGroup
	var oldest, stable map[key]int64
	var noOldest, noStable error
	committed := r.cfg.IsolationLevel == ReadCommitted
	asking.Go(func() { oldest, noOldest = k.offsets(ctx, lane, atStart) })
	if committed {
		asking.Go(func() { stable, noStable = k.offsetsUnder(ctx, ReadCommitted, lane, atEnd) })
	}
	ends, err := k.offsets(ctx, lane, atEnd)
	asking.Wait()
	if err = cmp.Or(err, noOldest, noStable); err != nil {
		return nil, err
	}
	if !committed {
		stable = ends
	}
	found := make(offsetRanges, len(ends))
	for p, end := range ends {
		first, hasOldest := oldest[p]
		if latest, ok := stable[p]; ok && hasOldest {
			// The answers are of different moments, and all three offsets only grow.
			found[p] = offsetRange{oldest: first, latest: max(first, latest), end: max(first, latest, end)}
		}
	}
	return found, nil
}

// ends returns the high watermarks.
func (all offsetRanges) ends() map[key]int64 {
	ends := make(map[key]int64, len(all))
	for p, in := range all {
		ends[p] = in.end
	}
	return ends
}
