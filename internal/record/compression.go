package record

import (
	"encoding/binary"
	"fmt"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
)

// Compression is the compression method of a block's body.
type Compression uint8

// The compressions. Their numbers are part of the format.
const (
	None Compression = iota
	S2
	Zstd
)

// DefaultCompression applies when wal.compression is not set. replicate/FORMATS.md gives the
// reasons.
const DefaultCompression = S2

var compressionNames = [...]string{None: "none", S2: "s2", Zstd: "zstd"}

// String returns the word used in the configuration.
func (c Compression) String() string {
	if int(c) < len(compressionNames) {
		return compressionNames[c]
	}
	return fmt.Sprintf("compression %d", uint8(c))
}

// ParseCompression reads the word used in the configuration.
func ParseCompression(s string) (Compression, error) {
	for c, name := range compressionNames {
		if s == name {
			return Compression(c), nil
		}
	}
	return None, fmt.Errorf("invalid compression %q: expected none, s2 or zstd", s)
}

const (
	// chunkBytes is how much of a body is compressed at a time. A reader allocates chunk by chunk,
	// so it allocates only for bytes that really decompress.
	chunkBytes = 1 << 20
	// maxCompressedPercent is the largest useful size of a compressed body, in percent of its raw
	// size. A body that stays larger is stored plain, which costs its readers nothing.
	maxCompressedPercent = 85
	// maxSkipped bounds how many blocks in a row are stored plain without a try.
	maxSkipped = 15
)

// compressor turns bodies into chunks: raw length, compressed length, bytes.
// Not safe for concurrent use.
type compressor struct {
	method Compression
	zstd   *zstd.Encoder
	chunk  []byte
	out    []byte
	// skip is how many more blocks are not tried. lastSkip is the value that it last started from.
	skip, lastSkip int
}

func newCompressor(method Compression) *compressor {
	c := &compressor{method: method}
	if method == Zstd {
		var err error
		c.zstd, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest),
			zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true),
			zstd.WithWindowSize(chunkBytes), zstd.WithEncoderCRC(false))
		if err != nil {
			panic(fmt.Sprintf("record: zstd rejected the built-in options: %v", err))
		}
	}
	return c
}

// due reports whether to try the next body. Incompressible data usually stays incompressible.
func (c *compressor) due() bool {
	if c.method == None {
		return false
	}
	c.skip--
	return c.skip < 0
}

// compress returns the chunks of a body, valid until the next call. It returns None if the body is
// better stored plain.
func (c *compressor) compress(body []byte) (Compression, []byte) {
	out := c.out[:0]
	for rest := body; len(rest) > 0; {
		raw := rest[:min(len(rest), chunkBytes)]
		rest = rest[len(raw):]
		if c.method == Zstd {
			c.chunk = c.zstd.EncodeAll(raw, c.chunk[:0])
		} else {
			c.chunk = s2.Encode(c.chunk[:cap(c.chunk)], raw)
		}
		out = grow(out, 2*binary.MaxVarintLen32+len(c.chunk), len(body)+chunkBytes)
		out = binary.AppendUvarint(out, uint64(len(raw)))
		out = binary.AppendUvarint(out, uint64(len(c.chunk)))
		out = append(out, c.chunk...)
	}
	c.out = out
	if len(out) > len(body)*maxCompressedPercent/100 {
		c.lastSkip = min(2*c.lastSkip+1, maxSkipped)
		c.skip = c.lastSkip
		return None, nil
	}
	c.skip, c.lastSkip = 0, 0
	return c.method, out
}

// decompressor undoes compress. Not safe for concurrent use.
type decompressor struct {
	zstd *zstd.Decoder
}

// decompress appends the raw body to dst. The body must have length bytes. Memory is allocated
// chunk by chunk, not for the claimed length at once.
func (d *decompressor) decompress(dst []byte, method Compression, stored *wire, length int) []byte {
	for len(dst) < length && stored.err == nil {
		raw := int(stored.upTo(int64(min(chunkBytes, length-len(dst))), "chunk length"))
		size := stored.count(1, "compressed length")
		chunk := stored.bytes(size, "compressed bytes")
		if raw == 0 {
			stored.fail("empty chunk")
		}
		if stored.err != nil {
			return dst
		}
		from := len(dst)
		dst = d.chunk(growBody(dst, raw, length), method, chunk, raw)
		if len(dst)-from != raw {
			stored.fail(method.String() + " data does not decompress to its declared length")
		}
	}
	if stored.left() > 0 {
		stored.fail("unexpected bytes after the body")
	}
	return dst
}

// chunk appends one decompressed chunk to dst, which has room for raw more bytes. If the chunk is
// malformed or has another length, dst does not grow by raw.
func (d *decompressor) chunk(dst []byte, method Compression, chunk []byte, raw int) []byte {
	from := len(dst)
	if method == S2 {
		if n, err := s2.DecodedLen(chunk); err != nil || n != raw {
			return dst
		}
		if _, err := s2.Decode(dst[from:from+raw], chunk); err != nil {
			return dst
		}
		return dst[:from+raw]
	}
	if d.zstd == nil {
		var err error
		// A chunk is at most chunkBytes, whatever its frames claim.
		d.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(chunkBytes),
			zstd.WithDecoderMaxWindow(chunkBytes), zstd.WithDecoderLowmem(true))
		if err != nil {
			panic(fmt.Sprintf("record: zstd rejected the built-in options: %v", err))
		}
	}
	// The decoder's memory limit counts the bytes already in the slice, so pass an empty one.
	out, err := d.zstd.DecodeAll(chunk, dst[from:from:from+raw])
	if err != nil {
		return dst
	}
	return append(dst, out...) // copies onto itself, unless the decoder allocated
}

// grow makes room for n more bytes in dst. Doubling stops at limit.
func grow(dst []byte, n, limit int) []byte {
	if cap(dst)-len(dst) >= n {
		return dst
	}
	larger := make([]byte, len(dst), max(len(dst)+n, min(2*len(dst), limit)))
	copy(larger, dst)
	return larger
}

// growBody is grow for a body of the claimed length. Once keepBuffer bytes have really decompressed,
// it grows 16-fold, so that a large body leaves little garbage behind.
func growBody(dst []byte, n, length int) []byte {
	if cap(dst)-len(dst) >= n || len(dst)+n <= keepBuffer {
		return grow(dst, n, min(length, keepBuffer))
	}
	return append(NewBuffer(min(length, 16*(len(dst)+n))), dst...)
}
