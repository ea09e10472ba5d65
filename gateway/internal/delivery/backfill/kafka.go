package backfill

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/receiver"
)

// Kafka reads the clusters of a gateway's receivers, without joining a group. Topics have the log's
// names. One goroutine uses it at a time.
type Kafka struct {
	sources []receiver.Config
	readers map[string]*receiver.Rereader // by prefix
	ends    []context.CancelFunc
	// patience is that of the readers.
	patience time.Duration
}

// NewKafka connects to nothing yet. The caller closes it.
func NewKafka(sources []receiver.Config) *Kafka {
	return &Kafka{sources: sources, readers: map[string]*receiver.Rereader{}, patience: receiver.ElectionPatience}
}

// Close ends the connections.
func (k *Kafka) Close() {
	for _, end := range k.ends {
		end()
	}
	for _, r := range k.readers {
		r.Close()
	}
}

// reader connects at its first call for a source. The connections outlast ctx.
func (k *Kafka) reader(ctx context.Context, from *receiver.Config, topics []string) (*receiver.Rereader, error) {
	if r := k.readers[from.Prefix]; r != nil {
		return r, nil
	}
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	outlast := context.AfterFunc(ctx, end)
	r, err := receiver.NewRereader(life, *from, topics)
	if !outlast() && err == nil {
		r.Close()
		err = context.Cause(ctx)
	}
	if err != nil {
		end()
		return nil, err
	}
	r.Patience = k.patience
	k.readers[from.Prefix] = r
	k.ends = append(k.ends, end)
	return r, nil
}

func errAsking(from *receiver.Config, err error) error {
	return fmt.Errorf("querying the brokers of %s: %w", from.KeyPrefix, err)
}

// Extents holds what Kafka has of some partitions.
type Extents map[positions.Partition]receiver.Extent

// Starts returns each partition's offset at the time that was asked for.
func (e Extents) Starts() positions.Offsets {
	starts := positions.Offsets{}
	for p, has := range e {
		starts[p] = record.Position{TopicID: has.TopicID, Next: has.AtTime}
	}
	return starts
}

// Survey finds all partitions that the receivers read and a sink gets, in all lanes. The zero time
// means the oldest record.
func (k *Kafka) Survey(ctx context.Context, gets func(topic string) bool, at time.Time) (Extents, error) {
	all := Extents{}
	for _, from := range k.sources {
		described, err := receiver.DescribeTopics(ctx, from, nil)
		if err != nil {
			return nil, errAsking(&from, err)
		}
		var topics []string
		for _, t := range described {
			if gets(record.LogTopic(from.Prefix, t.Name)) {
				topics = append(topics, t.Name)
			}
		}
		found, err := k.extentsIn(ctx, &from, extentQuery{topics: topics, at: at})
		if err != nil {
			return nil, err
		}
		maps.Copy(all, found)
	}
	return all, nil
}

// Extents asks for the partitions of some offsets. It leaves out those that Kafka does not have, and
// those of other receivers.
func (k *Kafka) Extents(ctx context.Context, of positions.Offsets) (Extents, error) {
	return k.extentsAt(ctx, of, time.Time{})
}

func (k *Kafka) extentsAt(ctx context.Context, of positions.Offsets, at time.Time) (Extents, error) {
	all := Extents{}
	for _, from := range k.sources {
		found, err := k.extentsIn(ctx, &from, extentQuery{topics: topicsOf(from.Prefix, of), only: of, at: at})
		if err != nil {
			return nil, err
		}
		maps.Copy(all, found)
	}
	return all, nil
}

// extentQuery names topics as Kafka does. only is nil for all their partitions.
type extentQuery struct {
	topics []string
	only   positions.Offsets
	at     time.Time
}

func (k *Kafka) extentsIn(ctx context.Context, from *receiver.Config, q extentQuery) (Extents, error) {
	all := Extents{}
	if len(q.topics) == 0 {
		return all, nil
	}
	r, err := k.reader(ctx, from, q.topics)
	if err != nil {
		return nil, errAsking(from, err)
	}
	wanted := func(topic string, number int32) bool {
		_, listed := q.only[logged(from.Prefix, topic, number)]
		return listed || q.only == nil
	}
	found, err := r.Extents(ctx, q.topics, wanted, q.at)
	if err != nil {
		return nil, errAsking(from, err)
	}
	for _, has := range found {
		all[logged(from.Prefix, has.Topic, has.Partition)] = has
	}
	return all, nil
}

func logged(prefix, topic string, number int32) positions.Partition {
	return positions.Partition{Topic: record.LogTopic(prefix, topic), Number: number}
}

// topicsOf returns Kafka's names for one receiver's share of some partitions.
func topicsOf(prefix string, offsets positions.Offsets) (topics []string) {
	for _, p := range offsets.Partitions() {
		if of, topic := record.SplitTopic(p.Topic); of == prefix {
			topics = append(topics, topic)
		}
	}
	return slices.Compact(topics)
}

// LaneOf returns the lane of a partition of Kafka.
func LaneOf(p positions.Partition, lanes uint32) uint32 {
	_, topic := record.SplitTopic(p.Topic)
	return receiver.Lane(topic, p.Number, lanes)
}

// ReadNext reads one response at the start of a range, and returns the offset at which to continue. It
// fails if Kafka lacks that start. Survey or Extents must have found the partition. A record is
// valid only during the call.
func (k *Kafka) ReadNext(ctx context.Context, want record.Range, each func(*record.Record) error) (int64, error) {
	name := want.Topic
	prefix, topic := record.SplitTopic(name)
	r := k.readers[prefix]
	if r == nil {
		return want.First, fmt.Errorf("no Kafka receiver consumes topic %s", name)
	}
	want.Topic = topic
	return r.ReadNext(ctx, want, func(rec *record.Record) error {
		rec.Topic, rec.Partition = name, want.Partition
		return each(rec)
	})
}

// Timestamps returns that of the first record at or after each offset, in Unix milliseconds. It
// leaves out partitions without one, and those that Survey or Extents have not found.
func (k *Kafka) Timestamps(ctx context.Context, at positions.Offsets) map[positions.Partition]int64 {
	all := map[positions.Partition]int64{}
	for prefix, r := range k.readers {
		var ids []record.RecordID
		for p, from := range at {
			if of, topic := record.SplitTopic(p.Topic); of == prefix {
				ids = append(ids, record.RecordID{Topic: topic, Partition: p.Number, Offset: from.Next})
			}
		}
		for id, timestamp := range r.Timestamps(ctx, ids) {
			all[logged(prefix, id.Topic, id.Partition)] = timestamp
		}
	}
	return all
}
