package receiver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/receiver/internal/kafkaconn"
)

// This file asks Kafka which topics exist, and applies the topic pattern to them.
// gateway/internal/config/receiver_topics.go compiles the pattern, and defines what it matches.

// readsTopic reports whether the configuration selects a topic.
func (c *Config) readsTopic(name string) bool {
	return slices.Contains(c.Topics, name) || (c.Pattern != nil && !internalName(name) && c.Pattern(name))
}

// internalName reports whether a name is reserved for Kafka and its tools. The brokers mark only
// some of those topics as internal.
func internalName(name string) bool { return strings.HasPrefix(name, "__") }

// selectedTopics queries the named topics, and those that the pattern selects. A topic that does
// not exist counts as missing only if it is named.
func (c *Config) selectedTopics(ctx context.Context, k *kafkaconn.Client) (kafkaconn.Metadata, error) {
	if c.Pattern == nil {
		return k.Metadata(ctx, c.Topics)
	}
	topo, err := k.MetadataWhere(ctx, func(t *kmsg.MetadataResponseTopic) bool {
		if slices.Contains(c.Topics, *t.Topic) {
			return true
		}
		return !t.IsInternal && !errors.Is(kerr.ErrorForCode(t.ErrorCode), kerr.UnknownTopicOrPartition) &&
			c.readsTopic(*t.Topic)
	})
	absent := slices.DeleteFunc(slices.Clone(c.Topics), topo.Has)
	if err != nil || len(absent) == 0 {
		return topo, err
	}
	// The list of all topics does not tell a missing topic from a forbidden one.
	named, err := k.Metadata(ctx, absent)
	maps.Copy(topo.Missing, named.Missing)
	return topo, err
}

const noMatchText = "no topic matches topicsPattern. The pattern must match the entire topic name, and Kafka lists only the topics that this user is authorized to describe"

// matchesNothing reports whether the pattern has never found a topic. It is false if the pattern
// found topics and all of them were deleted later.
func (r *Receiver) matchesNothing(topo topology) bool {
	for name := range topo.Missing {
		if !slices.Contains(r.cfg.Topics, name) {
			return false // it matches, and cannot be read
		}
	}
	formed, _ := r.valueLog.Value(formedKey)
	return r.cfg.Pattern != nil && len(topo.Topics) == 0 && len(r.topicLog.Topics()) == 0 && formed != withoutPartition
}

// idle reports whether the pattern selects nothing at the moment. The caller holds r.mu.
func (r *Receiver) idle() bool {
	return len(r.cfg.Topics) == 0 && r.plan != nil && len(r.plan.topics) == 0
}

// reportGone notes each of the pattern's topics that the lane has read and topo lacks. It must run
// before setPartitions forgets their ends. The log keeps their offsets. So reading goes on where
// it was if a topic was only hidden.
func (r *Receiver) reportGone(topo topology) {
	unread := make(map[string]int64)
	r.mu.Lock()
	first := r.plan == nil
	for _, p := range r.lane {
		if topo.Has(p.Topic) || topo.Missing[p.Topic] != nil {
			continue
		}
		pos, _ := r.offsetLog.Position(p.Topic, p.Partition)
		unread[p.Topic] += max(0, r.lastEnds[p]-pos.Next)
	}
	maps.DeleteFunc(r.lastEnds, func(p key, _ int64) bool { return !topo.Has(p.Topic) })
	r.mu.Unlock()
	if first && len(unread) > 0 { // only log it: they may have been gone for years
		r.logger.Info("Kafka does not list some topics that match the pattern and are recorded in the log", "topics", shortList(sortedKeys(unread)))
		return
	}
	for _, topic := range sortedKeys(unread) {
		text := fmt.Sprintf("topic %s is no longer consumed because it was deleted, this user is no longer authorized to describe it, or the pattern no longer selects it", topic)
		if unread[topic] > 0 {
			text += fmt.Sprintf("; at least %d of its offsets were not consumed", unread[topic])
		}
		r.logger.Warn("a topic that matched the pattern has disappeared and is no longer consumed", "topic", topic, "offsets_not_read", unread[topic])
		r.note(text)
	}
}

// compareLanes reports topics that other lanes read and this one does not. Nobody reads this
// lane's partitions of them. A new or deleted topic makes lanes differ for a few refreshes, and
// then causes a new session. So only an older session counts.
func (r *Receiver) compareLanes(s *session) {
	if r.cfg.Pattern == nil {
		return
	}
	text := ""
	if s != nil && len(s.unread) > 0 && time.Since(s.began) > 2*missesUntilGone*r.cfg.MetadataRefresh+2*r.cfg.Heartbeat {
		text = fmt.Sprintf("other lanes consume topics that this lane does not, such as %s, so this lane's partitions of those topics are not being consumed. "+
			"Configure all nodes with the same topics, topicsPattern, topicsExclude, sinks and Kafka permissions",
			strings.Join(s.unread, ", "))
	}
	r.problem(problemLanes, text)
}
