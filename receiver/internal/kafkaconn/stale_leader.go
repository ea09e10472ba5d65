package kafkaconn

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A leader may be in a lower epoch than the records that were read. Either Kafka was restored from
// a copy, or that broker is cut off from the controller. The first needs a rewind, and the second
// must not cause one. Only the other brokers can tell which it is.

// everyBrokerTimeout bounds the wait for the answers of all brokers.
const everyBrokerTimeout = 2 * time.Second

// withoutStaleLeaders drops the queries whose leader is in a lower epoch than the queried one,
// unless the brokers confirm that epoch. The error says why a query was dropped.
func (k *Client) withoutStaleLeaders(ctx context.Context, asks []EpochQuery) (kept []EpochQuery, why error) {
	behind := func(a EpochQuery) bool { return a.Leader.Epoch < a.Epoch }
	var topics []string
	for _, a := range asks {
		if behind(a) {
			topics = append(topics, a.Topic)
		}
	}
	if len(topics) == 0 {
		return asks, nil
	}
	slices.Sort(topics)
	told, brokers := k.leadersByEveryBroker(ctx, slices.Compact(topics))
	for _, a := range asks {
		if behind(a) {
			if err := k.confirm(a, told[a.Key], brokers); err != nil {
				why = fmt.Errorf("%s was consumed in leader epoch %d, but broker %d claims to be its leader in epoch %d: %w",
					a.Key, a.Epoch, a.Leader.Broker, a.Leader.Epoch, err)
				continue
			}
		}
		kept = append(kept, a)
	}
	return kept, why
}

// confirm fails if a broker has reported a higher epoch than that of the query's leader. It then
// remembers the newer leader. It also fails if only one of several brokers has answered.
func (k *Client) confirm(a EpochQuery, told []Leader, brokers int) error {
	newest := a.Leader
	for _, l := range told {
		if l.Epoch > newest.Epoch {
			newest = l
		}
	}
	if newest != a.Leader {
		k.mu.Lock()
		defer k.mu.Unlock()
		if newest.Broker >= 0 && newest.Epoch > k.leaders[a.Key].Epoch {
			k.leaders[a.Key] = newest
		}
		return fmt.Errorf("another broker reports epoch %d", newest.Epoch)
	}
	if len(told) == 0 || (len(told) == 1 && brokers > 1) {
		return fmt.Errorf("only %d of %d brokers responded, so the partition is waiting for another broker to confirm the epoch", len(told), brokers)
	}
	return nil
}

// leadersByEveryBroker asks each broker for the leaders of the topics. It returns one leader per
// answer, and the number of brokers that it asked. A partition without a leader has broker -1.
func (k *Client) leadersByEveryBroker(ctx context.Context, topics []string) (told map[Key][]Leader, asked int) {
	ctx, cancel := context.WithTimeout(ctx, everyBrokerTimeout)
	defer cancel()
	told = make(map[Key][]Leader)
	brokers := k.client.DiscoveredBrokers()
	var all sync.WaitGroup
	for _, b := range brokers {
		all.Go(func() {
			resp, err := b.Request(ctx, metadataRequest(topics))
			meta, ok := resp.(*kmsg.MetadataResponse)
			if err != nil || !ok {
				return
			}
			k.mu.Lock() // it also guards told
			defer k.mu.Unlock()
			for _, t := range meta.Topics {
				if t.Topic == nil || k.ids[*t.Topic] != t.TopicID {
					continue
				}
				for _, p := range t.Partitions {
					at := Key{*t.Topic, p.Partition}
					told[at] = append(told[at], Leader{p.Leader, p.LeaderEpoch})
				}
			}
		})
	}
	all.Wait()
	return told, len(brokers)
}
