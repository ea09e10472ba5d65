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
			keys = append(keys, key{p.Topic, p.Partition})
		}
	}
	select { // one caller at a time, so that many readers of the API put no load on Kafka
	case r.askingLag <- struct{}{}:
		defer func() { <-r.askingLag }()
	case <-ctx.Done():
		return list, ctx.Err()
	}
	// A client of its own, because a request that is given up closes its connection.
	asking := r.cfg.forQueries()
	k, err := asking.connect(&dialer{ctx: ctx, open: r.cfg.Dial, timeout: asking.DialTimeout}, r.cfg.Group)
	if err != nil {
		return list, err
	}
	defer k.client.Close()
	if _, err := r.checkedTopics(ctx, k); err != nil {
		return list, err
	}
	ranges, err := r.ranges(ctx, k, keys)
	if err != nil {
		return list, err
	}
	from := make(map[key]int64)
	for i := range list {
		p := key{list[i].Topic, list[i].Partition}
		if in, ok := ranges[p]; ok {
			list[i].End = in.end
			if next := max(list[i].Next, in.oldest); list[i].Next >= 0 && next < in.end {
				from[p] = next
			}
		}
	}
	first := k.peek(ctx, from)
	for i := range list {
		if g, ok := first[key{list[i].Topic, list[i].Partition}]; ok && g.timestamp >= 0 && g.timestamp < year10000 {
			list[i].Waiting = time.UnixMilli(g.timestamp).UTC()
		}
	}
	return list, nil
}

// year10000 is the first Unix millisecond that RFC 3339 cannot show. Producers choose timestamps.
const year10000 = 253_402_300_800_000
