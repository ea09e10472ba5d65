package receiver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// DescribedTopic is a topic of a receiver. Name is Kafka's name.
type DescribedTopic struct {
	Name       string
	Partitions int32
	Config     map[string]string
}

// DescribeTopics asks Kafka about the topics that cfg selects, without joining the group. It
// leaves out those that are missing or hidden. keys name the wanted parts of their configuration.
// Without keys, it needs no permission beyond those for reading.
func DescribeTopics(ctx context.Context, cfg Config, keys []string) ([]DescribedTopic, error) {
	if len(cfg.Topics) == 0 && cfg.Pattern == nil {
		return nil, nil
	}
	cfg = cfg.withDefaults()
	k, err := cfg.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer k.Close()
	found, err := cfg.selectedTopics(ctx, k)
	if err != nil {
		return nil, err
	}
	names := slices.Sorted(maps.Keys(found.Topics))
	var configs map[string]map[string]string
	if len(keys) > 0 && len(names) > 0 {
		configs, err = k.TopicConfigs(ctx, names, keys)
	}
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, fmt.Errorf("the receiver's Kafka user needs the DescribeConfigs permission on %w", err)
	} else if err != nil {
		return nil, err
	}
	var all []DescribedTopic
	for _, name := range names {
		n := len(found.Topics[name].Partitions)
		if n == 0 {
			return nil, fmt.Errorf("topic %q has no partitions yet", name)
		}
		all = append(all, DescribedTopic{Name: name, Partitions: int32(n), Config: configs[name]})
	}
	return all, nil
}
