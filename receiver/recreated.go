package receiver

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
)

// replaceTopics records recreated topics in the log. A new id counts only when two queries agree.
// An id that was replaced before never counts, because a lagging broker still reports it.
func (r *Receiver) replaceTopics(ctx context.Context, k *kafkaconn.Client, topo *topology) error {
	for attempt := 0; ; attempt++ {
		changed := r.changedTopics(*topo)
		if len(changed) == 0 {
			return nil
		}
		before := maps.Clone(topo.Topics)
		if err := retry.Sleep(ctx, r.cfg.MetadataRefresh); err != nil {
			return err
		}
		again, err := r.checkedTopics(ctx, k)
		if err != nil {
			return fmt.Errorf("fetching topic metadata: %w", err)
		}
		*topo = again
		for _, c := range r.changedTopics(*topo) {
			if before[c.Topic].ID != c.New {
				continue
			}
			err = r.topicLog.ReplaceTopic(ctx, c, r.suspect(c.Topic))
			if err != nil && !errors.Is(err, record.ErrRefused) {
				return fmt.Errorf("recording that topic %s was recreated: %w", c.Topic, err)
			}
			r.reportReplaced(c)
		}
	}
}

// placeholderID returns the id that the log stores for a topic whose offsets were reset for
// another cluster. Kafka never assigns this id. The next id that Kafka reports replaces it, even
// the zero id.
func placeholderID() record.TopicID {
	return record.TopicID(bytes.Repeat([]byte{0xff}, len(record.TopicID{})))
}

// changedTopics lists the topics whose id in Kafka differs from the log's.
func (r *Receiver) changedTopics(topo topology) []record.TopicChange {
	var changed []record.TopicChange
	for _, name := range sortedKeys(topo.Topics) {
		now := topo.Topics[name].ID
		old, ok := r.topicLog.TopicID(name)
		none := record.TopicID{}
		if !ok || old == now || old == none || (now == none && old != placeholderID()) {
			continue // unknown to the log, unchanged, or without an id (before Kafka 2.8)
		}
		changed = append(changed, record.TopicChange{Topic: name, Old: old, New: now})
	}
	return changed
}

// suspect returns the first entry that may hold records of a topic's new incarnation. It is 0 if
// this process has not seen the old one.
func (r *Receiver) suspect(topic string) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if seen, ok := r.lastSeen[topic]; ok {
		return seen.applied + 1
	}
	return 0
}

// retire counts a topic's change, and remembers the id that it replaced.
func (r *Receiver) retire(c record.TopicChange) {
	if c.New != placeholderID() {
		r.metrics.topicChanges.Inc()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.retired[c.Old] = true
}

func (r *Receiver) reportReplaced(c record.TopicChange) {
	r.retire(c)
	if c.Old == placeholderID() {
		r.logger.Warn("topic was reset for a different Kafka cluster; starting its partitions at offset 0", "topic", c.Topic)
		r.note(fmt.Sprintf("topic %s was reset for a different Kafka cluster; its partitions start at offset 0, and records that were already consumed may be redelivered", c.Topic))
		return
	}
	r.mu.Lock()
	seen := r.lastSeen[c.Topic]
	r.mu.Unlock()
	doubt := "this process has not consumed any records from the topic"
	if !seen.at.IsZero() {
		doubt = fmt.Sprintf("the old topic was last seen at %s, so records consumed after that time (in log entries after %d) may belong to either the old or the new topic",
			seen.at.UTC().Format(time.RFC3339Nano), seen.applied)
	}
	r.logger.Warn("topic was deleted and recreated; starting its partitions at offset 0",
		"topic", c.Topic, "old_id", fmt.Sprintf("%x", c.Old), "new_id", fmt.Sprintf("%x", c.New),
		"doubt", doubt)
	r.note(fmt.Sprintf("topic %s was deleted and recreated (old ID %x, new ID %x), so its partitions start at offset 0; %s",
		c.Topic, c.Old, c.New, doubt))
}

// sighting is when a topic was last seen unchanged, and the log's applied index at that time.
type sighting struct {
	at      time.Time
	applied uint64
}

// noteSeen records a sighting of each topic.
func (r *Receiver) noteSeen(topo topology) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name := range topo.Topics {
		r.lastSeen[name] = sighting{topo.Asked, topo.applied}
	}
}
