package receiver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/receiver/internal/kafkaconn"
	"forebay/receiver/recordset"
)

const (
	// rereadBytes is what one fetch of a Rereader asks for.
	rereadBytes = 4 << 20
	// rereadTries bounds the fetches in a row that bring nothing. rereadPause lies between them.
	rereadTries, rereadPause = 5, 500 * time.Millisecond
)

// Rereader reads ranges of offsets with a receiver's login and isolation level. It joins no group
// and commits nothing. Topics have Kafka's names. One goroutine uses it.
type Rereader struct {
	client    *kafkaconn.Client
	committed bool
	metadata  kafkaconn.Metadata
	unpacking *Unpacking
	reader    recordset.Reader
}

// NewRereader asks the brokers for some topics. Its connections end with ctx, or with Close.
func NewRereader(ctx context.Context, cfg Config, topics []string) (*Rereader, error) {
	unpacking := cmp.Or(cfg.Unpacking, NewUnpacking(kafkaconn.MaxResponse))
	cfg = cfg.withDefaults()
	client, err := cfg.connect(ctx)
	if err != nil {
		return nil, err
	}
	r := &Rereader{client: client, committed: cfg.IsolationLevel == ReadCommitted, unpacking: unpacking}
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
	p := key{Topic: want.Topic, Partition: want.Partition}
	for tries := 1; want.First <= want.Last; tries++ {
		from := want.First
		part, err := r.fetch(ctx, p, from)
		if err == nil {
			if err := r.take(ctx, part, &want, each); err != nil {
				return fmt.Errorf("fetching %v at offset %d: %w", p, want.First, err)
			}
			err = errors.New("the broker returned no records")
		}
		if want.First == from {
			r.narrow(ctx, p, &want)
		}
		if want.First > from || want.First > want.Last {
			tries = 0
		} else if tries == rereadTries || retry.Sleep(ctx, rereadPause) != nil {
			return fmt.Errorf("fetching %v at offset %d: %w", p, from, err)
		}
	}
	return nil
}

// narrow finds the partition's leader again, and cuts a range to what Kafka has. After a failure
// the range stays, and the next fetch reports the cause.
func (r *Rereader) narrow(ctx context.Context, p key, want *record.Range) {
	_, _ = r.client.Metadata(ctx, []string{p.Topic})
	ranges, _ := r.client.Ranges(ctx, []key{p}, r.committed)
	if has, ok := ranges[p]; ok {
		want.First, want.Last = max(want.First, has.Oldest), min(want.Last, has.Latest-1)
	}
}

func (r *Rereader) fetch(ctx context.Context, p key, from int64) (*kmsg.FetchResponseTopicPartition, error) {
	leader, ok := r.client.Leader(p)
	if !ok {
		return nil, kerr.LeaderNotAvailable
	}
	req, part := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.FetchOffset, part.PartitionMaxBytes = p.Partition, from, rereadBytes
	req.Topics = []kmsg.FetchRequestTopic{{Topic: p.Topic, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	req.MaxBytes = rereadBytes
	if r.committed {
		req.IsolationLevel = 1
	}
	resp, err := r.client.Fetch(ctx, leader.Broker, req, false)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, errors.Join(errors.New("the broker's response does not include the partition"), kerr.ErrorForCode(resp.ErrorCode))
	}
	answer := &resp.Topics[0].Partitions[0]
	return answer, kerr.ErrorForCode(answer.ErrorCode)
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
