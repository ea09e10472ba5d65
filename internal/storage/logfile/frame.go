package logfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/bits"
	"slices"

	"github.com/hashicorp/raft"
)

const (
	// MaxEntry is the largest entry, extensions and data together, in bytes. It bounds what a
	// reader allocates. The gateway's own entries are far smaller.
	MaxEntry = 64 << 20

	// HeaderSize is the size of a frame without its body and its length prefix.
	HeaderSize   = 64
	frameVersion = 1

	magic0, magic1 = 0xF0, 0xB7
)

// SyncMark is the last entry that was synced when a frame was written: its index, the byte at
// which it ends, and its CRC.
type SyncMark struct {
	Index  uint64
	Offset int64
	CRC    uint32
}

// Header is the fixed part of a frame.
type Header struct {
	Type            raft.LogType
	ExtLen, dataLen uint32
	Index, Term     uint64
	CRC             uint32
	Mark            SyncMark
	partial         uint32 // the CRC of the replicated fields; checkBody continues it
}

// bodyLen is the number of bytes after the header.
func (h *Header) bodyLen() int { return int(h.ExtLen) + int(h.dataLen) }

// castagnoli returns the table of CRC-32C, which hash/crc32 builds only once.
func castagnoli() *crc32.Table { return crc32.MakeTable(crc32.Castagnoli) }

// Checksum returns the CRC-32C of b.
func Checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli()) }

// uvarintLen is the size of the length prefix that tidwall/wal writes for x.
func uvarintLen(x uint64) int { return (bits.Len64(x|1) + 6) / 7 }

// DiskSize is the size in a segment of an entry with a body of n bytes.
func DiskSize(n int) int64 {
	payload := HeaderSize + n
	return int64(uvarintLen(uint64(payload)) + payload)
}

// AppendFrame appends the frame of e to dst. It also returns the entry's CRC.
func AppendFrame(dst []byte, e *raft.Log, m SyncMark) ([]byte, uint32) {
	var h [HeaderSize]byte
	le := binary.LittleEndian
	h[0], h[1], h[2], h[3] = magic0, magic1, frameVersion, byte(e.Type)
	le.PutUint32(h[4:], uint32(len(e.Extensions)))
	le.PutUint32(h[8:], uint32(len(e.Data)))
	le.PutUint64(h[12:], e.Index)
	le.PutUint64(h[20:], e.Term)
	at := len(dst)
	dst, crc := appendSummed(append(dst, h[:]...), e.Extensions, crc32.Update(0, castagnoli(), h[3:28]))
	dst, crc = appendSummed(dst, e.Data, crc)
	le.PutUint32(h[28:], crc)
	le.PutUint64(h[32:], m.Index)
	le.PutUint64(h[40:], uint64(m.Offset))
	le.PutUint32(h[48:], m.CRC)
	le.PutUint32(h[60:], Checksum(h[:60]))
	copy(dst[at:], h[:])
	return dst, crc
}

// appendSummed appends b to dst and continues crc over it. It works in pieces, so that the CRC
// reads bytes that the copy has just brought into the CPU cache.
func appendSummed(dst, b []byte, crc uint32) ([]byte, uint32) {
	const piece = 16 << 10
	dst = slices.Grow(dst, len(b))
	for len(b) > 0 {
		n := min(len(b), piece)
		dst = append(dst, b[:n]...)
		crc = crc32.Update(crc, castagnoli(), b[:n])
		b = b[n:]
	}
	return dst, crc
}

// frameError says what is wrong with a frame.
type frameError struct{ expected, found string }

func (e *frameError) Error() string { return "expected " + e.expected + ", found " + e.found }

// decodeHeader checks and decodes the first HeaderSize bytes of b.
func decodeHeader(b []byte) (Header, error) {
	if len(b) < HeaderSize {
		return Header{}, &frameError{fmt.Sprintf("a header of %d bytes", HeaderSize), fmt.Sprintf("%d bytes", len(b))}
	}
	if b[0] != magic0 || b[1] != magic1 {
		return Header{}, &frameError{fmt.Sprintf("a frame (%02x%02x)", magic0,
			magic1), fmt.Sprintf("bytes %02x%02x", b[0], b[1])}
	}
	le := binary.LittleEndian
	want, got := le.Uint32(b[60:]), Checksum(b[:60])
	if want != got {
		return Header{}, &frameError{fmt.Sprintf("a header with checksum %08x", want), fmt.Sprintf("checksum %08x", got)}
	}
	if b[2] != frameVersion {
		return Header{}, &frameError{fmt.Sprintf("frame version %d", frameVersion), fmt.Sprintf("version %d", b[2])}
	}
	h := Header{
		Type: raft.LogType(b[3]), ExtLen: le.Uint32(b[4:]), dataLen: le.Uint32(b[8:]),
		Index: le.Uint64(b[12:]), Term: le.Uint64(b[20:]), CRC: le.Uint32(b[28:]),
		Mark:    SyncMark{le.Uint64(b[32:]), int64(le.Uint64(b[40:])), le.Uint32(b[48:])},
		partial: crc32.Update(0, castagnoli(), b[3:28]),
	}
	if n := uint64(h.ExtLen) + uint64(h.dataLen); n > MaxEntry {
		return Header{}, &frameError{fmt.Sprintf("at most %d bytes", MaxEntry), fmt.Sprintf("a length of %d", n)}
	}
	return h, nil
}

// checkBody verifies the entry CRC over the frame's extensions and data.
func (h *Header) checkBody(body []byte) error {
	if len(body) != h.bodyLen() {
		return &frameError{fmt.Sprintf("%d bytes of data", h.bodyLen()), fmt.Sprintf("%d bytes", len(body))}
	}
	if got := crc32.Update(h.partial, castagnoli(), body); got != h.CRC {
		return &frameError{fmt.Sprintf("an entry with checksum %08x", h.CRC), fmt.Sprintf("checksum %08x", got)}
	}
	return nil
}

// Entry fills out from the header and its checked body. out aliases body. Empty extensions and
// data are nil.
func (h *Header) Entry(body []byte, out *raft.Log) {
	*out = raft.Log{Index: h.Index, Term: h.Term, Type: h.Type}
	if h.ExtLen > 0 {
		out.Extensions = body[:h.ExtLen:h.ExtLen]
	}
	if h.dataLen > 0 {
		out.Data = body[h.ExtLen:]
	}
}

// decodePrefix reads a length prefix. The length must be in its shortest form, and lie between the
// size of a header and that of the largest frame.
func decodePrefix(b []byte) (length, n int, err error) {
	size, n := binary.Uvarint(b)
	switch {
	case n == 0:
		return 0, 0, &frameError{"the length of a frame", "the end of the file"}
	case n < 0 || size > HeaderSize+MaxEntry:
		return 0, 0, &frameError{fmt.Sprintf("a length of at most %d", HeaderSize+MaxEntry), "a greater length"}
	case size < HeaderSize:
		return 0, 0, &frameError{fmt.Sprintf("a length of at least %d", HeaderSize), fmt.Sprintf("length %d", size)}
	case n != uvarintLen(size):
		return 0, 0, &frameError{"a length in its shortest form", fmt.Sprintf("a length encoded in %d bytes", n)}
	}
	return int(size), n, nil
}

// Chain continues a segment's running CRC with the CRC of one entry.
func Chain(chain, crc uint32) uint32 {
	var b [4]byte
	binary.LittleEndian.PutUint32(b[:], crc)
	return crc32.Update(chain, castagnoli(), b[:])
}

// findMagic returns the position of the next possible header in b, -1 if there is none.
func findMagic(b []byte) int { return bytes.Index(b, []byte{magic0, magic1}) }
