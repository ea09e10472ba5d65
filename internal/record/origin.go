package record

import (
	"cmp"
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
