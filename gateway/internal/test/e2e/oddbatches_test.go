package e2e_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/snappy/xerial"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker accepts these batches and stores them as they are. Each record arrives once, at the
// offset that the broker gave its producer.
func TestOddBatchesThatABrokerAccepts(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 1)
	o := newOracle(newGateway(t, b.settings(topic)), b, topic)
	padded := func(codec kgo.CompressionCodec) func([]byte) []byte {
		compressor, err := kgo.DefaultCompressor(codec)
		if err != nil {
			t.Fatal(err)
		}
		return func(src []byte) []byte {
			packed, _ := compressor.Compress(new(bytes.Buffer), src)
			return append(packed, make([]byte, 100)...)
		}
	}
	joined := func(src []byte) []byte { return append(xerial.Encode(nil, src[:9]), xerial.Encode(nil, src[9:])...) }
	offset, now := int64(0), time.Now()
	for _, c := range []struct {
		deltas [3]int32
		codec  kgo.CompressionCodecType
		pack   func([]byte) []byte
	}{
		{[3]int32{1, 2, 3}, kgo.CodecNone, bytes.Clone},
		{[3]int32{0, 0, 0}, kgo.CodecNone, bytes.Clone},
		{[3]int32{0, 1, 2}, kgo.CodecGzip, padded(kgo.GzipCompression())},
		{[3]int32{0, 1, 2}, kgo.CodecLz4, padded(kgo.Lz4Compression())},
		{[3]int32{0, 1, 2}, kgo.CodecSnappy, joined},
	} {
		var records []byte
		for _, delta := range c.deltas {
			r := kmsg.Record{OffsetDelta: delta, Value: fmt.Append(nil, "record ", offset)}
			records = kbin.AppendVarintBytes(records, r.AppendTo(nil)[1:])
			o.expected.got.add(partitionID{topic, 0}, entry{offset, newHasher().record(&kgo.Record{Value: r.Value, Timestamp: now})})
			offset++
		}
		b.produceRaw(topic, kmsg.RecordBatch{
			Magic: 2, Attributes: int16(c.codec), LastOffsetDelta: 2, NumRecords: 3, Records: c.pack(records),
			FirstTimestamp: now.UnixMilli(), MaxTimestamp: now.UnixMilli(), ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		})
	}
	o.g.up()
	o.complete(30 * time.Second)
	o.g.stop()
	o.verify()
	if n := strings.Count(o.g.log(), "invalid offsets in a producer's record batch"); n != 1 {
		t.Errorf("%d warnings of the wrong offsets, want 1", n)
	}
}

// produceRaw writes a batch into partition 0, on a Kafka of one broker.
func (b *broker) produceRaw(topic string, batch kmsg.RecordBatch) {
	b.t.Helper()
	wire := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(wire[8:], uint32(len(wire)-12))
	binary.BigEndian.PutUint32(wire[17:], crc32.Checksum(wire[21:], crc32.MakeTable(crc32.Castagnoli)))
	b.retry("the broker to take a batch", func() error {
		topics, err := b.admin.ListTopics(b.t.Context(), topic)
		if err != nil {
			return err
		}
		req := kmsg.NewPtrProduceRequest()
		req.Topics = []kmsg.ProduceRequestTopic{{
			Topic: topic, TopicID: topics[topic].ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: wire}},
		}}
		resp, err := req.RequestWith(b.t.Context(), b.client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
}
