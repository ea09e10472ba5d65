package receiver

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"forebay/internal/record"
)

// Ranges returns the offsets that Kafka has of each partition of the Rereader's topics, in order.
// Under read_committed they end before the first open transaction. Empty partitions are left out.
func (r *Rereader) Ranges(ctx context.Context) ([]record.Range, error) {
	keys := topology{Metadata: r.metadata}.lane(0, 1)
	found, err := r.client.Ranges(ctx, keys, r.committed)
	if err != nil {
		return nil, err
	}
	var all []record.Range
	for _, p := range keys {
		has, answered := found[p]
		if !answered {
			return nil, fmt.Errorf("no broker returned offsets for %s", p)
		}
		if has.Latest > has.Oldest {
			all = append(all, record.Range{Topic: p.Topic, Partition: p.Partition, First: has.Oldest, Last: has.Latest - 1})
		}
	}
	return all, nil
}

// AllTopics lists the cluster's topics that the user may describe, without Kafka's own.
func (r *Rereader) AllTopics(ctx context.Context) ([]string, error) {
	found, err := r.client.Metadata(ctx, nil)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(found.Topics)), internalName), err
}
