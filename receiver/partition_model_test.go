package receiver

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/klauspost/compress/snappy/xerial"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Attributes of a batch.
const (
	attrAppendTime    = 0x08
	attrTransactional = 0x10
	attrControl       = 0x20
)

// modelPartition is a random partition, as a broker stores and serves it.
type modelPartition struct {
	random  *rand.Rand
	batches []*modelBatch
	// aborts is the broker's index. It has only transactions that wrote to this partition.
	aborts       []modelAbort
	stable, high int64
	epoch        int32
}

type modelAbort struct{ producer, first, marker int64 }

type modelBatch struct {
	kmsg.RecordBatch
	records []kmsg.Record
	aborted bool
	wire    []byte
}

func (b *modelBatch) last() int64 { return b.FirstOffset + int64(b.LastOffsetDelta) }

type modelProducer struct {
	id    int64
	epoch int16
	open  []*modelBatch // its transaction
}

// newModelPartition mixes plain and transactional producers. Some partitions begin in the formats
// before Kafka 0.11, some are compacted, and some end with open transactions.
func newModelPartition(random *rand.Rand) *modelPartition {
	m := &modelPartition{random: random}
	for range max(0, random.IntN(12)-8) {
		m.write(&modelProducer{id: -1}, 0).Magic = int8(random.IntN(2))
	}
	producers := []*modelProducer{{id: 0}, {id: 1}, {id: 1 << 40}}[:1+random.IntN(3)]
	for range 5 + random.IntN(60) {
		p := producers[random.IntN(len(producers))]
		switch random.IntN(12) {
		case 0:
			m.write(&modelProducer{id: -1}, 0)
		case 1:
			m.write(&modelProducer{id: 7}, 0) // only idempotent
		case 2, 3:
			m.end(p, true)
		case 4, 5:
			m.end(p, false)
		case 6: // fenced or timed out: the coordinator aborts in the producer's next epoch
			p.epoch++
			m.end(p, false)
		case 7:
			m.epoch++
		default:
			p.open = append(p.open, m.write(p, attrTransactional))
		}
	}
	m.stable = m.high
	for _, p := range producers {
		if len(p.open) > 0 {
			m.stable = min(m.stable, p.open[0].FirstOffset)
		}
	}
	if random.IntN(2) == 0 {
		m.compact(random.Int64N(m.stable + 1))
	}
	for _, b := range m.batches {
		b.wire = m.encode(b)
	}
	return m
}

func (m *modelPartition) add(p *modelProducer, attributes int16, records ...kmsg.Record) *modelBatch {
	at := m.random.Int64N(1<<42) - 1<<39
	b := &modelBatch{records: records, RecordBatch: kmsg.RecordBatch{
		FirstOffset: m.high, LastOffsetDelta: int32(len(records) - 1), PartitionLeaderEpoch: m.epoch,
		Magic: 2, Attributes: attributes, FirstTimestamp: at, MaxTimestamp: at + 5000,
		ProducerID: p.id, ProducerEpoch: p.epoch,
	}}
	m.batches, m.high = append(m.batches, b), b.last()+1
	return b
}

func (m *modelPartition) write(p *modelProducer, attributes int16) *modelBatch {
	records := make([]kmsg.Record, 1+m.random.IntN(8))
	for i := range records {
		records[i] = kmsg.Record{
			OffsetDelta: int32(i), TimestampDelta64: m.random.Int64N(2000) - 1000, Key: m.bytes(), Value: m.bytes(),
		}
		for range m.random.IntN(3) {
			records[i].Headers = append(records[i].Headers, kmsg.Header{Key: string(m.bytes()), Value: m.bytes()})
		}
	}
	return m.add(p, attributes|int16(m.random.IntN(2))*attrAppendTime, records...)
}

// bytes may be nil or empty.
func (m *modelPartition) bytes() []byte {
	if n := m.random.IntN(6); n > 0 {
		return bytes.Repeat(fmt.Appendf(nil, "%x\xff", m.random.Uint64()), n-1)
	}
	return nil
}

// end writes a marker, even if the transaction is empty.
func (m *modelPartition) end(p *modelProducer, commit bool) {
	marker := kmsg.Record{Key: make([]byte, 4), Value: make([]byte, 6)}
	if commit {
		marker.Key[3] = 1
	} else if len(p.open) > 0 {
		m.aborts = append(m.aborts, modelAbort{p.id, p.open[0].FirstOffset, m.high})
	}
	for _, b := range p.open {
		b.aborted = !commit
	}
	p.open = nil
	m.add(p, attrTransactional|attrControl, marker)
}

// compact removes the aborted records below an offset, and some others. An emptied batch may leave
// its header. When nothing is left of a transaction, it leaves the index, and its marker may go.
func (m *modelPartition) compact(below int64) {
	remains := make(map[int64]bool) // a batch of the producer's transaction
	m.batches = slices.DeleteFunc(m.batches, func(b *modelBatch) bool {
		control := b.Attributes&attrControl != 0
		switch {
		case b.last()+1 >= below:
			return false
		case control && remains[b.ProducerID]:
			remains[b.ProducerID] = false
			return false
		case control:
			m.aborts = slices.DeleteFunc(m.aborts, func(a modelAbort) bool { return a.marker == b.FirstOffset })
		}
		b.records = slices.DeleteFunc(b.records, func(kmsg.Record) bool { return b.aborted || m.random.IntN(2) == 0 })
		if len(b.records) == 0 && (b.Magic < 2 || m.random.IntN(2) == 0) {
			return true
		}
		if b.Magic < 2 {
			b.LastOffsetDelta = b.records[len(b.records)-1].OffsetDelta
		}
		remains[b.ProducerID] = !control
		return false
	})
}

// fetch answers like a broker. The response has one whole batch, and ends at any later byte. Its
// list of aborted transactions has any order, and may reach beyond its batches.
func (m *modelPartition) fetch(from int64, committed bool) *fetched {
	part := kmsg.NewFetchResponseTopicPartition()
	part.HighWatermark, part.LastStableOffset = m.high, m.stable
	size, upTo := m.random.IntN(1<<m.random.IntN(16)), from
	for _, b := range m.batches {
		if b.last() < from || (committed && b.last() >= m.stable) {
			continue
		}
		if len(part.RecordBatches) == 0 {
			size += len(b.wire)
		}
		if space := size - len(part.RecordBatches); space > 0 {
			part.RecordBatches, upTo = append(part.RecordBatches, b.wire[:min(space, len(b.wire))]...), b.last()
		}
	}
	upTo += m.random.Int64N(20)
	for _, i := range m.random.Perm(len(m.aborts)) {
		if a := m.aborts[i]; committed && a.marker >= from && a.first <= upTo {
			part.AbortedTransactions = append(part.AbortedTransactions,
				kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: a.producer, FirstOffset: a.first})
		}
	}
	return &part
}

// visible lists the offsets of the records that a consumer must get.
func (m *modelPartition) visible(from int64, committed bool) (offsets []int64) {
	for _, b := range m.batches {
		if b.Attributes&attrControl != 0 || (committed && (b.aborted || b.last() >= m.stable)) {
			continue
		}
		for _, r := range b.records {
			if at := b.FirstOffset + int64(r.OffsetDelta); at >= from {
				offsets = append(offsets, at)
			}
		}
	}
	return offsets
}

func (m *modelPartition) encode(b *modelBatch) []byte {
	if b.Magic < 2 {
		return m.encodeOld(b)
	}
	codec := kgo.CodecNone
	if b.Attributes&attrControl == 0 && len(b.records) > 0 {
		codec = kgo.CompressionCodecType(m.random.IntN(5))
	}
	b.Attributes |= int16(codec)
	b.NumRecords, b.Records = int32(len(b.records)), m.pack(codec, wireRecords(b.records...))
	return wireBatch(b.RecordBatch)
}

// encodeOld returns one compressed message that holds the records.
func (m *modelPartition) encodeOld(b *modelBatch) []byte {
	message := func(offset int64, codec kgo.CompressionCodecType, r kmsg.Record) []byte {
		out := (&kmsg.MessageV0{Offset: offset, Attributes: int8(codec), Key: r.Key, Value: r.Value}).AppendTo(nil)
		if b.Magic == 1 {
			out = (&kmsg.MessageV1{
				Offset: offset, Magic: 1, Attributes: int8(codec), Key: r.Key, Value: r.Value,
				Timestamp: b.FirstTimestamp + r.TimestampDelta64,
			}).AppendTo(nil)
		}
		binary.BigEndian.PutUint32(out[8:], uint32(len(out)-12))
		binary.BigEndian.PutUint32(out[12:], crc32.ChecksumIEEE(out[16:]))
		return out
	}
	var inner []byte
	for _, r := range b.records {
		offset := int64(r.OffsetDelta)
		if b.Magic == 0 {
			offset += b.FirstOffset
		}
		inner = append(inner, message(offset, kgo.CodecNone, r)...)
	}
	codec := kgo.CompressionCodecType(1 + m.random.IntN(3))
	return message(b.last(), codec, kmsg.Record{Value: m.pack(codec, inner)})
}

// compressors has franz-go's compressors, by codec.
var compressors = sync.OnceValue(func() (all [5]kgo.Compressor) {
	for i, codec := range []kgo.CompressionCodec{
		kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	} {
		all[i+1], _ = kgo.DefaultCompressor(codec) // it fails only for unknown codecs
	}
	return all
})

func (m *modelPartition) pack(codec kgo.CompressionCodecType, src []byte) []byte {
	switch {
	case codec == kgo.CodecNone:
		return src
	case codec == kgo.CodecSnappy && m.random.IntN(2) == 0:
		return xerial.Encode(nil, src)
	}
	packed, _ := compressors()[codec].Compress(new(bytes.Buffer), src)
	return packed
}

func wireRecords(records ...kmsg.Record) (out []byte) {
	for _, r := range records {
		one := r.AppendTo(nil)[1:] // without its length, which is still 0
		out = append(kbin.AppendVarint(out, int32(len(one))), one...)
	}
	return out
}
