package kafka

import (
	"bytes"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// batchHeader is the size of a Kafka record batch without records.
	batchHeader = 61
	// batchOverhead adds the batch's length in a request, which only the library counts.
	batchOverhead = batchHeader + 4
	// deltaBytes bounds what a record grows by when it is not the first of its record batch.
	deltaBytes = 16
)

// packing says how much the library may pack for one partition. It counts before compression.
type packing uint8

const (
	// packSmall is at most defaultMaxBytes, which takes far less memory than the others.
	packSmall packing = iota
	// packToLimit is the topic's limit.
	packToLimit
	// packByHand is any amount, for records that fit only when compressed. A packer keeps the
	// topic's limit.
	packByHand
)

func (p packing) limit(topicLimit int) int {
	return [...]int{packSmall: min(topicLimit, defaultMaxBytes), packToLimit: topicLimit, packByHand: maxRequestBytes}[p]
}

// packer ends the library's record batches before they outgrow their topic's limit. It holds the
// bytes that each partition has got since the last flush.
type packer map[topicPartition]int

type topicPartition struct {
	topic     string
	partition int32
}

// makeRoom comes before the library gets m. A record above the limit ends up alone in its batch.
func (k packer) makeRoom(ctx context.Context, p *producer, m *message) error {
	at, size := topicPartition{m.Topic, m.Partition}, m.size-batchOverhead+deltaBytes
	if k[at] > 0 && batchHeader+k[at]+size > m.limit {
		if err := p.Flush(ctx); err != nil {
			return err
		}
		clear(k)
	}
	k[at] += size
	return nil
}

func (s *Settings) codec() kgo.CompressionCodec {
	return map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}[s.Compression]
}

// checkSize refuses a message if a record batch of it alone, as sent, exceeds the topic's limit.
func (s *Sink) checkSize(t *topic, m *message) error {
	if m.size > maxRequestBytes {
		return fmt.Errorf("the record is too large: it is %d bytes before compression, and the sink's limit is %d", m.size, maxRequestBytes)
	}
	size := m.size - batchOverhead + batchHeader
	if size > t.maxBytes && s.compressor != nil {
		if packed, _ := s.compressor.Compress(new(bytes.Buffer), encode(m)); packed != nil {
			size = min(size, batchHeader+len(packed))
		}
	}
	if size > t.maxBytes {
		return fmt.Errorf("the record is too large: it is %d bytes with compression = %q, and topic %s allows %d (max.message.bytes)",
			size, s.cfg.Compression, s.quoted(t.name), t.maxBytes)
	}
	return nil
}

// encode returns m as the first record of a record batch.
func encode(m *message) []byte {
	r := kmsg.Record{Length: int32(bodySize(&m.Record)), Key: m.Key, Value: m.Value}
	for _, h := range m.Headers {
		r.Headers = append(r.Headers, kmsg.Header{Key: h.Key, Value: h.Value})
	}
	return r.AppendTo(make([]byte, 0, m.size))
}

// sizeOf returns what the library counts for a record batch that holds only r.
func sizeOf(r *kgo.Record) int { return batchOverhead + withLength(bodySize(r)) }

func bodySize(r *kgo.Record) int {
	const fixed = 3 // attributes, and the differences of timestamp and offset
	n := fixed + withLength(len(r.Key)) + withLength(len(r.Value)) + kbin.VarlongLen(int64(len(r.Headers)))
	for _, h := range r.Headers {
		n += withLength(len(h.Key)) + withLength(len(h.Value))
	}
	return n
}

func withLength(n int) int { return kbin.VarlongLen(int64(n)) + n }
