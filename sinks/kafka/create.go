package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
	"forebay/sinks"
)

// plan is a topic to make. Counts of 0 leave the choice to the brokers.
type plan struct {
	name       string
	partitions int32
	config     configs
}

// SetOrigins implements [sinks.OriginUser].
func (s *Sink) SetOrigins(find sinks.FindOrigins) { s.findOrigins = find }

// origins describes a topic of the log, or with "" all that the sink gets. It returns at least
// one.
func (s *Sink) origins(ctx context.Context, from string, keys []string) ([]sinks.Origin, error) {
	var topics []string
	if from != "" {
		topics = []string{strings.Clone(from)}
	}
	found, err := s.findOrigins(ctx, topics, keys)
	if err == nil && len(found) == 0 {
		err = errors.New("the source topic does not exist, or the receiver has no permission to describe it")
	}
	return found, err
}

// followsPartitions tells whether a new topic gets a partition for each one of its source.
func (s *Sink) followsPartitions() bool {
	return s.cfg.Create && s.cfg.Partition == keep && s.cfg.Partitions == 0 && s.builder.partition < 0
}

// create makes a topic for the records of from. Another lane may do the same at the same time.
func (s *Sink) create(ctx context.Context, name, from string) (*topic, error) {
	wanted := plan{name: strings.Clone(name), partitions: int32(s.cfg.Partitions), config: s.cfg.TopicConfig}
	if s.cfg.Like != "" {
		if err := s.planLike(ctx, &wanted, from); err != nil {
			// Not wrapped: an error code of the source would count as the target's, and refuse
			// records.
			return nil, fmt.Errorf("the topic does not exist and cannot be created with the settings of its source: %s "+
				"(the sink will keep retrying, or you can create the topic manually)", err.Error())
		}
	} else if s.followsPartitions() {
		s.planPartitions(ctx, &wanted, from)
	}
	partitions, err := s.requestTopic(ctx, wanted, false)
	if err == nil {
		s.env.Logger.Info("created a topic", "topic", s.quoted(name), "partitions", partitions, "config", wanted.config)
		s.suggestLike(ctx, wanted)
	} else if !errors.Is(err, kerr.TopicAlreadyExists) {
		return nil, fmt.Errorf("creating the topic: %w", err)
	}
	return s.producer.describe(ctx, name, true)
}

// suggestLike warns if Settings.Topic was made for a compacted source, and nobody has chosen how
// long it keeps records. A source that does not answer gives no warning.
func (s *Sink) suggestLike(ctx context.Context, made plan) {
	if made.name != s.cfg.Topic || made.config[cleanupPolicy] != "" || made.config[retentionMs] != "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reviewTimeout)
	defer cancel()
	origins, _ := s.origins(ctx, "", []string{cleanupPolicy})
	for _, o := range origins {
		if configs(o.Config).compacts() {
			s.env.Logger.Warn("a new topic uses the brokers' default retention, but its source is compacted: "+
				`change the new topic's cleanup.policy, and set like = "source" for future topics`, "topic", s.quoted(made.name), "source", o.Topic)
			return
		}
	}
}

func (s *Sink) planLike(ctx context.Context, wanted *plan, from string) error {
	origins, err := s.origins(ctx, from, likeKeys())
	if err != nil {
		return err
	}
	wanted.partitions = cmp.Or(wanted.partitions, mostPartitions(origins), 1)
	if wanted.config, err = configLike(origins, wanted.partitions); err != nil {
		return err
	}
	if len(wanted.config) == 0 {
		s.env.Logger.Warn("a new topic receives only records sent over HTTP, so there is no source retention to copy", "topic", s.quoted(wanted.name))
	}
	maps.Copy(wanted.config, s.cfg.TopicConfig)
	return nil
}

// planPartitions raises the brokers' default to the partitions of the source. It goes on without a
// source that does not answer, because the operator can add partitions later.
func (s *Sink) planPartitions(ctx context.Context, wanted *plan, from string) {
	limited, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	origins, err := s.origins(limited, from, nil)
	if err != nil {
		s.env.Logger.Warn(`failed to look up the source's partition count; the new topic uses the brokers' default: if that is too low, add partitions or set like = "source"`,
			"topic", s.quoted(wanted.name), "error", err)
		return
	}
	usual, _ := s.requestTopic(ctx, *wanted, true) // the real request reports what is wrong
	wanted.partitions = max(usual, mostPartitions(origins))
}

// requestTopic sends CreateTopics, and returns the topic's partitions. A dry run makes nothing.
func (s *Sink) requestTopic(ctx context.Context, wanted plan, dryRun bool) (int32, error) {
	p, t := s.producer, kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = wanted.name, cmp.Or(wanted.partitions, -1), int16(cmp.Or(s.cfg.Replicas, -1))
	for key, value := range wanted.config {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	var answer kmsg.CreateTopicsResponseTopic
	err := ask(ctx, func(ctx context.Context) error {
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Topics, req.ValidateOnly = []kmsg.CreateTopicsRequestTopic{t}, dryRun
		resp, err := req.RequestWith(ctx, p)
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 {
			return errors.New("the broker's response does not include the topic")
		}
		answer = resp.Topics[0]
		if err = kerr.ErrorForCode(answer.ErrorCode); err != nil && answer.ErrorMessage != nil {
			if t.Topic != s.cfg.Topic {
				*answer.ErrorMessage = record.Private(*answer.ErrorMessage)
			}
			return fmt.Errorf("%w %s", err, *answer.ErrorMessage)
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	return answer.NumPartitions, nil
}

// grow adds partitions to t, which lacks that of rec. It returns errStartOver if they are there.
// It returns nil if the brokers forbid them, and notes that in t.
func (s *Sink) grow(ctx context.Context, t *topic, rec *record.Record) error {
	limited, cancel := context.WithTimeout(ctx, reviewTimeout)
	defer cancel()
	origins, _ := s.origins(limited, rec.Topic, nil) // without them, the record tells enough
	p, count := s.producer, max(rec.Partition+1, mostPartitions(origins))
	err := ask(ctx, func(ctx context.Context) error {
		req := kmsg.NewPtrCreatePartitionsRequest()
		req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: t.name, Count: count}}
		resp, err := req.RequestWith(ctx, p)
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 {
			return errors.New("the broker's response does not include the topic")
		}
		return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	})
	switch {
	case isAny(err, kerr.TopicAuthorizationFailed, kerr.PolicyViolation):
		t.fixed = true
		return nil
	case err == nil:
		s.env.Logger.Info("added partitions to a topic", "topic", s.quoted(t.name), "partitions", count)
	case !errors.Is(err, kerr.InvalidPartitions): // which means that another lane was quicker
		return fmt.Errorf("adding partitions to topic %s: %w", s.quoted(t.name), err)
	}
	err = ask(ctx, func(ctx context.Context) error {
		now, err := p.describe(ctx, t.name, true)
		if err == nil && now.partitions < count {
			return kerr.UnknownTopicOrPartition
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("waiting for %d partitions of topic %s: %w", count, s.quoted(t.name), err)
	}
	return fmt.Errorf("%w: topic %s has new partitions", errStartOver, s.quoted(t.name))
}
