package validate

import (
	"context"
	"slices"

	"forebay/gateway/internal/delivery/topicinfo"
	"forebay/internal/base/kafkacheck"
	"forebay/internal/base/preflight"
	"forebay/internal/base/spelling"
	"forebay/internal/record"
	"forebay/receiver"
)

// planStart finds where the receiver would start consuming some topics.
func (c *kafkaReceiverCheck) planStart(ctx context.Context, cluster *kafkacheck.Cluster, group kafkacheck.Group, topics []string) {
	if len(topics) == 0 {
		return
	}
	about, plan := c.report.About("starting offsets"), preflight.ReceiverPlan{Name: c.from.Name, Group: c.from.Kafka.Group}
	query := receiver.StartQuery{Topics: topics, Logged: c.loggedOffsets(), HasGroup: !group.LacksCoordinator}
	var err error
	if plan.Partitions, err = c.starts(ctx, query); err != nil {
		about.Uncheckedf("cannot be determined: %v", err)
		return
	}
	isInherited := func(s preflight.PartitionStart) bool {
		return s.Reason == preflight.FromCommitted || s.Reason == preflight.FromSafe
	}
	if len(query.Logged) == 0 && query.HasGroup && !slices.ContainsFunc(plan.Partitions, isInherited) {
		plan.SimilarGroup = c.similarGroup(cluster.Groups(ctx))
	}
	if i := slices.IndexFunc(plan.Partitions, func(s preflight.PartitionStart) bool { return s.OutOfRange }); i >= 0 {
		s := plan.Partitions[i]
		about.Warnf("%s/%d would start at offset %d, which Kafka does not have, so offsetOutOfRange = %q applies", s.Topic, s.Partition, s.Offset, c.from.Kafka.OffsetOutOfRange)
	}
	c.plan.addReceiver(plan)
}

func (c *kafkaReceiverCheck) starts(ctx context.Context, query receiver.StartQuery) ([]preflight.PartitionStart, error) {
	k, settings := c.from.Kafka, topicinfo.KafkaReader(c.from)
	settings.StartFrom, settings.StartAt, settings.InheritCommitted = k.StartFrom, k.StartTime(), k.Inherit == "committed"
	brokers, err := receiver.NewRereader(ctx, settings, query.Topics)
	if err != nil {
		return nil, err
	}
	defer brokers.Close()
	return brokers.Starts(ctx, query)
}

// loggedOffsets is [receiver.StartQuery.Logged].
func (c *kafkaReceiverCheck) loggedOffsets() map[string]map[int32]int64 {
	logged := map[string]map[int32]int64{}
	for _, at := range c.plan.positions() {
		if _, topic := record.SplitTopic(at.Topic); record.LogTopic(c.from.Prefix(), topic) == at.Topic {
			if logged[topic] == nil {
				logged[topic] = map[int32]int64{}
			}
			logged[topic][at.Partition] = at.Next
		}
	}
	return logged
}

// similarGroup does not suggest a group that the configuration already uses.
func (c *kafkaReceiverCheck) similarGroup(groups []string) string {
	for _, from := range c.file.KafkaSources() {
		groups = slices.DeleteFunc(groups, func(group string) bool { return group == from.Kafka.Group })
	}
	return spelling.Closest(c.from.Kafka.Group, groups)
}
