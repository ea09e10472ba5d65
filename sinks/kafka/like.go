package kafka

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/sinks"
)

// Keys of a topic's configuration.
const (
	cleanupPolicy   = "cleanup.policy"
	retentionMs     = "retention.ms"
	retentionBytes  = "retention.bytes"
	tombstonesMs    = "delete.retention.ms"
	compactionLagMs = "min.compaction.lag.ms"
	maxMessageBytes = "max.message.bytes"
	timestampType   = "message.timestamp.type"
)

// unlimited is a retention without end. Kafka writes it as -1.
const unlimited int64 = math.MaxInt64

func likeKeys() []string {
	return []string{cleanupPolicy, retentionMs, retentionBytes, tombstonesMs, compactionLagMs, maxMessageBytes}
}

// configs holds the values in force of a topic or a broker.
type configs map[string]string

// number returns 0 for a missing key.
func (c configs) number(key string) int64 {
	n, _ := strconv.ParseInt(c[key], 10, 64)
	return n
}

func (c configs) compacts() bool { return strings.Contains(c[cleanupPolicy], "compact") }
func (c configs) deletes() bool  { return strings.Contains(c[cleanupPolicy], "delete") }

// retention returns the limit that retention.ms or retention.bytes sets under the cleanup policy.
func (c configs) retention(key string) int64 {
	if n := c.number(key); c.deletes() && c[key] != "" && n >= 0 {
		return n
	}
	return unlimited
}

func mostPartitions(origins []sinks.Origin) (most int32) {
	for _, o := range origins {
		most = max(most, o.Partitions)
	}
	return most
}

// configLike returns the configuration of a topic that keeps each record at least as long as its
// origin does. It is empty if all origins are posted.
func configLike(origins []sinks.Origin, partitions int32) (configs, error) {
	var ms, bytes int64
	compacts, deletes, most := true, true, map[string]int64{}
	for _, o := range origins {
		c := configs(o.Config)
		compacts = compacts && c.compacts()
		if o.Posted {
			continue
		}
		if _, told := c[cleanupPolicy]; !told || (c.deletes() && c[retentionMs] == "") {
			return nil, fmt.Errorf("the brokers did not report the cleanup policy and retention of topic %q", o.Topic)
		}
		deletes, ms = deletes && c.deletes(), max(ms, c.retention(retentionMs))
		// The limit is one of each partition, and several may flow into one.
		for range (o.Partitions + partitions - 1) / partitions {
			bytes += min(c.retention(retentionBytes), unlimited-bytes)
		}
		for _, key := range []string{tombstonesMs, compactionLagMs, maxMessageBytes} {
			if c[key] != "" {
				most[key] = max(most[key], c.number(key))
			}
		}
	}
	if !slices.ContainsFunc(origins, func(o sinks.Origin) bool { return !o.Posted }) {
		return configs{}, nil
	}
	like := configs{cleanupPolicy: "delete", retentionMs: limitText(ms), retentionBytes: limitText(bytes)}
	switch {
	case len(origins) == 1: // its limits are copied even if its policy ignores them
		for key := range like {
			if value, told := origins[0].Config[key]; told && (key != retentionBytes || !deletes) {
				like[key] = value
			}
		}
	case compacts && deletes:
		like[cleanupPolicy] = "compact,delete"
	case compacts:
		like[cleanupPolicy] = "compact"
	}
	for key, n := range most {
		if (key == maxMessageBytes && n > defaultMaxBytes) || (key != maxMessageBytes && compacts) {
			like[key] = strconv.FormatInt(n, 10)
		}
	}
	return like, nil
}

func limitText(n int64) string {
	if n == unlimited {
		return "-1"
	}
	return strconv.FormatInt(n, 10)
}

// spanText words a retention in milliseconds.
func spanText(ms int64) string {
	const day = 24 * 60 * 60 * 1000
	switch {
	case ms == unlimited:
		return "an unlimited time"
	case ms >= 2*day:
		return fmt.Sprintf("%.5g days", float64(ms)/day)
	}
	return (time.Duration(ms) * time.Millisecond).String()
}

// unlike says how a topic falls short of an origin, and what to do about it, or returns "". What the
// settings choose is meant to differ.
func (s *Settings) unlike(t *topic, o sinks.Origin) (difference, next string) {
	_, ownPolicy := s.TopicConfig[cleanupPolicy]
	_, ownRetention := s.TopicConfig[retentionMs]
	source := configs(o.Config)
	switch has, wants := t.config.retention(retentionMs), source.retention(retentionMs); {
	case t.config.compacts() && !source.compacts() && !ownPolicy:
		return fmt.Sprintf("is compacted, but its source %q is not", o.Topic),
			"Change the topic's cleanup.policy or, if this is intended, set cleanup.policy in topicConfig"
	case o.Posted:
	case has < wants && !ownRetention:
		return fmt.Sprintf("retains records for %s, but its source %q retains them for %s", spanText(has), o.Topic, spanText(wants)),
			"Change the topic's retention.ms or cleanup.policy or, if this is intended, set retention.ms in topicConfig"
	case t.partitions < o.Partitions && s.Partitions == 0 && s.Partition != keep:
		return fmt.Sprintf("has %d partitions, but its source %q has %d", t.partitions, o.Topic, o.Partitions),
			"Add partitions to the topic or, if this is intended, specify the number in the partitions setting"
	}
	return "", ""
}
