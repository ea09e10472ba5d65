package receiver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
	"forebay/receiver/recordset"
)

// The values for [Rereader.Patience].
const (
	// ShortPatience suits a caller that has a person waiting, or that retries by itself.
	ShortPatience = 2 * time.Second
	// ElectionPatience outlasts the election that follows the crash of a partition's leader.
	ElectionPatience = 25 * time.Second
)

// Rereader reads ranges of offsets with a receiver's login and isolation level. It joins no group
// and commits nothing. Topics have Kafka's names. One goroutine uses it.
type Rereader struct {
	// Patience is how long a request is repeated after a failure that may pass, such as a change of
	// leader. It starts as ShortPatience.
	Patience time.Duration

	client    *kafkaconn.Client
	committed bool
	start     startRules
	metadata  kafkaconn.Metadata
	unpacking *Unpacking
	reader    recordset.Reader
	// poll is how long a broker may wait with the next fetch. It is 0 unless tiered storage is slow.
	poll time.Duration
}

// NewRereader asks the brokers for some topics. Its connections end with ctx, or with Close.
func NewRereader(ctx context.Context, cfg Config, topics []string) (*Rereader, error) {
	unpacking := cmp.Or(cfg.Unpacking, NewUnpacking(kafkaconn.MaxResponse))
	cfg = cfg.withDefaults()
	client, err := cfg.connect(ctx)
	if err != nil {
		return nil, err
	}
	r := &Rereader{Patience: ShortPatience, client: client, committed: cfg.IsolationLevel == ReadCommitted, unpacking: unpacking}
	r.start = startRules{from: cfg.StartFrom, at: cfg.StartAt, inheritsCommitted: cfg.InheritCommitted}
	if r.metadata, err = client.Metadata(ctx, topics); err != nil {
		client.Close()
		return nil, err
	}
	return r, nil
}

// Close ends the connections.
func (r *Rereader) Close() { r.client.Close() }

// TopicID returns a topic's id, which is zero before Kafka 2.8.
func (r *Rereader) TopicID(topic string) (record.TopicID, error) {
	return r.metadata.Topics[topic].ID, r.metadata.Missing[topic]
}

// Read passes on the records that Kafka still has of a range, in order. A record is valid only
// during the call, and has no topic and partition.
func (r *Rereader) Read(ctx context.Context, want record.Range, each func(*record.Record) error) error {
	for want.First <= want.Last {
		next, err := r.ReadNext(ctx, want, each)
		want.First = next
		if errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, errNoRecords) {
			r.narrow(ctx, &want)
			if want.First > next || want.First > want.Last {
				continue
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// narrow cuts a range to what Kafka has. After a failure the range stays.
func (r *Rereader) narrow(ctx context.Context, want *record.Range) {
	p := key{Topic: want.Topic, Partition: want.Partition}
	ranges, _ := r.client.Ranges(ctx, []key{p}, r.committed)
	if has, ok := ranges[p]; ok {
		want.First, want.Last = max(want.First, has.Oldest), min(want.Last, has.Latest-1)
	}
}

// ReadNext passes on the records of one response at the start of a range, and returns the offset at
// which to continue. Unlike Read, it fails if Kafka lacks that start. It waits for a quota and for
// tiered storage, and follows a leader that has moved.
func (r *Rereader) ReadNext(ctx context.Context, want record.Range, each func(*record.Record) error) (next int64, _ error) {
	p, from := key{Topic: want.Topic, Partition: want.Partition}, want.First
	var part *kmsg.FetchResponseTopicPartition
	err := r.retrying(ctx, func(isRepeat bool) (err error) {
		if isRepeat {
			_, _ = r.client.Metadata(ctx, []string{p.Topic}) // after a failure, the fetch reports the cause
		}
		part, err = r.fetch(ctx, p, from)
		return err
	})
	if err == nil {
		err = r.take(ctx, part, &want, each)
	}
	switch {
	case err != nil:
	case want.First > from:
		return min(want.First, want.Last+1), nil
	default:
		err = errNoRecords
	}
	return from, fmt.Errorf("fetching %v at offset %d: %w", p, want.First, err)
}

// take reads the whole batches of a response, and moves want.First past them.
func (r *Rereader) take(ctx context.Context, part *kmsg.FetchResponseTopicPartition, want *record.Range, each func(*record.Record) error) error {
	aborts := abortedOf(part)
	for set := part.RecordBatches; len(set) > 0 && want.First <= want.Last; {
		h, err := recordset.Next(set)
		switch {
		case errors.Is(err, recordset.ErrPartial):
			return nil
		case err != nil:
		case h.Last < want.First || h.Control || (r.committed && aborts.covers(&h)):
			if err = h.Check(set); err == nil && h.Control && h.Aborts(set) {
				aborts.ended(&h)
			}
		default:
			err = r.takeBatch(ctx, set, h, func(rec *record.Record) error {
				if rec.Offset < want.First || rec.Offset > want.Last {
					return nil
				}
				return each(rec)
			})
		}
		if err != nil {
			return err
		}
		want.First, set = max(want.First, h.Last+1), set[h.Size:]
	}
	return nil
}

func (r *Rereader) takeBatch(ctx context.Context, set []byte, h recordset.Header, each func(*record.Record) error) error {
	release, err := r.unpacking.open(ctx, &r.reader, set, h)
	if err != nil {
		return err
	}
	defer release()
	defer r.reader.Drop(rereadBytes)
	var rec record.Record
	for {
		if more, err := r.reader.Next(&rec); !more || err != nil {
			return err
		}
		if deferred, _ := r.reader.Deferred(); deferred > 0 {
			rec.Headers = r.reader.DeferredHeaders()
		}
		if err := each(&rec); err != nil {
			return err
		}
	}
}
