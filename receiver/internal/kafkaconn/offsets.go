package kafkaconn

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
	AtEnd   = -1 // after the newest record
	AtStart = -2 // the oldest remaining record
)

// The isolation levels of Kafka's protocol.
const readUncommitted, readCommitted = 0, 1

// Offsets queries one offset of each partition; at is AtStart, AtEnd or a time in Unix ms. The
// offset is -1 if no record is that late. Partitions without a leader or an answer are left out. A
// failure is returned only if no partition was answered.
func (k *Client) Offsets(ctx context.Context, keys []Key, at int64) (map[Key]int64, error) {
	return k.offsetsUnder(ctx, readUncommitted, keys, at)
}

// offsetsUnder is Offsets under an isolation level.
func (k *Client) offsetsUnder(ctx context.Context, level int8, keys []Key, at int64) (map[Key]int64, error) {
	found := make(map[Key]int64, len(keys))
	var refused error
	begin := func() *kmsg.ListOffsetsRequest {
		req := kmsg.NewPtrListOffsetsRequest()
		req.ReplicaID = -1
		req.IsolationLevel = level
		return req
	}
	add := func(req *kmsg.ListOffsetsRequest, p Key, _ Leader) {
		part := kmsg.NewListOffsetsRequestTopicPartition()
		part.Partition, part.Timestamp = p.Partition, at
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			topic := kmsg.NewListOffsetsRequestTopic()
			topic.Topic = p.Topic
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
				found[Key{t.Topic, p.Partition}] = p.Offset
			}
		}
	})
	if err == nil {
		err = refused
	}
	if len(found) == 0 && err != nil {
		return nil, fmt.Errorf("listing offsets: %w", err)
	}
	return found, nil
}

// Committed queries the group's committed offsets. Partitions without one are left out.
func (k *Client) Committed(ctx context.Context, keys []Key) (map[Key]int64, error) {
	commits, err := k.Commits(ctx, keys)
	offsets := make(map[Key]int64, len(commits))
	for p, c := range commits {
		offsets[p] = c.Offset
	}
	return offsets, err
}

// Commit is a committed offset with its text.
type Commit struct {
	Offset   int64
	Metadata string
}

// Commits is Committed with the texts.
func (k *Client) Commits(ctx context.Context, keys []Key) (map[Key]Commit, error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	// RequireStable is not sent to brokers before 2.5.
	req.Group, req.RequireStable = k.group, true
	for _, p := range keys {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.OffsetFetchRequestTopic{Topic: p.Topic})
		}
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, p.Partition)
	}
	resp, err := k.fetchOffsets(ctx, queryTimeout, req)
	found := make(map[Key]Commit, len(keys))
	if errors.Is(err, kerr.GroupIDNotFound) {
		return found, nil // nobody has joined it yet
	}
	if err != nil {
		return nil, fmt.Errorf("fetching the consumer group's offsets: %w", err)
	}
	answered := 0
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("fetching the consumer group's offset for %s/%d: %w", t.Topic, p.Partition, err)
			}
			answered++
			if p.Offset >= 0 {
				found[Key{t.Topic, p.Partition}] = Commit{p.Offset, *cmp.Or(p.Metadata, new(string))}
			}
		}
	}
	if answered < len(keys) {
		return nil, fmt.Errorf("fetching the consumer group's offsets: the response covers only %d of %d partitions", answered, len(keys))
	}
	return found, nil
}

// Range is what Kafka has of a partition.
type Range struct {
	Oldest int64
	// Latest is where a start at the end begins. Under read_committed that is the last stable
	// offset, so that an open transaction is read whole.
	Latest int64
	// End is the high watermark. Only a position beyond it is truncated.
	End int64
}

// Ranges holds the partitions whose leader has answered.
type Ranges map[Key]Range

// Ranges queries what Kafka has of the partitions. committed selects read_committed.
func (k *Client) Ranges(ctx context.Context, keys []Key, committed bool) (Ranges, error) {
	var asking sync.WaitGroup
	var oldest, stable map[Key]int64
	var noOldest, noStable error
	asking.Go(func() { oldest, noOldest = k.Offsets(ctx, keys, AtStart) })
	if committed {
		asking.Go(func() { stable, noStable = k.offsetsUnder(ctx, readCommitted, keys, AtEnd) })
	}
	ends, err := k.Offsets(ctx, keys, AtEnd)
	asking.Wait()
	if err = cmp.Or(err, noOldest, noStable); err != nil {
		return nil, err
	}
	if !committed {
		stable = ends
	}
	found := make(Ranges, len(ends))
	for p, end := range ends {
		first, hasOldest := oldest[p]
		if latest, ok := stable[p]; ok && hasOldest {
			// The answers are of different moments, and all three offsets only grow.
			found[p] = Range{Oldest: first, Latest: max(first, latest), End: max(first, latest, end)}
		}
	}
	return found, nil
}

// Ends returns the high watermarks.
func (all Ranges) Ends() map[Key]int64 {
	ends := make(map[Key]int64, len(all))
	for p, in := range all {
		ends[p] = in.End
	}
	return ends
}
