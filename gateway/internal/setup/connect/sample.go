package connect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/tomldoc"
	"forebay/gateway/internal/setup/topicsample"
	"forebay/internal/record"
)

const (
	// sampledPerTopic is the number of records whose fields the import looks at.
	sampledPerTopic = 50
	// samplingAtOnce bounds the connectors that are sampled at a time.
	samplingAtOnce = 8
)

// sample describes the newest records of a topic. A part is nil if no record had it.
type sample struct {
	value, key *shape
	// isEnvelope is true if the values are Debezium's change events. A topic without records follows the connector's others.
	isEnvelope, isEnvelopeKnown bool
}

// sampleAll sets the samples of some translations. It gives up on brokers after their first failure, unless
// that was a missing permission for one topic.
func sampleAll(ctx context.Context, in *installation, all []*translation) {
	var group errgroup.Group
	var failures sync.Map
	group.SetLimit(samplingAtOnce)
	for _, t := range all {
		t.samples = map[string]sample{}
		for _, topic := range t.source.topics {
			t.samples[topic] = sample{}
		}
		access := fmt.Sprint(t.source.access)
		f, err := in.Load(in.withSecrets(tomldoc.Document{t.source.table(t.name), t.value.registry, t.keyRegistry(), {Name: "sinks.unused.stdout", Always: true}}))
		if err != nil {
			continue // the whole configuration fails in the same way
		}
		group.Go(func() error {
			earlier, _ := failures.Load(access)
			failure, hasFailed := earlier.(error)
			if !hasFailed {
				failure = t.sampleFrom(ctx, f)
			}
			if failure == nil {
				return nil
			}
			t.notef("Kafka could not be read: %v.", failure)
			if !errors.Is(failure, kerr.TopicAuthorizationFailed) {
				failures.Store(access, failure)
			}
			return nil
		})
	}
	_ = group.Wait() // no task fails
}

func (t *translation) keyRegistry() tomldoc.Table {
	if t.key.registry.Name == t.value.registry.Name || t.key.problems.isRefused() {
		return tomldoc.Table{}
	}
	return t.key.registry
}

func (t *translation) sampleFrom(ctx context.Context, f *config.File) (err error) {
	from, topics := f.KafkaSources()[0], slices.Clone(t.source.topics)
	if t.source.pattern != "" {
		if topics, err = topicsample.Matching(ctx, from); err != nil {
			return err
		}
	}
	for _, topic := range topics {
		t.samples[topic] = sample{}
	}
	for {
		records, err := topicsample.Records(ctx, from, topics, topicsample.Limits{Records: sampledPerTopic})
		missing, isMissing := errors.AsType[*topicsample.MissingTopicError](err)
		if !isMissing {
			t.describe(ctx, f, records)
			return err
		}
		t.notef("The %v.", missing)
		topics = slices.DeleteFunc(topics, func(topic string) bool { return topic == missing.Topic })
	}
}

// describe merges the shapes of each topic's records, in which newer records take precedence.
func (t *translation) describe(ctx context.Context, f *config.File, records []record.Record) {
	values, keys := newShapeReader(t.value, f), newShapeReader(t.key, f)
	var common sample
	for _, rec := range slices.Backward(records) {
		value, err := values.read(ctx, &rec)
		if err != nil {
			t.notef("The schema registry could not be read: %v.", err)
			break
		}
		key, _ := keys.read(ctx, &rec) // few sinks need it
		found := t.samples[rec.SourceTopic()]
		found.value, found.key = found.value.merged(value), found.key.merged(key)
		if found.value != nil {
			common = sample{isEnvelope: found.value.isEnvelope(), isEnvelopeKnown: true}
		}
		t.samples[rec.SourceTopic()] = found
	}
	if values.hasSeenEncryption() {
		t.notef("The schema has a rule that encrypts fields. Forebay stores their ciphertext, so leave this connector in Connect if it decrypts them.")
	}
	for topic, found := range t.samples {
		found.isEnvelope, found.isEnvelopeKnown = common.isEnvelope, common.isEnvelopeKnown
		if found.value != nil {
			found.isEnvelope = found.value.isEnvelope()
		}
		t.samples[topic] = found
	}
}
