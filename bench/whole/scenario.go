package whole

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A scenario describes a topic's records. fill makes their values.
type scenario struct {
	name       string
	records    int
	size       int // at least the size of a record's number
	partitions int
	fill       func(value []byte, random *rand.ChaCha8)
	// topics spreads the records over this many topics, which a pattern selects. Each has
	// the full count of partitions. 0 means one topic, read by its name.
	topics int
	// giantEvery gives one in so many records the size giant. 0 means none.
	giantEvery int
}

// names returns the scenario's topics.
func (s scenario) names(topic string) []string {
	if s.topics == 0 {
		return []string{topic}
	}
	names := make([]string, s.topics)
	for i := range names {
		names[i] = fmt.Sprintf("%s-%d", topic, i)
	}
	return names
}

// longJSON is the scenario for the batch interval of the sample configuration.
const longJSON = "JSON in batches of 5 s"

// leastIntervals is the length below which a run measures the wait for its last batch, and not throughput.
const leastIntervals = 6

var scenarios = []scenario{
	{name: "1 KiB", records: 2_000_000, size: 1024, partitions: 4, fill: letters},
	{name: "128 B", records: 10_000_000, size: 128, partitions: 4, fill: letters},
	// A run of JSON lasts at least [leastIntervals], even at 800,000 records per second.
	{name: "JSON", records: 5_000_000, size: len(event), partitions: 4, fill: events},
	{name: longJSON, records: 24_000_000, size: len(event), partitions: 4, fill: events},
}

// giant is the largest record of any scenario, in bytes.
const giant = 20 << 20

func (s scenario) sizeOf(number int) int {
	if s.giantEvery > 0 && (number+1)%s.giantEvery == 0 {
		return giant
	}
	return s.size
}

// bytes returns the size of all values.
func (s scenario) bytes() int64 {
	sum := int64(s.records) * int64(s.size)
	if s.giantEvery > 0 {
		sum += int64(s.records/s.giantEvery) * int64(giant-s.size)
	}
	return sum
}

// letters fills a value with random letters. Only entropy coding compresses them.
func letters(value []byte, random *rand.ChaCha8) {
	_, _ = random.Read(value)
	for i, b := range value {
		value[i] = 'A' + b%26
	}
	value[0] = numberMark
}

// event is typical application JSON, which compresses tenfold. Each '@' becomes a digit.
const event = `{"id":"#0000000000","type":"page.viewed","version":3,"time":"2026-03-01T12:@@:@@Z","session":"@@@@@@@@@@@@@@@@","user":{"id":"u-@@@@@","plan":"standard","country":"DE"},` +
	`"page":{"path":"/catalogue/shoes","item":"sku-@@@@@","referrer":"https://www.example.com/search","position":1},` +
	`"device":{"kind":"phone","system":"Android","release":"16","browser":"Chrome","width":412,"height":915},` +
	`"experiments":["checkout-b","banner-a"],"consent":{"analytics":true,"marketing":false},"source":"web","region":"eu-central"}`

func events(value []byte, random *rand.ChaCha8) {
	copy(value, event)
	for i, b := range value {
		if b == '@' {
			value[i] = byte('0' + random.Uint64()%10)
		}
	}
}

// numberMark occurs once in each value, before the record's number.
const (
	numberMark   = '#'
	numberDigits = 10
)

func putNumber(value []byte, number int) {
	at := bytes.IndexByte(value, numberMark)
	for i := at + numberDigits; i > at; i-- {
		value[i] = byte('0' + number%10)
		number /= 10
	}
}

// produce creates a topic with the scenario's records, uncompressed. A batch has at most 256 KiB,
// or the size of the largest record.
func (s scenario) produce(ctx context.Context, brokers []string, topic string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(int32(max(256<<10, s.sizeOf(s.giantEvery-1)+4<<10))), kgo.ProducerLinger(50*time.Millisecond),
		// A broker that is deleting many partitions learns of a new topic late.
		kgo.UnknownTopicRetries(-1), kgo.RecordDeliveryTimeout(runTimeout),
		kgo.MaxBufferedRecords(100_000), kgo.MaxBufferedBytes(64<<20))
	if err != nil {
		return err
	}
	defer client.Close()
	names := s.names(topic)
	made, err := kadm.NewClient(client).CreateTopics(ctx, int32(s.partitions), 1, nil, names...)
	if err = errors.Join(err, made.Error()); err != nil {
		return err
	}
	var (
		once   sync.Once
		failed error
		random = rand.NewChaCha8([32]byte{1})
	)
	for number := range s.records {
		value := make([]byte, s.sizeOf(number))
		s.fill(value, random)
		putNumber(value, number)
		to := names[number/s.partitions%len(names)]
		client.Produce(ctx, &kgo.Record{Topic: to, Value: value, Partition: int32(number % s.partitions)}, func(_ *kgo.Record, err error) {
			if err != nil {
				once.Do(func() { failed = err })
			}
		})
	}
	if err := client.Flush(ctx); err != nil {
		return err
	}
	if failed != nil {
		return fmt.Errorf("filling the topic: %w", failed)
	}
	return nil
}

// forget deletes topics, which also frees their page cache.
func forget(ctx context.Context, brokers []string, topics ...string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err != nil {
		return err
	}
	defer client.Close()
	deleted, err := kadm.NewClient(client).DeleteTopics(ctx, topics...)
	return errors.Join(err, deleted.Error())
}
