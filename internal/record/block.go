package record

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
)

const (
	// TagBlock is the first byte of a log entry that is a whole block. Entries without records
	// have tags from 0x10 on.
	TagBlock = 0x01
	// TagPart is the first byte of a log entry that is a part of a block.
	TagPart = 0x02

	// MaxEntry bounds the data of a log entry, in bytes. A larger block is split into parts.
	MaxEntry = 1 << 20
	// MaxBody bounds a block's decompressed body, in bytes. It therefore also bounds a record.
	MaxBody = 1 << 30
	// MaxOffset bounds offsets, so that no arithmetic on them overflows.
	MaxOffset = 1 << 62
	// MaxTopic bounds a topic's name, in bytes: Kafka's own limit.
	MaxTopic = 249
	// MaxHeaders bounds the number of headers of a record. A header takes 2 bytes in a body but 48
	// in a reader's memory, and a body can compress a thousandfold.
	MaxHeaders = 1 << 20

	blockVersion = 1
	// minSpan is the smallest size of a span in a summary. minRecord is the smallest size of a
	// record in a body.
	minSpan, minRecord = 8, 5
	// maxBlock bounds a whole block: a summary and a body. Compression never makes a body larger.
	maxBlock = MaxBody + MaxEntry
)

// Summary describes a block. It is stored before the records.
type Summary struct {
	Spans []Span
	// Records and Bytes are sums over the spans.
	Records, Bytes int64
	// Part is the number of this part, from 0. Parts is their count, and 0 for a whole block.
	Part, Parts int
	// Posted is nil unless the records came over HTTP.
	Posted *Posted
	// Hashes has the [Fingerprint] hash of each span's last record, or is nil.
	Hashes []uint64
}

// Sealer encodes runs into blocks. It reuses its buffers. Not safe for concurrent use.
type Sealer struct {
	compressor *compressor
	body       []byte
	head       []byte
	runs       []*Buffer // only those with records
	numbers    map[topicKey]int
	topics     []topicKey
	pieces     [][]byte
}

type topicKey struct {
	name string
	id   TopicID
}

// keepBuffer is the largest buffer that a Sealer or a Decoder reuses, in bytes. So the memory of
// one very large record is freed again.
const keepBuffer = 4 << 20

// NewSealer returns a Sealer that compresses with c, where that saves enough.
func NewSealer(c Compression) *Sealer {
	return &Sealer{compressor: newCompressor(c), numbers: map[topicKey]int{}}
}

// Seal encodes the non-empty runs as one block, in their order. The block is a new slice of
// exactly its length, or nil if all runs are empty. The runs are not changed.
//
// No two runs may be of the same partition. Together they may hold at most MaxBody bytes.
//
// posted is nil for records from Kafka. Records that came over HTTP have it, and their block needs
// Forebay 0.3.
func (s *Sealer) Seal(runs []*Buffer, posted *Posted) []byte {
	if posted != nil {
		return s.seal(runs, postedVersion, posted)
	}
	return s.seal(runs, blockVersion, nil)
}

func (s *Sealer) seal(runs []*Buffer, version byte, posted *Posted) []byte {
	length := 0
	s.runs = s.runs[:0]
	for _, r := range runs {
		if !r.Empty() {
			s.runs = append(s.runs, r)
			length += len(r.body)
		}
	}
	if len(s.runs) == 0 {
		return nil
	}
	if length > MaxBody {
		// No reader would accept this block, so it must not enter the log.
		panic(fmt.Sprintf("record: runs of %d bytes exceed the size limit of a block", length))
	}
	method, stored := None, []byte(nil)
	if s.compressor.due() {
		method, stored = s.compressor.compress(s.joined(length))
	}
	head := append(s.head[:0], TagBlock, version, byte(method))
	head = s.appendSpans(head)
	head = binary.AppendUvarint(head, uint64(length))
	switch version {
	case postedVersion:
		head = posted.append(head)
	case fingerprintVersion:
		head = appendHashes(head, s.runs)
	}
	s.pieces = append(s.pieces[:0], head)
	if method != None {
		s.pieces = append(s.pieces, stored)
	} else {
		for _, r := range s.runs {
			s.pieces = append(s.pieces, r.body)
		}
	}
	s.head = head
	block := bytes.Join(s.pieces, nil) // allocates once, without zeroing
	s.release()
	return block
}

// joined returns the bodies of all runs as one slice.
func (s *Sealer) joined(length int) []byte {
	if len(s.runs) == 1 {
		return s.runs[0].body
	}
	s.body = slices.Grow(s.body[:0], length)
	for _, r := range s.runs {
		s.body = append(s.body, r.body...)
	}
	return s.body
}

// release drops the references to the runs, and buffers larger than keepBuffer.
func (s *Sealer) release() {
	clear(s.runs)
	clear(s.pieces)
	clear(s.topics)
	clear(s.numbers)
	if cap(s.body) > keepBuffer {
		s.body = nil
	}
	if cap(s.compressor.out) > keepBuffer {
		s.compressor.out = nil
	}
}

func (s *Sealer) appendSpans(dst []byte) []byte {
	s.topics = s.topics[:0]
	for _, r := range s.runs {
		t := topicKey{r.span.Topic, r.span.TopicID}
		if _, ok := s.numbers[t]; !ok {
			s.numbers[t] = len(s.topics)
			s.topics = append(s.topics, t)
		}
	}
	dst = binary.AppendUvarint(dst, uint64(len(s.topics)))
	for i := range s.topics {
		t := &s.topics[i]
		dst = binary.AppendUvarint(dst, uint64(len(t.name)))
		dst = append(dst, t.name...)
		dst = append(dst, t.id[:]...)
	}
	dst = binary.AppendUvarint(dst, uint64(len(s.runs)))
	for _, r := range s.runs {
		p := &r.span
		dst = binary.AppendUvarint(dst, uint64(s.numbers[topicKey{p.Topic, p.TopicID}]))
		dst = binary.AppendUvarint(dst, uint64(p.Partition))
		dst = binary.AppendUvarint(dst, uint64(p.Base))
		dst = binary.AppendUvarint(dst, uint64(p.First-p.Base))
		dst = binary.AppendUvarint(dst, uint64(p.Last-p.First))
		dst = binary.AppendUvarint(dst, uint64(p.Records))
		dst = binary.AppendUvarint(dst, uint64(p.Bytes))
		dst = binary.AppendUvarint(dst, uint64(len(r.body)))
	}
	return dst
}

// header is everything in a block or part before its body.
type header struct {
	Summary
	method Compression
	// sizes are the encoded lengths of the spans. They add up to length.
	sizes  []int
	length int
	// summary is the position of the summary in the entry.
	summary int
	// total and checksum describe the whole block. Only parts have them.
	total    int64
	checksum uint32
}

// ParseSummary reads the summary of a block or a part. It does not touch the body, so the body's
// length costs no time. Errors are *FormatError and ErrVersion.
func ParseSummary(entry []byte) (Summary, error) {
	h, w := parseHeader(entry)
	if w.err != nil {
		return Summary{}, w.err
	}
	return h.Summary, nil
}

// SummaryLength returns how many leading bytes of an entry ParseSummary needs. Errors are those of
// ParseSummary.
func SummaryLength(entry []byte) (int, error) {
	_, w := parseHeader(entry)
	return w.at, w.err
}

// parseHeader reads up to the body. The returned wire stands at the start of the body.
func parseHeader(entry []byte) (h header, w wire) {
	// A summary always lies within the first MaxEntry bytes. Only those bytes bound its counts,
	// however long the body is.
	w.data = entry[:min(len(entry), MaxEntry)]
	tag, version := w.bytes(1, "tag"), w.bytes(1, "version")
	switch {
	case w.err != nil:
		return h, w
	case tag[0] != TagBlock && tag[0] != TagPart:
		w.err = &FormatError{What: "neither a block nor a part", Offset: 0}
		return h, w
	case version[0] < blockVersion || version[0] > fingerprintVersion:
		w.err = fmt.Errorf("%w: the block has version %d, but this release supports at most version %d", ErrVersion, version[0], fingerprintVersion)
		return h, w
	}
	if tag[0] == TagPart {
		h.parsePart(&w)
	} else if method := w.bytes(1, "compression"); w.err == nil {
		h.method = Compression(method[0])
		if h.method > Zstd {
			w.fail("unknown compression")
		}
	}
	h.summary = w.at
	h.parseSpans(&w)
	h.length = int(w.upTo(MaxBody, "body length"))
	sum := int64(0)
	for _, size := range h.sizes {
		sum += int64(size)
	}
	if w.err == nil && sum != int64(h.length) {
		w.fail("the span sizes do not add up to the body length")
	}
	switch version[0] {
	case postedVersion:
		h.Posted = parsePosted(&w, h.checksum)
	case fingerprintVersion:
		h.Hashes = parseHashes(&w, len(h.Spans))
	}
	w.data = entry
	return h, w
}

func (h *header) parsePart(w *wire) {
	h.Parts = int(w.upTo(MaxBody, "number of parts"))
	h.Part = int(w.upTo(MaxBody, "part"))
	h.total = w.upTo(maxBlock, "length of the complete block")
	if sum := w.bytes(4, "checksum of the complete block"); sum != nil {
		h.checksum = binary.BigEndian.Uint32(sum)
	}
	if w.err == nil && (h.Parts < 2 || h.Part >= h.Parts) {
		w.fail("part number")
	}
}

func (h *header) parseSpans(w *wire) {
	n := w.count(1+len(TopicID{}), "number of topics")
	topics := make([]topicKey, n)
	for i := range topics {
		length := w.upTo(MaxTopic, "length of a topic name")
		topics[i].name = string(w.bytes(int(length), "topic"))
		copy(topics[i].id[:], w.bytes(len(TopicID{}), "topic ID"))
		if w.err != nil {
			return
		}
	}
	n = w.count(minSpan, "number of spans")
	if w.err == nil && n == 0 {
		w.fail("the block has no records")
	}
	h.Spans, h.sizes = make([]Span, n), make([]int, n)
	for i := range h.Spans {
		number := w.uvarint("topic number")
		if number >= uint64(len(topics)) {
			w.fail("topic number")
			return
		}
		s := &h.Spans[i]
		s.Topic, s.TopicID = topics[number].name, topics[number].id
		s.Partition = int32(w.upTo(math.MaxInt32, "partition"))
		s.Base = w.upTo(MaxOffset, "base")
		s.First = s.Base + w.upTo(MaxOffset-s.Base, "first offset")
		s.Last = s.First + w.upTo(MaxOffset-s.First, "last offset")
		s.Records = w.upTo(MaxBody, "number of records")
		s.Bytes = w.upTo(MaxBody, "number of bytes")
		h.sizes[i] = int(w.upTo(MaxBody, "size of a span"))
		if w.err == nil && (s.Records == 0 || s.Last-s.First < s.Records-1) {
			w.fail("a span declares more records than its offset range allows")
		}
		if w.err == nil && (s.Records > int64(h.sizes[i])/minRecord || s.Bytes > int64(h.sizes[i])) {
			w.fail("a span's records do not fit in its declared size")
		}
		if w.err != nil {
			return
		}
		h.Records += s.Records
		h.Bytes += s.Bytes
	}
}
