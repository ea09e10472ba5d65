package recordset

import (
	"bytes"
	"slices"
	"testing"

	"github.com/klauspost/compress/snappy/xerial"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A broker stores what Java's decompressors read, and those are lenient.
func TestPaddedAndJoinedStreamsAreRead(t *testing.T) {
	t.Parallel()
	half := bytes.Repeat([]byte("forebay "), 20_000)
	for _, c := range []struct {
		name    string
		codec   kgo.CompressionCodecType
		stream  []byte
		padding []int
	}{
		{"gzip", kgo.CodecGzip, pack(t, kgo.CodecGzip, half), []int{0, 1, 4, 512}},
		{"lz4", kgo.CodecLz4, pack(t, kgo.CodecLz4, half), []int{0, 1, 4, 512}},
		{"lz4 with all fields", kgo.CodecLz4, fullLZ4(t, half), []int{0, 1, 4, 512}},
		{"snappy", kgo.CodecSnappy, xerial.Encode(nil, half), []int{0, 3}},
		{"zstd", kgo.CodecZstd, pack(t, kgo.CodecZstd, half), []int{0}},
	} {
		for _, padding := range c.padding {
			for _, streams := range []int{1, 2} {
				src := append(bytes.Repeat(c.stream, streams), make([]byte, padding)...)
				if got, err := unpack(nil, src, c.codec, 1<<20); err != nil || !bytes.Equal(got, bytes.Repeat(half, streams)) {
					t.Errorf("%s, %d streams, padded by %d: %d bytes, %v", c.name, streams, padding, len(got), err)
				}
			}
		}
		if _, err := unpack(nil, slices.Concat(c.stream, c.stream[:len(c.stream)-20]), c.codec, 1<<20); err == nil {
			t.Errorf("%s: a second stream that is cut short passes for padding", c.name)
		}
	}
}

// fullLZ4 returns a frame with its size, and checksums of its blocks.
func fullLZ4(t *testing.T, src []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	w := lz4.NewWriter(&out)
	if err := w.Apply(lz4.SizeOption(uint64(len(src))), lz4.BlockChecksumOption(true), lz4.BlockSizeOption(lz4.Block64Kb)); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(src); err != nil || w.Close() != nil {
		t.Fatal("compressing: ", err)
	}
	return out.Bytes()
}

func TestLZ4OfFormat0HasAWrongHeaderChecksum(t *testing.T) {
	t.Parallel()
	inner := slices.Concat(oldMessage(0, 4, kgo.CodecNone, nil, []byte("a")), oldMessage(0, 5, kgo.CodecNone, nil, []byte("b")))
	for checksumAt, packed := range map[int][]byte{6: pack(t, kgo.CodecLz4, inner), 14: fullLZ4(t, inner)} {
		packed[checksumAt]++
		set := oldMessage(0, 5, kgo.CodecLz4, nil, packed)
		if got := all(t, set, 1<<20); len(got) != 2 || got[0].Offset != 4 || string(got[1].Value) != "b" {
			t.Errorf("%+v", got)
		}
		h, _ := Next(set)
		if size, err := Measure(set, h, 1<<20); size != len(inner) || err != nil {
			t.Errorf("it measures %d bytes, want %d: %v", size, len(inner), err)
		}
	}
}

// FuzzUnpack: no framing may cause a panic, or get past the limit.
func FuzzUnpack(f *testing.F) {
	src := bytes.Repeat([]byte("forebay"), 30)
	for _, codec := range codecs {
		f.Add(uint8(codec), bytes.Repeat(pack(f, codec, src), 2))
	}
	f.Add(uint8(kgo.CodecSnappy), bytes.Repeat(xerial.Encode(nil, src), 2))
	f.Fuzz(func(t *testing.T, codec uint8, src []byte) {
		const limit = 1000
		if out, _ := unpack(nil, src, kgo.CompressionCodecType(codec&codecBits), limit); len(out) > limit {
			t.Errorf("%d bytes", len(out))
		}
	})
}
