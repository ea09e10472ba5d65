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
	found := make(map[key]int64, len(keys))
	var refused error
	begin := func() *kmsg.ListOffsetsRequest {
		req := kmsg.NewPtrListOffsetsRequest()
		req.ReplicaID = -1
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

func (r *Receiver) ranges(ctx context.Context, k *kafka, lane []key) (oldest, newest map[key]int64, err error) {
	if len(lane) == 0 {
		return nil, nil, nil
	}
	var both sync.WaitGroup
	var failed error
	both.Go(func() { oldest, failed = k.offsets(ctx, lane, atStart) })
	newest, err = k.offsets(ctx, lane, atEnd)
	both.Wait()
	if err = cmp.Or(err, failed); err != nil {
		return nil, nil, err
	}
	return oldest, newest, nil
}
