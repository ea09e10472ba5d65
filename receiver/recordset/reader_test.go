package recordset

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
)

// batch is a producer's batch, made with the protocol library and not with the code under test.
func batch(tb testing.TB, first int64, firstTime int64, codec kgo.CompressionCodecType, attributes int16, recs ...record.Record) []byte {
	tb.Helper()
	var records []byte
	most := int64(math.MinInt64)
	for _, r := range recs {
		k := kmsg.Record{TimestampDelta64: r.Timestamp - firstTime, OffsetDelta: int32(r.Offset - first), Key: r.Key, Value: r.Value}
		for _, h := range r.Headers {
			k.Headers = append(k.Headers, kmsg.Header{Key: string(h.Key), Value: h.Value})
		}
		body := k.AppendTo(nil)
		_, n := binary.Varint(body) // the length field, which is still a placeholder
		records = append(kbin.AppendVarint(records, int32(len(body)-n)), body[n:]...)
		most = max(most, r.Timestamp)
	}
	b := kmsg.RecordBatch{
		FirstOffset: first, PartitionLeaderEpoch: 7, Magic: 2, Attributes: attributes | int16(codec), FirstTimestamp: firstTime, MaxTimestamp: most,
		ProducerID: 5, NumRecords: int32(len(recs)), Records: pack(tb, codec, records),
	}
	if len(recs) > 0 {
		b.LastOffsetDelta = int32(recs[len(recs)-1].Offset - first)
	}
	out := b.AppendTo(nil)
	binary.BigEndian.PutUint32(out[atLength:], uint32(len(out)-frame))
	binary.BigEndian.PutUint32(out[atCRC:], crc32.Checksum(out[atAttributes:], crc32.MakeTable(crc32.Castagnoli)))
	return out
}

func pack(tb testing.TB, codec kgo.CompressionCodecType, src []byte) []byte {
	tb.Helper()
	var out bytes.Buffer
	write := func(w interface {
		Write([]byte) (int, error)
		Close() error
	},
	) {
		_, err := w.Write(src)
		if err = errors.Join(err, w.Close()); err != nil {
			tb.Fatal(err)
		}
	}
	switch codec {
	case kgo.CodecGzip:
		write(gzip.NewWriter(&out))
	case kgo.CodecSnappy:
		return s2.EncodeSnappy(nil, src)
	case kgo.CodecLz4:
		write(lz4.NewWriter(&out))
	case kgo.CodecZstd:
		z, err := zstd.NewWriter(&out)
		if err != nil {
			tb.Fatal(err)
		}
		write(z)
	default:
		return src
	}
	return out.Bytes()
}

// all reads a record set to its end, and returns copies of the records.
func all(tb testing.TB, set []byte, limit int) []record.Record {
	tb.Helper()
	var out []record.Record
	var r Reader
	for len(set) > 0 {
		h, err := Next(set)
		if err != nil {
			tb.Fatal(err)
		}
		if err := r.Open(set, h, limit); err != nil {
			tb.Fatal(err)
		}
		for {
			var rec record.Record
			more, err := r.Next(&rec)
			if err != nil {
				tb.Fatal(err)
			}
			if !more {
				break
			}
			rec.Key, rec.Value = bytes.Clone(rec.Key), bytes.Clone(rec.Value)
			out = append(out, rec)
		}
		set = set[h.Size:]
	}
	return out
}

var codecs = map[string]kgo.CompressionCodecType{
	"none": kgo.CodecNone, "gzip": kgo.CodecGzip, "snappy": kgo.CodecSnappy, "lz4": kgo.CodecLz4, "zstd": kgo.CodecZstd,
}

// TestEveryRecordIsReadAsItWasWritten covers every codec. Nil differs from empty. A time before
// 1970 is kept, and does not affect its neighbours.
func TestEveryRecordIsReadAsItWasWritten(t *testing.T) {
	recs := []record.Record{
		{Offset: 40, Timestamp: -86400000, Key: nil, Value: []byte("a")},
		{Offset: 41, Timestamp: 1700000000000, Key: []byte{}, Value: nil},
		{Offset: 45, Timestamp: 1700000000001, Key: []byte("k"), Value: []byte{}, Headers: []record.Header{{Key: []byte("h")}, {Key: []byte("h"), Value: []byte("v")}, {Key: []byte("e"), Value: []byte{}}}},
		{Offset: 46, Timestamp: math.MaxInt64 / 2, Value: bytes.Repeat([]byte("x"), 100_000)},
	}
	for name, codec := range codecs {
		t.Run(name, func(t *testing.T) {
			set := batch(t, 40, recs[0].Timestamp, codec, 0, recs...)
			h, err := Next(set)
			if err != nil || h.First != 40 || h.Last != 46 || h.Epoch != 7 || h.Records != 4 || h.Size != len(set) {
				t.Fatalf("header %+v, %v", h, err)
			}
			if diff := cmp.Diff(recs, all(t, set, 1<<20)); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// TestTheTimeOfAppendingIsThatOfAll: with log append time, all records of a batch have the same
// timestamp.
func TestTheTimeOfAppendingIsThatOfAll(t *testing.T) {
	got := all(t, batch(t, 0, 5, kgo.CodecNone, appendTimeBit, record.Record{Offset: 0, Timestamp: 5}, record.Record{Offset: 1, Timestamp: 9}), 1)
	if len(got) != 2 || got[0].Timestamp != 9 || got[1].Timestamp != 9 {
		t.Errorf("%+v", got)
	}
}

// TestWhatUnpacksToTooMuchIsRefused: the refusal comes before the limit is exceeded. A batch that
// fits is read.
func TestWhatUnpacksToTooMuchIsRefused(t *testing.T) {
	const size = 8 << 20
	for name, codec := range codecs {
		if codec == kgo.CodecNone {
			continue
		}
		t.Run(name, func(t *testing.T) {
			set := batch(t, 3, 0, codec, 0, record.Record{Offset: 3, Value: make([]byte, size)})
			h, err := Next(set)
			if err != nil {
				t.Fatal(err)
			}
			var r Reader
			var large *LargeError
			if err := r.Open(set, h, size/2); !errors.As(err, &large) || large.First != 3 || large.Last != 3 {
				t.Errorf("half of the size: %v", err)
			}
			if r.Unpacked() > size {
				t.Errorf("it took %d bytes", r.Unpacked())
			}
			if err := r.Open(set, h, size+100); err != nil {
				t.Errorf("with room for it: %v", err)
			}
			r.Drop(1 << 20)
			if r.Unpacked() > 1<<20 {
				t.Errorf("after Drop it holds %d bytes", r.Unpacked())
			}
		})
	}
}

// TestBlocksOfTheJVM: JVM producers split snappy data into framed blocks.
func TestBlocksOfTheJVM(t *testing.T) {
	src := bytes.Repeat([]byte("0123456789abcdef"), 20_000)
	packed := xerial.Encode(nil, src)
	if got, err := unpack(nil, packed, kgo.CodecSnappy, len(src)); err != nil || !bytes.Equal(got, src) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	if _, err := unpack(nil, packed, kgo.CodecSnappy, len(src)-1); !errors.Is(err, errLarge) {
		t.Errorf("a byte too much: %v", err)
	}
}

// TestDamageIsFound damages each byte of a batch that the checksum covers.
func TestDamageIsFound(t *testing.T) {
	set := batch(t, 0, 0, kgo.CodecNone, 0, record.Record{Offset: 0, Value: []byte("hello")}, record.Record{Offset: 1, Value: []byte("world")})
	for i := range set {
		bad := bytes.Clone(set)
		bad[i] ^= 0x10
		h, err := Next(bad)
		if err == nil {
			err = new(Reader).Open(bad, h, 1<<20)
		}
		if err == nil && i >= atCRC {
			t.Errorf("byte %d was changed and nobody noticed", i)
		}
	}
	for n := range set {
		if _, err := Next(set[:n]); !errors.Is(err, ErrPartial) {
			t.Errorf("the first %d bytes: %v", n, err)
		}
	}
}

// TestOldFormats reads the message formats from before Kafka 0.11.
func TestOldFormats(t *testing.T) {
	message := func(offset, ts int64, attributes int8, value []byte) []byte {
		m := kmsg.MessageV1{Offset: offset, Magic: 1, Attributes: attributes, Timestamp: ts, Value: value}
		out := m.AppendTo(nil)
		binary.BigEndian.PutUint32(out[atLength:], uint32(len(out)-frame))
		binary.BigEndian.PutUint32(out[12:], crc32.ChecksumIEEE(out[16:]))
		return out
	}
	inner := append(message(0, 100, 0, []byte("a")), message(1, 200, 0, []byte("b"))...)
	set := append(message(7, 50, 0, []byte("z")), message(9, 200, int8(kgo.CodecGzip), pack(t, kgo.CodecGzip, inner))...)
	want := []record.Record{{Offset: 7, Timestamp: 50, Value: []byte("z")}, {Offset: 8, Timestamp: 100, Value: []byte("a")}, {Offset: 9, Timestamp: 200, Value: []byte("b")}}
	got := all(t, set, 1<<20)
	for i := range got {
		got[i].Headers = nil
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	set = message(9, 200, int8(kgo.CodecGzip), pack(t, kgo.CodecGzip, message(0, 1, 0, make([]byte, 1<<20))))
	h, err := Next(set)
	if err != nil {
		t.Fatal(err)
	}
	var large *LargeError
	if err := new(Reader).Open(set, h, 1<<19); !errors.As(err, &large) {
		t.Errorf("beyond the limit: %v", err)
	}
}

// bounded adapts unpack to franz-go.
type bounded struct{ limit int }

func (b *bounded) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if codec == kgo.CodecNone {
		return src, nil
	}
	return unpack(nil, src, codec, b.limit)
}

// FuzzAgainstTheLibrary reads arbitrary record sets. The reader must not panic. Where franz-go's
// decoder can read a set too, both must give the same records.
func FuzzAgainstTheLibrary(f *testing.F) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, codec := range codecs {
		var recs []record.Record
		for i := range int64(5) {
			recs = append(recs, record.Record{Offset: 100 + i, Timestamp: r.Int64N(1 << 40), Value: fmt.Appendf(nil, "v%d", i)})
		}
		f.Add(batch(f, 100, recs[0].Timestamp, codec, 0, recs...))
	}
	f.Add(batch(f, 0, 0, kgo.CodecNone, appendTimeBit, record.Record{Timestamp: 1 << 60}))
	f.Fuzz(func(t *testing.T, set []byte) {
		h, err := Next(set)
		if err != nil || h.magic != 2 {
			return
		}
		set = bytes.Clone(set[:h.Size])
		// Fix the checksum, so that the input gets past it.
		binary.BigEndian.PutUint32(set[atCRC:], crc32.Checksum(set[atAttributes:], castagnoli))
		part := kmsg.NewFetchResponseTopicPartition()
		part.RecordBatches = set
		want, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &part, &bounded{limit: 1 << 20}, nil)
		var reader Reader
		if err := reader.Open(set, h, 1<<20); err != nil {
			return
		}
		var got []record.Record
		for {
			var rec record.Record
			more, err := reader.Next(&rec)
			if err != nil {
				return // we are stricter about offsets and lengths
			}
			if !more {
				break
			}
			got = append(got, rec)
		}
		if reader.Renumbered() { // the library drops records whose offsets do not ascend
			if len(got) != h.Records || got[0].Offset != h.First || got[len(got)-1].Offset != h.Last {
				t.Fatalf("%+v is renumbered as %+v", h, got)
			}
			return
		}
		if want.Err != nil || h.Control {
			return
		}
		if len(got) != len(want.Records) {
			t.Fatalf("%d records, the library has %d", len(got), len(want.Records))
		}
		for i, w := range want.Records {
			g := got[i]
			// The library counts some timestamps in nanoseconds, which overflow after the year
			// 2262.
			sameTime := w.Timestamp.Equal(time.UnixMilli(g.Timestamp)) || w.Timestamp.Equal(time.Unix(0, g.Timestamp*1e6))
			if g.Offset != w.Offset || !bytes.Equal(g.Value, w.Value) || !bytes.Equal(g.Key, w.Key) || !sameTime {
				t.Fatalf("record %d: %+v, the library has %+v", i, g, w)
			}
		}
	})
}

func BenchmarkReader(b *testing.B) {
	var recs []record.Record
	for i := range int64(1000) {
		recs = append(recs, record.Record{Offset: i, Timestamp: i, Value: bytes.Repeat([]byte{byte(i), byte(i * 7)}, 64)})
	}
	for name, codec := range codecs {
		b.Run(name, func(b *testing.B) {
			set := batch(b, 0, 0, codec, 0, recs...)
			h, _ := Next(set)
			var r Reader
			var rec record.Record
			b.SetBytes(1000 * 128)
			b.ReportAllocs()
			for b.Loop() {
				if err := r.Open(set, h, 1<<20); err != nil {
					b.Fatal(err)
				}
				for more := true; more; {
					more, _ = r.Next(&rec)
				}
			}
		})
	}
}
