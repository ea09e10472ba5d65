package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"forebay/internal/base/kafkacheck"
	"forebay/internal/base/preflight"
)

var _ preflight.Checker = (*Sink)(nil)

// Preflight tries the brokers, the topic and the rights, for `forebay validate --connect`. It
// starts no producer, since that would fence the one of a running node.
func (s *Sink) Preflight(ctx context.Context, _ preflight.Request, report preflight.Report) {
	brokers := kafkacheck.Config{Brokers: s.cfg.Brokers, ClientID: s.cfg.ClientID, TLS: s.cfg.TLS, SASL: s.currentSASL()}
	kafkacheck.Run(ctx, brokers, report, func(cluster *kafkacheck.Cluster) {
		s.checkTopic(ctx, cluster, report)
		if s.builder.topic >= 0 {
			report.About("other topics").Uncheckedf(`the mapping's column "topic" selects the topic for each record, so these topics cannot be checked in advance`)
		}
		prefix := fmt.Sprintf(" with the prefix %q", s.cfg.groupPrefix()+":")
		cluster.CheckGroup(ctx, s.cfg.groupOf(0), "groups"+prefix, report)
		cluster.CheckTransactions(ctx, s.cfg.groupOf(0), "transactional IDs"+prefix, report)
	})
}

func (s *Sink) checkTopic(ctx context.Context, cluster *kafkacheck.Cluster, report preflight.Report) {
	about := report.About("topic %q", s.cfg.Topic)
	found, err := cluster.Topics(ctx, []string{s.cfg.Topic})
	if err != nil {
		about.Fail(err)
		return
	}
	if found[0].Missing() && s.cfg.Create {
		s.checkCreation(ctx, about)
		return
	}
	others, _ := cluster.AllTopics(ctx) // without them there is only no suggestion
	found[0].Report(report, others, "create the topic, or set create = true", kafkacheck.Write, kafkacheck.Read, kafkacheck.DescribeConfigs)
}

// checkCreation has the brokers validate the request that would make the topic.
func (s *Sink) checkCreation(ctx context.Context, about preflight.Subject) {
	wanted := plan{name: s.cfg.Topic, partitions: int32(s.cfg.Partitions), config: s.cfg.TopicConfig}
	if s.cfg.Like != "" {
		if err := s.planLike(ctx, &wanted, ""); err != nil {
			about.Failf("does not exist and cannot be created with the settings of its source: %v", err)
			return
		}
	}
	c, err := s.newClient()
	if err == nil {
		s.producer = &producer{client: c}
		_, err = s.requestTopic(ctx, wanted, true)
	}
	switch {
	case isAny(err, kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed):
		about.Failf("does not exist, and the user has no permission to create it: grant Create on the topic, or create the topic manually")
	case err != nil && !errors.Is(err, kerr.TopicAlreadyExists):
		about.Failf("does not exist, and the brokers would reject its creation (%v): correct the partitions, replicas and topicConfig settings", err)
	default:
		about.Uncheckedf("does not exist yet; the sink can create it. The other permissions can be checked once the topic exists")
	}
}

// Plan implements [preflight.Checker]. A topic has no tables, columns or files to add to a plan.
func (*Sink) Plan(context.Context, preflight.Sample, *preflight.SinkPlan) error { return nil }
