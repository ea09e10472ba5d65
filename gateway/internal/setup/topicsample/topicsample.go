// Package topicsample reads the newest records of Kafka topics, using a receiver's credentials and
// isolation level. It never joins a consumer group, commits offsets or creates topics.
package topicsample

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/topicinfo"
	"forebay/internal/base/spelling"
	"forebay/internal/record"
	"forebay/receiver"
)

const defaultTime = 10 * time.Second

// Limits bound a reading. Zero values take the default.
type Limits struct {
	// Records is the most records of each topic; default 100.
	Records int
	// Bytes bounds keys, values and headers; default 32 MiB. The topics get equal shares. A topic's
	// first record is taken whatever its size.
	Bytes int64
	// Time bounds the whole call; default 10 s.
	Time time.Duration
}

// MissingTopicError says that Kafka does not have a topic.
type MissingTopicError struct {
	Topic string
	// Similar is the topic that was probably meant, or "".
	Similar string
}

func (e *MissingTopicError) Error() string {
	if e.Similar == "" {
		return fmt.Sprintf("topic %q does not exist", e.Topic)
	}
	return fmt.Sprintf("topic %q does not exist: did you mean %q?", e.Topic, e.Similar)
}

// Records returns the newest records of some topics, taken evenly from the ends of their
// partitions. topics are Kafka's names. The records have the log's names, with the receiver's
// prefix, and are sorted by topic, partition and offset. An empty topic gives none.
//
// If the time ends after the first record, Records returns what it has. The error for a topic
// that does not exist is a *MissingTopicError.
func Records(ctx context.Context, from config.Source, topics []string, limits Limits) ([]record.Record, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(limits.Time, defaultTime))
	defer cancel()
	brokers, ranges, err := open(ctx, from, topics)
	if err != nil {
		return nil, err
	}
	defer brokers.Close()
	tails := limits.tailsOf(ranges)
	err = readInTurns(ctx, brokers, tails)
	records := collect(from, tails)
	if ctx.Err() != nil && len(records) > 0 {
		return records, nil
	}
	return records, err
}

// Boundary divides the partitions of some topics at an offset each, such as those that a group has
// committed. It has Kafka's names. A partition without an offset is divided at its beginning.
type Boundary map[string]map[int32]int64

// Before is like [Records] for the records before a boundary, but has no time limit of its own. It fails
// if ctx ends, because the records would not reach the boundary.
func Before(ctx context.Context, from config.Source, b Boundary, limits Limits) ([]record.Record, error) {
	brokers, ranges, err := b.open(ctx, from)
	if err != nil {
		return nil, err
	}
	defer brokers.Close()
	for i, r := range ranges {
		ranges[i].Last = min(r.Last, b[r.Topic][r.Partition]-1)
	}
	ranges = slices.DeleteFunc(ranges, func(r record.Range) bool { return r.Last < r.First })
	tails := limits.tailsOf(ranges)
	err = readInTurns(ctx, brokers, tails)
	return collect(from, tails), err
}

// After passes on all records from a boundary to the present ends of their partitions. A record has the
// log's name for its topic, and is valid only during the call.
func After(ctx context.Context, from config.Source, b Boundary, each func(*record.Record) error) error {
	brokers, ranges, err := b.open(ctx, from)
	if err != nil {
		return err
	}
	defer brokers.Close()
	for _, r := range ranges {
		r.First = max(r.First, b[r.Topic][r.Partition])
		topic := record.LogTopic(from.Prefix(), r.Topic)
		err := brokers.Read(ctx, r, func(rec *record.Record) error {
			rec.Topic, rec.Partition = topic, r.Partition
			return each(rec)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (b Boundary) open(ctx context.Context, from config.Source) (*receiver.Rereader, []record.Range, error) {
	return open(ctx, from, slices.Sorted(maps.Keys(b)))
}

// open connects to Kafka, and returns the offsets that it has of some topics.
func open(ctx context.Context, from config.Source, topics []string) (brokers *receiver.Rereader, ranges []record.Range, err error) {
	if brokers, err = receiver.NewRereader(ctx, topicinfo.KafkaReader(from), topics); err != nil {
		return nil, nil, fmt.Errorf("fetching topic metadata from Kafka: %w", err)
	}
	if err = checkTopics(ctx, brokers, topics); err == nil {
		ranges, err = brokers.Ranges(ctx)
	}
	if err != nil {
		brokers.Close()
		return nil, nil, err
	}
	return brokers, ranges, nil
}

func (l Limits) tailsOf(ranges []record.Range) []*tail {
	return tailsOf(ranges, cmp.Or(l.Records, 100), cmp.Or(l.Bytes, 32<<20))
}

// Matching returns the sorted topics that a receiver's pattern selects now.
func Matching(ctx context.Context, from config.Source) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, defaultTime)
	defer cancel()
	brokers, err := receiver.NewRereader(ctx, topicinfo.KafkaReader(from), nil)
	if err != nil {
		return nil, fmt.Errorf("fetching topic metadata from Kafka: %w", err)
	}
	defer brokers.Close()
	all, err := brokers.AllTopics(ctx)
	matches := from.Kafka.Matcher()
	return slices.DeleteFunc(all, func(topic string) bool { return !matches(topic) }), err
}

func checkTopics(ctx context.Context, brokers *receiver.Rereader, topics []string) error {
	for _, topic := range topics {
		_, err := brokers.TopicID(topic)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			known, _ := brokers.AllTopics(ctx) // without them there is only no suggestion
			return &MissingTopicError{Topic: topic, Similar: spelling.Closest(topic, known)}
		}
		if err != nil {
			return fmt.Errorf("cannot read topic %q: %w", topic, err)
		}
	}
	return nil
}

// readInTurns gives each topic one step at a time, so that all have records if the time ends.
func readInTurns(ctx context.Context, brokers *receiver.Rereader, tails []*tail) error {
	for open := slices.Clone(tails); len(open) > 0; open = slices.DeleteFunc(open, (*tail).done) {
		for _, t := range open {
			if err := t.step(ctx, brokers); err != nil {
				return err
			}
		}
	}
	return nil
}

func collect(from config.Source, tails []*tail) []record.Record {
	var all []record.Record
	for _, t := range tails {
		all = append(all, t.records...)
	}
	for i := range all {
		all[i].Topic = record.LogTopic(from.Prefix(), all[i].Topic)
	}
	slices.SortFunc(all, func(a, b record.Record) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	return all
}
