package receiver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"forebay/internal/record"
)

// This file chooses the topics that are read. Config.Topics names them exactly, Config.Pattern
// selects more, and queryTopics resolves both against Kafka. Plans, subscriptions and the watcher
// all follow its result.
// batcher/routes.go chooses which of the topics each sink gets.

var errNameTooLong = fmt.Errorf("with the receiver's name it is longer than %d characters", record.MaxTopic)

// queryTopics queries the topics that this receiver reads. A lagging broker may report a topic
// under a replaced id. Such a topic counts as missing. So does one whose name the log cannot hold.
func (r *Receiver) queryTopics(ctx context.Context, k *kafka) (topology, error) {
	applied := r.topicLog.AppliedIndex()
	topo, err := r.selectedTopics(ctx, k)
	topo.applied = applied
	if err != nil {
		return topo, err
	}
	for name := range topo.topics {
		if len(r.logTopic(name)) > record.MaxTopic {
			delete(topo.topics, name)
			topo.missing[name] = fmt.Errorf("%w. List it in %s, and read it with the receiver %q",
				errNameTooLong, r.cfg.fullKey("topicsExclude"), record.DefaultReceiver)
		}
	}
	if known, _ := r.valueLog.Value(clusterKey); known != "" && topo.cluster != "" && known != topo.cluster {
		k.forgetOthers(topology{}) // the leader epochs of two clusters cannot be compared
	}
	if accepted, _ := r.valueLog.Value(acceptKey); accepted != "" && accepted == topo.cluster {
		return topo, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, m := range topo.topics {
		if now, _ := r.topicLog.TopicID(name); r.retired[m.id] && m.id != now && m.id != (record.TopicID{}) {
			delete(topo.topics, name)
			topo.missing[name] = &retiredError{cluster: topo.cluster}
		}
	}
	return topo, nil
}

// retiredError means that Kafka reports a topic under an id that the log has replaced. Either a
// broker lags behind, or the brokers are of an earlier cluster with the same cluster id.
type retiredError struct{ cluster string }

func (e *retiredError) Error() string {
	return "a broker still tells of the incarnation that was deleted. If that lasts, these brokers are of a Kafka cluster that was read earlier. " +
		"To go back to it, at its group's offsets, " + acceptCommand(e.cluster)
}

// hasRetired reports whether a topic is missing because of a retiredError.
func (t topology) hasRetired() bool {
	for _, why := range t.missing {
		if retired := (*retiredError)(nil); errors.As(why, &retired) {
			return true
		}
	}
	return false
}

// checkedTopics is queryTopics, but fails if the brokers are of another cluster than the log's.
func (r *Receiver) checkedTopics(ctx context.Context, k *kafka) (topology, error) {
	topo, err := r.queryTopics(ctx, k)
	if err == nil {
		if other := r.otherCluster(topo); other != nil {
			return topo, other
		}
	}
	return topo, err
}

// reportMissing puts the missing topics into the status.
func (r *Receiver) reportMissing(topo topology) {
	var texts []string
	for _, name := range sortedKeys(topo.missing) {
		texts = append(texts, missingText(name, topo.missing[name]))
	}
	if r.matchesNothing(topo) {
		texts = append(texts, noMatchText)
	}
	toAccept := ""
	if topo.hasRetired() {
		toAccept = topo.cluster
	}
	r.problemAsking(problemTopics, strings.Join(texts, "; "), toAccept)
}

func missingText(topic string, why error) string {
	if errors.Is(why, kerr.UnknownTopicOrPartition) {
		return fmt.Sprintf("topic %q does not exist", topic)
	}
	return fmt.Sprintf("topic %q cannot be read: %v", topic, why)
}

// knownPartitions lists the lane's partitions according to the log. The status shows them until
// Kafka has answered.
func (r *Receiver) knownPartitions() []key {
	var lane []key
	for _, topic := range r.topicLog.Topics() {
		if !r.cfg.readsTopic(topic) {
			continue
		}
		for p := int32(0); ; p++ {
			if Lane(topic, p, r.cfg.Lanes) != r.cfg.Lane {
				continue
			}
			if _, ok := r.offsetLog.Position(topic, p); !ok {
				break
			}
			lane = append(lane, key{topic, p})
		}
	}
	return lane
}

// difference describes how the topics changed. lost means that a topic or partition is missing.
func difference(before, now topology) (why string, lost bool) {
	for _, name := range sortedKeys(now.topics) {
		was, ok := before.topics[name]
		is := now.topics[name]
		switch {
		case !ok:
			return fmt.Sprintf("topic %s appeared", name), false
		case was.id != is.id:
			return fmt.Sprintf("topic %s has another id", name), false
		case len(is.partitions) > len(was.partitions):
			return fmt.Sprintf("topic %s has %d partitions instead of %d", name, len(is.partitions),
				len(was.partitions)), false
		case len(is.partitions) < len(was.partitions):
			why, lost = fmt.Sprintf("topic %s has %d partitions instead of %d", name,
				len(is.partitions), len(was.partitions)), true
		}
	}
	for _, name := range sortedKeys(before.topics) {
		if _, ok := now.topics[name]; !ok {
			why, lost = fmt.Sprintf("topic %s is gone", name), true
		}
	}
	if why == "" && !slices.Equal(before.tooLong(), now.tooLong()) {
		why = "a topic whose name is too long appeared or is gone" // prepare reports those
	}
	return why, lost
}

// tooLong lists the topics that are missing because of errNameTooLong, sorted.
func (t topology) tooLong() []string {
	return slices.DeleteFunc(sortedKeys(t.missing), func(name string) bool {
		return !errors.Is(t.missing[name], errNameTooLong)
	})
}
