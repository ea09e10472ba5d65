package intake

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"forebay/gateway/internal/config"
	"forebay/internal/base/hint"
	"forebay/internal/record"
	"forebay/receiver"
	"forebay/replicate"
)

// The receiver looks for these methods at run time.
var _ receiver.FingerprintLog = (*Log)(nil)

// Log is a term as one receiver gets it. It checks each topic that is new to the receiver.
// Topics have the log's names here.
type Log struct {
	*replicate.Term
	from     config.Source
	in       *Intake
	upgraded func() error
	// refused is true while a topic waits because another receiver has read it.
	refused atomic.Bool
}

// NewLog returns the log for one of the intake's receivers. upgraded must fail while a node of the
// cluster may run a version before 0.3.
func (in *Intake) NewLog(t *replicate.Term, from config.Source, upgraded func() error) *Log {
	return &Log{Term: t, from: from, in: in, upgraded: upgraded}
}

// againKey names a value that is stored for each receiver. It becomes "1" when an operator lets
// the receiver read another receiver's topics. It is cleared once their first offsets are
// recorded.
const againKey = "receiver.kafka.again"

// SetBases implements receiver.OffsetLog.
func (l *Log) SetBases(ctx context.Context, bases []record.Base) error {
	if l.from.Prefix() != "" {
		// A leader of 0.2 would deliver the prefix as a part of the topic, and ignore the routes.
		if err := l.upgraded(); err != nil {
			return err
		}
	}
	l.in.beginning.Lock()
	defer l.in.beginning.Unlock()
	again := receiver.ValueKey(l.from.Prefix(), againKey)
	consent, _ := l.Value(again)
	logged := l.Topics()
	for i, b := range bases {
		if _, known := l.TopicID(b.Topic); known || (i > 0 && bases[i-1].Topic == b.Topic) {
			continue
		}
		if len(b.Topic) > record.MaxTopic {
			return fmt.Errorf("the qualified topic name %s is longer than %d characters; add the topic to %s and consume it with receiver %q instead",
				b.Topic, record.MaxTopic, l.from.Key("kafka.topicsExclude"), record.DefaultReceiver)
		}
		readers := l.earlierReaders(b, logged)
		_, topic := record.SplitTopic(b.Topic)
		if err := l.checkOwnGroup(topic, readers); err != nil {
			l.refused.Store(false) // an operator's consent would not help
			return err
		}
		if consent == "" {
			if err := l.checkUnread(topic, readers); err != nil {
				l.refused.Store(true)
				return err
			}
		}
	}
	l.refused.Store(false)
	if err := l.Term.SetBases(ctx, bases); err != nil || consent == "" {
		return err
	}
	return l.Set(ctx, again, "")
}

// earlierReaders names the receivers for which the log already has the same Kafka topic as b. The
// lane of a partition does not depend on the receiver, so each lane can tell by itself.
func (l *Log) earlierReaders(b record.Base, logged []string) []string {
	_, topic := record.SplitTopic(b.Topic)
	cluster := l.Cluster(l.from.Prefix())
	var readers []string
	for _, other := range logged {
		prefix, name := record.SplitTopic(other)
		if name != topic {
			continue
		}
		// Before Kafka 2.8 a topic has no id.
		if id, _ := l.TopicID(other); id == b.TopicID && (id != record.TopicID{} || l.Cluster(prefix) == cluster) {
			readers = append(readers, record.ReceiverOf(other))
		}
	}
	return readers
}

// checkOwnGroup refuses a topic that one of the readers still reads in this receiver's consumer
// group. Both would commit to the same offsets.
func (l *Log) checkOwnGroup(topic string, readers []string) error {
	for _, name := range readers {
		if s := l.in.Named(name); s != nil && s.Kafka.Selects(topic) && s.Kafka.Group == l.from.Kafka.Group {
			return fmt.Errorf("receiver %q already consumes topic %q from this Kafka cluster in the same consumer group; set %s to a different name",
				name, topic, l.from.Key("kafka.group"))
		}
	}
	return nil
}

// checkUnread refuses a topic that one of the readers no longer reads. That is what a renamed
// receiver looks like. It would not continue where the log ends.
func (l *Log) checkUnread(topic string, readers []string) error {
	accept := hint.Command("receiver accept-cluster", []string{l.Cluster(l.from.Prefix())})
	for _, was := range readers {
		if s := l.in.Named(was); s != nil && s.Kafka.Selects(topic) {
			// Once the other receiver has joined, it reads the cluster that the log knows. Both
			// receivers are then meant to read this topic.
			status := s.Status()
			if status.Joined && slices.ContainsFunc(status.Partitions, func(p receiver.PartitionStatus) bool { return p.Topic == topic && p.Next >= 0 }) {
				continue
			}
			return fmt.Errorf("topic %q in this Kafka cluster is also consumed by receiver %q, so this receiver is waiting until that one is running. "+
				"To start without waiting, run %s", topic, was, accept)
		}
		return fmt.Errorf("topic %q in this Kafka cluster was previously consumed by receiver %q, so this receiver would duplicate or miss records. "+
			"To continue from the end of the log, consume the topic in [receivers.%s.kafka]. To start over, run %s. "+
			"A new receiver then starts at its consumer group's offsets or at startFrom. "+
			"A receiver that has already consumed other topics starts at the oldest record, or at the time in startFrom", topic, was, was, accept)
	}
	return nil
}

// Cluster returns the id of the Kafka cluster that a receiver's records come from, or "".
func (l *Log) Cluster(prefix string) string {
	id, _ := l.Value(receiver.ValueKey(prefix, receiver.ClusterKey))
	return id
}

// AcceptAgain lets the refused topics start over, if they belong to this cluster. It reports
// whether there were any.
func (l *Log) AcceptAgain(ctx context.Context, cluster string) (bool, error) {
	l.in.beginning.Lock()
	defer l.in.beginning.Unlock()
	if !l.refused.Load() || l.Cluster(l.from.Prefix()) != cluster {
		return false, nil
	}
	return true, l.Set(ctx, receiver.ValueKey(l.from.Prefix(), againKey), "1")
}

// Retired implements receiver.TopicLog. A topic that one receiver has left behind, with its
// cluster, may still be read by another.
func (l *Log) Retired() []record.TopicID {
	var ids []record.TopicID
	for _, c := range l.TopicChanges() {
		if record.ReceiverOf(c.Topic) == l.from.Name {
			ids = append(ids, c.Old)
		}
	}
	return ids
}
