package kafkacheck

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/base/preflight"
	"forebay/internal/base/spelling"
)

// Topic is what the brokers say about a topic.
type Topic struct {
	Name string
	// Err is the brokers' error for the topic, or nil.
	Err error
	// Leaderless counts those of the Partitions that have no leader.
	Partitions, Leaderless int
	Rights                 Rights
}

// Missing tells whether the topic is known not to exist.
func (t Topic) Missing() bool { return errors.Is(t.Err, kerr.UnknownTopicOrPartition) }

// Usable tells whether nothing is known to be wrong with the topic.
func (t Topic) Usable(wanted ...Right) bool {
	return t.Err == nil && t.Leaderless == 0 && len(t.Rights.Lacks(wanted...)) == 0
}

// Topics describes the named topics, sorted by name.
func (c *Cluster) Topics(ctx context.Context, names []string) ([]Topic, error) {
	req := noTopics()
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	topics, err := c.describe(ctx, req)
	if err == nil && len(topics) != len(names) {
		return nil, errNoAnswer("topics")
	}
	return topics, err
}

// AllTopics describes the topics that the user may see, without those of Kafka and its tools.
func (c *Cluster) AllTopics(ctx context.Context) ([]Topic, error) {
	topics, err := c.describe(ctx, kmsg.NewPtrMetadataRequest())
	return slices.DeleteFunc(topics, func(t Topic) bool { return strings.HasPrefix(t.Name, "__") }), err
}

func (c *Cluster) describe(ctx context.Context, req *kmsg.MetadataRequest) ([]Topic, error) {
	req.AllowAutoTopicCreation, req.IncludeTopicAuthorizedOperations = false, true
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	var topics []Topic
	for _, answer := range resp.Topics {
		if answer.Topic == nil {
			continue
		}
		t := Topic{
			Name: *answer.Topic, Err: kerr.ErrorForCode(answer.ErrorCode),
			Partitions: len(answer.Partitions), Rights: Rights(answer.AuthorizedOperations),
		}
		for _, p := range answer.Partitions {
			if p.Leader < 0 {
				t.Leaderless++
			}
		}
		topics = append(topics, t)
	}
	slices.SortFunc(topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	return topics, nil
}

// Names returns the name of each topic.
func Names(topics []Topic) []string {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	return names
}

// Report gives the topic's line. others are the cluster's topics, for a suggestion. ifMissing is
// the cure for a topic that does not exist.
func (t Topic) Report(report preflight.Report, others []Topic, ifMissing string, wanted ...Right) {
	about := report.About("topic %q", t.Name)
	switch lacking := t.Rights.Lacks(wanted...); {
	case t.Missing():
		about.Failf("does not exist: %s%s", suggest(t.Name, others), ifMissing)
	case errors.Is(t.Err, kerr.TopicAuthorizationFailed):
		about.Failf("the topic does not exist, or the user is not authorized to see it: %sgrant the user %s on the topic", suggest(t.Name, others), list(wanted))
	case t.Err != nil:
		about.Fail(t.Err)
	case len(lacking) > 0:
		about.Failf("permission denied: grant the user %s on the topic", list(lacking))
	case t.Leaderless > 0:
		about.Failf("no leader for %d of %s: start the brokers that host them", t.Leaderless, preflight.Count(t.Partitions, "partition"))
	case !t.Rights.Known():
		about.Uncheckedf("has %s, but the brokers do not report whether the user has been granted %s", preflight.Count(t.Partitions, "partition"), list(wanted))
	default:
		about.OKf("has %s, and the user has been granted %s", preflight.Count(t.Partitions, "partition"), list(wanted))
	}
}

func suggest(name string, others []Topic) string {
	if similar := spelling.Closest(name, Names(others)); similar != "" {
		return `did you mean "` + similar + `"? Otherwise, `
	}
	return ""
}
