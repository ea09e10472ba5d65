package record

import "encoding/binary"

// postedVersion is the version of a block, and of its parts, whose summary ends with a [Posted].
const postedVersion = 2

// MaxKeyClock bounds Posted.Clock and Posted.Window, so that their sum does not overflow.
const MaxKeyClock = 1 << 60

// PostedTopicID is the id of every topic whose records come over HTTP. Kafka's ids are random.
func PostedTopicID() TopicID { return TopicID([]byte("forebay: posted.")) }

// Posted is the part of a summary that only blocks of an HTTP receiver have.
type Posted struct {
	// Receiver is the name of the receiver. Each receiver has its own idempotency keys.
	Receiver string
	// Clock is the lane's key clock, in milliseconds. It counts the time during which the lane
	// had a leader, so no wall clock can make it jump.
	Clock int64
	// Window is how long the receiver's keys count, in milliseconds of that clock.
	Window int64
	// Receipts has an item for each POST of the block that came with an idempotency key.
	Receipts []Receipt
	// Checksum is that of the whole block. It is set only in the summary of a part.
	Checksum uint32
}

// PostKey is the hash of an idempotency key.
type PostKey [16]byte

// Receipt says that the log has the records of a POST.
type Receipt struct {
	Key PostKey
	// Digest is a hash of the topic and the records. It tells a repeat from another POST that
	// has the same key.
	Digest uint64
	// First is the offset of the first record.
	First int64
}

// IsPosted reports whether an entry is a block or a part with a [Posted].
func IsPosted(entry []byte) bool { return hasVersion(entry, postedVersion) }

// hasVersion reports whether an entry is a block or a part of that version.
func hasVersion(entry []byte, version byte) bool {
	return len(entry) > 1 && (entry[0] == TagBlock || entry[0] == TagPart) && entry[1] == version
}

func (p *Posted) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(p.Receiver)))
	dst = append(dst, p.Receiver...)
	dst = binary.AppendUvarint(dst, uint64(p.Clock))
	dst = binary.AppendUvarint(dst, uint64(p.Window))
	dst = binary.AppendUvarint(dst, uint64(len(p.Receipts)))
	for i := range p.Receipts {
		r := &p.Receipts[i]
		dst = append(dst, r.Key[:]...)
		dst = binary.BigEndian.AppendUint64(dst, r.Digest)
		dst = binary.AppendUvarint(dst, uint64(r.First))
	}
	return dst
}

func parsePosted(w *wire, checksum uint32) *Posted {
	const keyAndDigest = len(PostKey{}) + 8
	p := &Posted{Checksum: checksum}
	p.Receiver = string(w.bytes(int(w.upTo(MaxTopic, "length of the receiver's name")), "receiver"))
	p.Clock = w.upTo(MaxKeyClock, "key clock")
	p.Window = w.upTo(MaxKeyClock, "key window")
	if n := w.count(keyAndDigest+1, "number of receipts"); n > 0 {
		p.Receipts = make([]Receipt, n)
	}
	for i := range p.Receipts {
		b := w.bytes(keyAndDigest, "receipt")
		if w.err != nil {
			break
		}
		p.Receipts[i] = Receipt{
			Key: PostKey(b), Digest: binary.BigEndian.Uint64(b[len(PostKey{}):]),
			First: w.upTo(MaxOffset, "offset of a receipt"),
		}
	}
	return p
}
