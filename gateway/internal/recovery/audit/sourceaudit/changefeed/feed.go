// Package changefeed reads Debezium's events from the Kafka topics of one sink. It joins no consumer
// group. Topics have the log's names, which include their receiver. One goroutine uses a [Feed].
package changefeed

import (
	"context"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/receiver"
)

// A partition's tail is its last tailRecords offsets, or longTail if those contain no event.
const tailRecords, longTail = 32, 1024

// Feed is the topics that a sink receives.
type Feed struct {
	clusters []*cluster
	gets     func(topic string) bool
	decoder  *decoder
}

// cluster is the Kafka cluster of one receiver.
type cluster struct {
	source  config.Source
	brokers *receiver.Rereader
	// topics have Kafka's names, and need not exist.
	topics []string
}

// Open connects to the brokers of each receiver. kafka returns the settings with which a receiver reads.
func Open(ctx context.Context, file *config.File, sink string, kafka func(config.Source) receiver.Config) (_ *Feed, err error) {
	f := &Feed{gets: file.SinkGets(sink)}
	if f.decoder, err = newDecoder(file.Sinks[sink].Mapping); err != nil {
		return nil, err
	}
	for _, source := range file.KafkaSources() {
		if err := f.connect(ctx, source, kafka(source)); err != nil {
			f.Close()
			return nil, fmt.Errorf("reading the topics of receiver %q: %w", source.Name, err)
		}
	}
	return f, nil
}

func (f *Feed) connect(ctx context.Context, source config.Source, settings receiver.Config) error {
	brokers, err := receiver.NewRereader(ctx, settings, source.Kafka.Topics)
	if err != nil {
		return err
	}
	f.clusters = append(f.clusters, &cluster{source: source, brokers: brokers})
	var all []string
	if source.Kafka.TopicsPattern != "" {
		all, err = brokers.AllTopics(ctx)
	}
	for _, topic := range slices.Concat(source.Kafka.Topics, all) {
		f.Include(record.LogTopic(source.Prefix(), topic))
	}
	return err
}

// Close ends the connections.
func (f *Feed) Close() {
	for _, c := range f.clusters {
		c.brokers.Close()
	}
}

// Include adds a topic that need not exist yet. It reports false if the sink would not receive the topic.
func (f *Feed) Include(topic string) bool {
	prefix, name := record.SplitTopic(topic)
	i := slices.IndexFunc(f.clusters, func(c *cluster) bool { return c.source.Prefix() == prefix })
	if i < 0 || !f.gets(topic) {
		return false
	}
	c := f.clusters[i]
	if slices.Contains(c.topics, name) {
		return true
	}
	if !c.source.Kafka.Selects(name) {
		return false
	}
	c.topics = append(c.topics, name)
	return true
}

// Topics lists the topics in order.
func (f *Feed) Topics() (topics []string) {
	for _, c := range f.clusters {
		for _, topic := range c.topics {
			topics = append(topics, record.LogTopic(c.source.Prefix(), topic))
		}
	}
	slices.Sort(topics)
	return topics
}

// PartitionID identifies a partition.
type PartitionID struct {
	Topic  string
	Number int32
}

// Partition is what Kafka had of a partition at one moment.
type Partition struct {
	PartitionID
	Extent  receiver.Extent
	Brokers *receiver.Rereader
}

// Partitions asks Kafka for all partitions.
func (f *Feed) Partitions(ctx context.Context) (all []Partition, _ error) {
	for _, c := range f.clusters {
		extents, err := c.brokers.Extents(ctx, c.topics, func(string, int32) bool { return true }, time.Time{})
		if err != nil {
			return nil, fmt.Errorf("reading the offsets of receiver %q: %w", c.source.Name, err)
		}
		for _, e := range extents {
			id := PartitionID{Topic: record.LogTopic(c.source.Prefix(), e.Topic), Number: e.Partition}
			all = append(all, Partition{PartitionID: id, Extent: e, Brokers: c.brokers})
		}
	}
	return all, nil
}

// Read passes on the records of a partition from an offset on. A record is valid only during the call.
func (f *Feed) Read(ctx context.Context, p *Partition, from int64, each func(*record.Record, *Event)) error {
	offsets := record.Range{Topic: p.Extent.Topic, Partition: p.Number, First: max(from, p.Extent.Oldest), Last: p.Extent.End - 1}
	return p.Brokers.Read(ctx, offsets, func(rec *record.Record) error {
		rec.Topic, rec.Partition = p.Topic, p.Number
		event, err := f.decoder.decode(ctx, rec)
		if err == nil {
			each(rec, &event)
		}
		return err
	})
}

// Tail passes on the last events of a partition, without tombstones.
func (f *Feed) Tail(ctx context.Context, p *Partition, each func(*record.Record, *Event)) error {
	found := false
	for _, records := range []int64{tailRecords, longTail} {
		err := f.Read(ctx, p, p.Extent.End-records, func(rec *record.Record, e *Event) {
			if e.Op != "" && rec.Value != nil {
				found = true
				each(rec, e)
			}
		})
		if found || err != nil {
			return err
		}
	}
	return nil
}
