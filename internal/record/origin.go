package record

import (
	"cmp"
	"slices"
	"strings"
)

// Two receivers may read topics of the same name. So the log keeps the topics of a receiver as
// "receiver:topic". No Kafka name has a colon. The topics of DefaultReceiver have no prefix.

// DefaultReceiver is the name of the receiver of [receiver.kafka].
const DefaultReceiver = "default"

// PrefixOf returns the prefix of a receiver's topics: its name, or "" for DefaultReceiver.
func PrefixOf(receiver string) string {
	if receiver == DefaultReceiver {
		return ""
	}
	return receiver
}

// ReceiverOf returns the name of the receiver that a topic of the log belongs to.
func ReceiverOf(logged string) string {
	prefix, _ := SplitTopic(logged)
	return cmp.Or(prefix, DefaultReceiver)
}

// LogTopic returns the log's name for a receiver's topic.
func LogTopic(prefix, topic string) string {
	if prefix == "" {
		return topic
	}
	return prefix + ":" + topic
}

// SplitTopic undoes LogTopic.
func SplitTopic(logged string) (prefix, topic string) {
	if prefix, topic, ok := strings.Cut(logged, ":"); ok {
		return prefix, topic
	}
	return "", logged
}

// Receiver returns the name of the receiver that took the record in.
func (r *Record) Receiver() string { return ReceiverOf(r.Topic) }

// SourceTopic returns the topic as its producer knows it, without the receiver's prefix.
func (r *Record) SourceTopic() string {
	_, topic := SplitTopic(r.Topic)
	return topic
}

// AllTopics stands for the topic in a selector that takes everything of one receiver.
const AllTopics = "*"

// SelectTopics returns a filter for topics of the log, or nil if there are no selectors. A
// selector is "topic" for that topic of every receiver, "receiver:topic" or "receiver:*". The log
// stores the selectors of sinks, so their meaning never changes.
func SelectTopics(selectors []string) func(logged string) bool {
	if len(selectors) == 0 {
		return nil
	}
	receiversOf := make(map[string][]string, len(selectors)) // "" stands for every receiver
	for _, s := range selectors {
		receiver, topic := SplitTopic(s)
		receiversOf[topic] = append(receiversOf[topic], receiver)
	}
	whole := receiversOf[AllTopics]
	var onlyTopic string
	if len(receiversOf) == 1 && whole == nil {
		_, onlyTopic = SplitTopic(selectors[0])
	}
	return func(logged string) bool {
		if !strings.HasSuffix(logged, onlyTopic) {
			return false // with a sink for each topic, this saves the lookup in nearly all calls
		}
		prefix, topic := SplitTopic(logged)
		receiver, named := cmp.Or(prefix, DefaultReceiver), receiversOf[topic]
		return slices.Contains(named, "") || slices.Contains(named, receiver) || slices.Contains(whole, receiver)
	}
}
