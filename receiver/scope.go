package receiver

import (
	"context"
	"slices"

	"forebay/internal/record"
)

// scope is one receiver's view of a log that several receivers share. The receiver knows its
// topics by Kafka's names, and sees no topic or value of another. Blocks pass unchanged: claims
// name their runs by logTopic.
type scope struct {
	Log
	prefix string
}

// ValueKey returns the log's name for a value of the receiver with this prefix.
func ValueKey(prefix, key string) string {
	if prefix == "" {
		return key
	}
	return "receivers/" + prefix + "/" + key
}

// logTopic returns the log's name for one of the receiver's topics.
func (r *Receiver) logTopic(topic string) string { return record.LogTopic(r.cfg.Prefix, topic) }

// logKey returns a partition under the name that commands take.
func (r *Receiver) logKey(k key) key { return key{Topic: r.logTopic(k.Topic), Partition: k.Partition} }

// keyOf returns the partition of a span of this receiver.
func keyOf(span record.Span) key {
	_, topic := record.SplitTopic(span.Topic)
	return key{Topic: topic, Partition: span.Partition}
}

func (s scope) logged(topic string) string { return record.LogTopic(s.prefix, topic) }

func (s scope) Position(topic string, partition int32) (record.Position, bool) {
	return s.Log.Position(s.logged(topic), partition)
}

func (s scope) SetBases(ctx context.Context, bases []record.Base) error {
	bases = slices.Clone(bases)
	for i := range bases {
		bases[i].Topic = s.logged(bases[i].Topic)
	}
	return s.Log.SetBases(ctx, bases)
}

func (s scope) Advance(ctx context.Context, a record.Advance) error {
	a.Topic = s.logged(a.Topic)
	return s.Log.Advance(ctx, a)
}

func (s scope) Epochs(topic string, partition int32) []record.Epoch {
	epochs := slices.Clone(s.Log.Epochs(s.logged(topic), partition))
	for i := range epochs {
		epochs[i].Topic = topic
	}
	return epochs
}

func (s scope) SetEpochs(ctx context.Context, epochs []record.Epoch) error {
	epochs = slices.Clone(epochs)
	for i := range epochs {
		epochs[i].Topic = s.logged(epochs[i].Topic)
	}
	return s.Log.SetEpochs(ctx, epochs)
}

func (s scope) Rewind(ctx context.Context, r record.Rewind) error {
	r.Topic = s.logged(r.Topic)
	return s.Log.Rewind(ctx, r)
}

func (s scope) TopicID(topic string) (record.TopicID, bool) { return s.Log.TopicID(s.logged(topic)) }

func (s scope) Topics() []string {
	var own []string
	for _, logged := range s.Log.Topics() {
		if prefix, topic := record.SplitTopic(logged); prefix == s.prefix {
			own = append(own, topic)
		}
	}
	return own
}

func (s scope) ReplaceTopic(ctx context.Context, c record.TopicChange, suspect uint64) error {
	c.Topic = s.logged(c.Topic)
	return s.Log.ReplaceTopic(ctx, c, suspect)
}

func (s scope) Value(key string) (string, bool) { return s.Log.Value(ValueKey(s.prefix, key)) }

func (s scope) Set(ctx context.Context, key, value string) error {
	return s.Log.Set(ctx, ValueKey(s.prefix, key), value)
}

// CountPartitions counts the partitions of this lane, and those of all lanes. want chooses among
// the log's names of the topics, and nil takes all. Both are 0 until a broker has answered.
func (r *Receiver) CountPartitions(want func(logged string) bool) (own, all int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, count := range r.partitions {
		if want == nil || want(r.logTopic(name)) {
			own, all = own+count.own, all+count.all
		}
	}
	return own, all
}
