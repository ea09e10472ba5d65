package receiver

import (
	"context"
	"time"
)

// Lag describes the backlog in Kafka for one partition.
type Lag struct {
	// PartitionStatus has the End that Kafka has just answered, or -1.
	PartitionStatus
	// Waiting is the timestamp of the oldest record that Kafka has and the log lacks. It is zero
	// if there is none, or if it is not known.
	Waiting time.Time
}

// Lag asks Kafka about each of the lane's partitions. It reads one batch of each partition that
// lags. After an error, or when ctx ends, the list is whole but lacks figures.
func (r *Receiver) Lag(ctx context.Context) ([]Lag, error) {
	var list []Lag
	var keys []key
	for _, p := range r.Status().Partitions {
		p.End = -1
		list = append(list, Lag{PartitionStatus: p})
		if p.Partition >= 0 {
			keys = append(keys, key{Topic: p.Topic, Partition: p.Partition})
		}
	}
	select { // one caller at a time, so that many readers of the API put no load on Kafka
	case r.askingLag <- struct{}{}:
		defer func() { <-r.askingLag }()
	case <-ctx.Done():
		return list, ctx.Err()
	}
	// A client of its own, because a request that is given up closes its connection.
	k, err := r.cfg.connect(ctx)
	if err != nil {
		return list, err
	}
	defer k.Close()
	if _, err := r.checkedTopics(ctx, k); err != nil {
		return list, err
	}
	ranges, err := r.ranges(ctx, k, keys)
	if err != nil {
		return list, err
	}
	from := make(map[key]int64)
	for i := range list {
		p := key{Topic: list[i].Topic, Partition: list[i].Partition}
		if in, ok := ranges[p]; ok {
			list[i].End = in.End
			if next := max(list[i].Next, in.Oldest); list[i].Next >= 0 && next < in.End {
				from[p] = next
			}
		}
	}
	first := peek(ctx, k, from)
	for i := range list {
		if g, ok := first[key{Topic: list[i].Topic, Partition: list[i].Partition}]; ok && g.timestamp >= 0 && g.timestamp < year10000 {
			list[i].Waiting = time.UnixMilli(g.timestamp).UTC()
		}
	}
	return list, nil
}

// year10000 is the first Unix millisecond that RFC 3339 cannot show. Producers choose timestamps.
const year10000 = 253_402_300_800_000
