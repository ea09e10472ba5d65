package record

import "strings"

// Two receivers may read topics of the same name. So the log keeps the topics of each receiver
// but the first as "receiver:topic". No Kafka name has a colon.

// LogTopic returns the log's name for a receiver's topic. The first receiver's prefix is "".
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
