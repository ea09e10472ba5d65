package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Split divides a block into parts of at most MaxEntry bytes. Each part repeats the block's
// summary. A block that fits one entry is returned unchanged, as the only element. The block must
// come from Seal, and its summary may have at most maxSummary bytes.
func Split(block []byte) [][]byte {
	if len(block) <= MaxEntry {
		return [][]byte{block}
	}
	h, w := parseHeader(block)
	if w.err != nil || h.Parts != 0 {
		panic("record: Split was called with data that is not a block")
	}
	summary := block[h.summary:w.at]
	if len(summary) > maxSummary {
		panic(fmt.Sprintf("record: a summary of %d spans and %d bytes is too large to fit in a part",
			len(h.Spans), len(summary)))
	}
	room := MaxEntry - maxPartHead - len(summary)
	count := (len(block) + room - 1) / room
	checksum := crc32.Checksum(block, castagnoli)
	parts := make([][]byte, 0, count)
	for i := range count {
		piece := block[i*room : min((i+1)*room, len(block))]
		part := make([]byte, 0, maxPartHead+len(summary)+len(piece))
		part = append(part, TagPart, block[1])
		part = binary.AppendUvarint(part, uint64(count))
		part = binary.AppendUvarint(part, uint64(i))
		part = binary.AppendUvarint(part, uint64(len(block)))
		part = binary.BigEndian.AppendUint32(part, checksum)
		part = append(part, summary...)
		parts = append(parts, append(part, piece...))
	}
	return parts
}

const (
	// maxPartHead bounds the bytes before a part's summary.
	maxPartHead = 2 + 3*binary.MaxVarintLen64 + 4
	// maxSummary bounds the summary that parts repeat, in bytes. It leaves at least a quarter of
	// each part for the block.
	maxSummary = MaxEntry*3/4 - maxPartHead
)

// ErrParts means that a part does not continue the previous ones.
var ErrParts = errors.New("the parts do not belong to the same block")

// Joiner reassembles a block from its parts. The zero value is ready. Not safe for concurrent use.
type Joiner struct {
	next, parts int
	total       int64
	checksum    uint32
	summary     []byte // the same in all parts and in the block
	block       []byte
}

// Use gives an empty Joiner a buffer, in which it may assemble the next block.
func (j *Joiner) Use(buffer []byte) { j.block = buffer[:0] }

// Reset forgets the parts that were added.
func (j *Joiner) Reset() { *j = Joiner{} }

// Add copies the next part. With the last part it returns the block, which then belongs to the
// caller. The block matches the checksum and the summary of every part.
//
// An error or a complete block resets the Joiner. Part 0 always starts a new block. Errors are
// ErrParts, *FormatError and ErrVersion.
func (j *Joiner) Add(part []byte) (block []byte, done bool, err error) {
	if err := j.add(part); err != nil {
		j.Reset()
		return nil, false, err
	}
	if j.next < j.parts {
		return nil, false, nil
	}
	whole := *j
	j.Reset()
	if !whole.agrees() {
		return nil, false, ErrParts
	}
	return whole.block, true, nil
}

func (j *Joiner) add(part []byte) error {
	h, w := parseHeader(part)
	if w.err != nil {
		return w.err
	}
	if h.Parts == 0 {
		return &FormatError{What: "expected a part, but found a complete block"}
	}
	if w.left() == 0 {
		return &FormatError{What: "the part contains no block data", Offset: w.at}
	}
	summary := part[h.summary:w.at]
	if h.Part == 0 {
		*j = Joiner{parts: h.Parts, total: h.total, checksum: h.checksum, summary: bytes.Clone(summary), block: j.block[:0]}
	}
	if h.Part != j.next || h.Parts != j.parts || h.total != j.total || h.checksum != j.checksum ||
		!bytes.Equal(summary, j.summary) || int64(len(j.block)+w.left()) > j.total {
		return ErrParts
	}
	// The buffer grows with the bytes received, not with the length that a part claims. It grows
	// 32-fold, so most blocks need one allocation.
	if came := len(j.block) + w.left(); came > cap(j.block) {
		j.block = append(NewBuffer(min(int(j.total), 32*came)), j.block...)
	}
	j.block = append(j.block, w.data[w.at:]...)
	j.next++
	return nil
}

// agrees reports whether the block matches what its parts declared.
func (j *Joiner) agrees() bool {
	if int64(len(j.block)) != j.total || crc32.Checksum(j.block, castagnoli) != j.checksum {
		return false
	}
	h, w := parseHeader(j.block)
	return w.err == nil && h.Parts == 0 && bytes.Equal(j.block[h.summary:w.at], j.summary)
}
