package recordset

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/bits"

	"github.com/klauspost/compress/gzip"
)

// A broker stores any batch that Java's decompressors read. Go's are stricter about what surrounds
// the compressed data, and this file makes up the difference. It hides no damage, because the
// batch's checksum covers all those bytes.

const (
	gzipMagic   = "\x1f\x8b\x08"
	lz4Magic    = "\x04\x22\x4d\x18"
	xerialMagic = "\x82SNAPPY\x00"
)

func begins(src []byte, magic string) bool { return bytes.HasPrefix(src, []byte(magic)) }

// gzipMembers reads one gzip member after another, and ignores padding after the last.
type gzipMembers struct {
	z    *gzip.Reader
	rest bytes.Buffer
}

func (g *gzipMembers) nextMember() error {
	err := g.z.Reset(&g.rest)
	g.z.Multistream(false)
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

func (g *gzipMembers) Read(p []byte) (int, error) {
	n, err := g.z.Read(p)
	if errors.Is(err, io.EOF) && begins(g.rest.Bytes(), gzipMagic) {
		err = g.nextMember()
	}
	return n, err
}

// Flags of an LZ4 frame. Each adds a field.
const (
	lz4ContentSum  = 0x04
	lz4ContentSize = 0x08
	lz4BlockSums   = 0x10
)

// lz4Frames returns src without padding, and with the right checksum in its header. Producers of
// message format 0 compute that checksum over the wrong bytes (KIP-57).
func lz4Frames(src []byte) []byte {
	header, end := lz4Frame(src)
	size := end
	for size > 0 && begins(src[end:], lz4Magic) {
		_, size = lz4Frame(src[end:])
		end += size
	}
	if size == 0 {
		return src // the decompressor says what is wrong
	}
	if sum := byte(shortXXH32(src[len(lz4Magic):header-1]) >> 8); sum != src[header-1] {
		src = bytes.Clone(src)
		src[header-1] = sum
	}
	return src[:end]
}

// lz4Frame returns the sizes of the first frame's header and of that whole frame. Both are 0 if
// there is no complete frame.
func lz4Frame(src []byte) (header, size int) {
	if !begins(src, lz4Magic) {
		return 0, 0
	}
	f := fields{b: src[len(lz4Magic):]}
	flags := f.fixed(1)
	optional := func(flag int64, bytes int) {
		if flags&flag != 0 {
			f.skip(bytes)
		}
	}
	f.skip(2) // the block size, and the header's checksum
	optional(lz4ContentSize, 8)
	header = len(src) - len(f.b)
	for {
		block := bits.ReverseBytes32(uint32(f.fixed(4)))
		if block == 0 {
			break
		}
		f.skip(int(block &^ (1 << 31))) // that bit marks a block as not compressed
		optional(lz4BlockSums, 4)
	}
	optional(lz4ContentSum, 4)
	if f.bad {
		return 0, 0
	}
	return header, len(src) - len(f.b)
}

// shortXXH32 is xxHash32 with seed 0, for fewer than 16 bytes. The LZ4 library does not export it.
func shortXXH32(b []byte) uint32 {
	const p1, p2, p3, p4, p5 = 2654435761, 2246822519, 3266489917, 668265263, 374761393
	h := p5 + uint32(len(b))
	for ; len(b) >= 4; b = b[4:] {
		h = bits.RotateLeft32(h+binary.LittleEndian.Uint32(b)*p3, 17) * p4
	}
	for _, c := range b {
		h = bits.RotateLeft32(h+uint32(c)*p5, 11) * p1
	}
	h = (h ^ h>>15) * p2
	h = (h ^ h>>13) * p3
	return h ^ h>>16
}

// xerialHeader is the length of the header that JVM producers put before their snappy blocks: the
// magic and two versions.
const xerialHeader = 16

// eachSnappyBlock calls take until it fails. JVM producers write a header and several blocks, and
// the header may recur. Other producers write one block without a header.
func eachSnappyBlock(src []byte, take func(block []byte) error) error {
	if !begins(src, xerialMagic) {
		return take(src)
	}
	for f := (fields{b: src}); len(f.b) >= 4; {
		if begins(f.b, xerialMagic) {
			f.skip(xerialHeader)
			continue
		}
		block := f.take(int(f.fixed(4)))
		if f.bad {
			return io.ErrUnexpectedEOF
		}
		if err := take(block); err != nil {
			return err
		}
	}
	return nil
}
