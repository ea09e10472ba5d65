package recordset

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/record"
)

// allocatedBy returns the bytes allocated while f runs. It counts the whole process, so a test
// that uses it cannot be parallel.
func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// A zstd frame of a few bytes can ask for a large window. Many claims may unpack one at once.
func TestLargeWindowsShareTheirMemory(t *testing.T) {
	const window = 32 << 20
	// The magic number, no flags, the window, and 64 blocks that each repeat x 128 Ki times.
	frame := append([]byte("\x28\xb5\x2f\xfd\x00\x78"), bytes.Repeat([]byte("\x02\x00\x10x"), 64)...)
	frame[len(frame)-4] |= 1 // the last block
	buffers := make([][]byte, 4)
	for i := range buffers {
		buffers[i] = make([]byte, 0, 9<<20)
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(len(buffers)))
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection frees an idle window
	used := allocatedBy(func() {
		var wg sync.WaitGroup
		for _, dst := range buffers {
			wg.Go(func() {
				if out, err := unpack(dst, frame, kgo.CodecZstd, 9<<20); err != nil || len(out) != 8<<20 {
					t.Errorf("%d bytes, %v", len(out), err)
				}
			})
		}
		wg.Wait()
	})
	if used > 2*window {
		t.Errorf("it took %d MiB", used>>20)
	}
}

// oldMessage is a message in format 0 or 1.
func oldMessage(magic int8, offset int64, codec kgo.CompressionCodecType, key, value []byte) []byte {
	out := (&kmsg.MessageV0{Offset: offset, Attributes: int8(codec), Key: key, Value: value}).AppendTo(nil)
	if magic == 1 {
		out = (&kmsg.MessageV1{Offset: offset, Magic: 1, Attributes: int8(codec), Timestamp: 5, Key: key, Value: value}).AppendTo(nil)
	}
	binary.BigEndian.PutUint32(out[atLength:], uint32(len(out)-frame))
	binary.BigEndian.PutUint32(out[atOldCRC:], crc32.ChecksumIEEE(out[atMagic:]))
	return out
}

func TestOldMessagesTakeOnlyTheirBuffer(t *testing.T) {
	const messages = 50_000
	var inner []byte
	for i := range int64(messages) {
		inner = append(inner, oldMessage(1, i, kgo.CodecNone, nil, nil)...)
	}
	set := oldMessage(1, messages-1, kgo.CodecSnappy, nil, pack(t, kgo.CodecSnappy, inner))
	h, _ := Next(set)
	var r Reader
	used := allocatedBy(func() {
		if err := r.Open(set, h, len(inner)); err != nil || r.Left() != messages {
			t.Errorf("%d records, %v", r.Left(), err)
		}
	})
	if used > 2*uint64(len(inner)) || r.Unpacked() < len(inner) {
		t.Errorf("for %d bytes it took %d, and reports %d", len(inner), used, r.Unpacked())
	}
}

func TestMeasureGivesTheLeastLimit(t *testing.T) {
	t.Parallel()
	value := make([]byte, 300_000)
	for name, codec := range codecs {
		old := oldMessage(1, 0, codec, nil, pack(t, codec, oldMessage(1, 0, kgo.CodecNone, nil, value)))
		for _, set := range [][]byte{old, batch(t, 0, 0, codec, 0, record.Record{Value: value})} {
			h, _ := Next(set)
			size, err := Measure(set, h, 1<<20)
			if err = errors.Join(err, new(Reader).Open(set, h, size)); err != nil {
				t.Errorf("%s, format %d: %d bytes, %v", name, h.magic, size, err)
			}
			if codec == kgo.CodecNone {
				continue
			}
			var large *LargeError
			if _, err := Measure(set, h, size-1); !errors.As(err, &large) || !errors.As(new(Reader).Open(set, h, size-1), &large) {
				t.Errorf("%s, format %d: a byte less than %d is enough: %v", name, h.magic, size, err)
			}
		}
	}
}

// FuzzOldFormats reads arbitrary messages inside a compressed one. If the reader accepts an input,
// franz-go must read the same records from it.
func FuzzOldFormats(f *testing.F) {
	for magic := range int8(2) {
		inner := slices.Concat(oldMessage(magic, 0, 0, nil, []byte{}), oldMessage(magic, 2, 0, []byte("k"), nil))
		f.Add(magic == 1, uint8(2), inner)
		f.Add(magic == 1, uint8(9), inner)
		f.Add(magic == 1, uint8(2), inner[:len(inner)-1])
	}
	f.Fuzz(func(t *testing.T, v1 bool, offset uint8, inner []byte) {
		magic := map[bool]int8{true: 1}[v1]
		set := oldMessage(magic, int64(offset), kgo.CodecSnappy, nil, pack(t, kgo.CodecSnappy, inner))
		h, _ := Next(set)
		if err := new(Reader).Open(set, h, 1<<30); errors.Is(err, ErrCorrupt) {
			return
		}
		part := kmsg.NewFetchResponseTopicPartition()
		part.RecordBatches = set
		want, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &part, &bounded{limit: 1 << 30}, nil)
		same := func(g record.Record, w *kgo.Record) bool {
			return g.Offset == w.Offset && bytes.Equal(g.Key, w.Key) && bytes.Equal(g.Value, w.Value) &&
				(g.Key == nil) == (w.Key == nil) && (g.Value == nil) == (w.Value == nil) &&
				(g.Timestamp == w.Timestamp.UnixMilli() || (w.Attrs.TimestampType() < 0 && g.Timestamp == noTimestamp))
		}
		if got := all(t, set, 1<<30); want.Err == nil && !slices.EqualFunc(got, want.Records, same) {
			t.Errorf("%+v, the library has %+v", got, want.Records)
		}
	})
}
