package receiver

import (
	"context"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"forebay/receiver/internal/kafkaconn"
)

// key names a partition.
type key = kafkaconn.Key

// topology is the brokers' metadata for the topics that the receiver reads.
type topology struct {
	kafkaconn.Metadata
	applied uint64 // the log's applied index before the query
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// fingerprint changes when a topic appears, disappears, grows or is recreated.
func (t topology) fingerprint() string {
	h := fnv.New64a()
	for _, name := range sortedKeys(t.Topics) {
		m := t.Topics[name]
		_, _ = fmt.Fprintf(h, "%s %x %d\n", name, m.ID, len(m.Partitions))
	}
	return fmt.Sprintf("%016x", h.Sum64())
}

// lane lists the partitions of a lane, in order.
func (t topology) lane(lane, lanes uint32) []key {
	var keys []key
	for _, name := range sortedKeys(t.Topics) {
		for _, p := range t.Topics[name].Partitions {
			if Lane(name, p, lanes) == lane {
				keys = append(keys, key{Topic: name, Partition: p})
			}
		}
	}
	return keys
}

// count is the number of partitions of all lanes.
func (t topology) count() int {
	n := 0
	for _, m := range t.Topics {
		n += len(m.Partitions)
	}
	return n
}

// dialer returns a dialer whose connections end with ctx.
func (c Config) dialer(ctx context.Context) *kafkaconn.Dialer {
	return kafkaconn.NewDialer(ctx, c.Dial, c.DialTimeout, c.CurrentTLS)
}

// connect returns a client whose connections end with ctx. It opens none yet.
func (c Config) connect(ctx context.Context) (*kafkaconn.Client, error) {
	c = c.forQueries()
	cfg := kafkaconn.Config{
		Brokers: c.Brokers, ClientID: c.ClientID, Group: c.Group,
		Dialer: c.dialer(ctx), RequestTimeout: c.RequestTimeout,
	}
	if c.KafkaVersion != defaultKafkaVersion {
		cfg.MaxVersion = c.KafkaVersion
	}
	if c.Login != nil {
		cfg.Login = c.Login
	}
	return kafkaconn.New(cfg)
}

// ranges queries what Kafka has of the partitions, under the configured isolation level.
func (r *Receiver) ranges(ctx context.Context, k *kafkaconn.Client, keys []key) (kafkaconn.Ranges, error) {
	return k.Ranges(ctx, keys, r.cfg.IsolationLevel == ReadCommitted)
}
