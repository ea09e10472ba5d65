// Package httpin receives records over HTTP.
//
// A [Handler] parses a request, and a [Router] passes it to the [Writer] of a lane's leader, which
// may run on any node. The package provides these guarantees:
//
//   - Status 200 means that a majority of the nodes have synced all records of the request to disk.
//     A request is never stored partially.
//   - A request with an idempotency key is stored only once within the key's window.
//   - If a receiver is configured to preserve order, all of its requests with the same record key
//     go to the same lane.
//   - Every response other than 200 states whether the records may have been stored.
//
// All exported methods are safe for concurrent use. DESIGN.md explains why these guarantees apply
// at each point where a node can crash.
package httpin

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"forebay/internal/record"
)

// Post is the records of one POST. Nobody changes it once it is sent.
type Post struct {
	Receiver, Topic string
	// RecordKey is the key of every record. It may be nil.
	RecordKey []byte
	// RecordKeys is nil, or has a key for each value in place of RecordKey. A nil key is null.
	RecordKeys [][]byte
	// Values has at least one item. A nil item is null if there are RecordKeys.
	Values [][]byte
	// Headers are those of every record, sorted by name.
	Headers []record.Header
	// Keyed says that the client gave an idempotency key. Key and Digest are set only in that
	// case.
	Keyed  bool
	Key    record.PostKey
	Digest uint64
}

// maxHeaders bounds the headers of a post. No request's header has room for that many.
const maxHeaders = 8192

// These stand in a digest in place of a length. No key or value is that long.
const (
	digestNull       = math.MaxUint32
	digestRecordKeys = math.MaxUint32 - 1
)

// SetKey gives the post an idempotency key. Call it last. Logs store the results, so the hashes
// must never change. The digest leaves out Headers, because they may differ between attempts. Only
// a CloudEvent without data, which has RecordKeys, counts with the attributes that name it.
func (p *Post) SetKey(key string) {
	sum := sha256.Sum256([]byte(key))
	p.Keyed, p.Key = true, record.PostKey(sum[:])
	p.Digest = p.digest()
}

func (p *Post) digest() uint64 {
	digest := xxhash.New()
	var length [4]byte
	mark := func(n uint32) {
		binary.BigEndian.PutUint32(length[:], n)
		_, _ = digest.Write(length[:])
	}
	add := func(b []byte) {
		if b == nil && p.RecordKeys != nil {
			mark(digestNull)
			return
		}
		mark(uint32(len(b)))
		_, _ = digest.Write(b)
	}
	add([]byte(p.Topic))
	add(p.RecordKey)
	if p.RecordKeys != nil {
		mark(digestRecordKeys)
	}
	for _, k := range p.RecordKeys {
		add(k)
	}
	for _, v := range p.Values {
		add(v)
	}
	for _, h := range p.Headers {
		if p.RecordKeys != nil && namesEvent(h) {
			add(h.Key)
			add(h.Value)
		}
	}
	return digest.Sum64()
}

// namesEvent is false for attributes that a sender may set for each attempt, such as a trace.
func namesEvent(h record.Header) bool {
	return slices.Contains([]string{"ce_id", "ce_source", "ce_subject", "ce_type"}, string(h.Key))
}

// lane is the lane of an unordered post with a key. It must never change either.
func (p *Post) lane(lanes uint32) uint32 { return binary.BigEndian.Uint32(p.Key[:]) % lanes }

// hasRecordKey reports whether some record has a key that is not empty.
func (p *Post) hasRecordKey() bool {
	return len(p.RecordKey) > 0 || slices.ContainsFunc(p.RecordKeys, func(k []byte) bool { return len(k) > 0 })
}

// orderedLane is the lane of an ordered post. It must never change, and may depend only on what
// the digest covers. A post is never split, so all posts of a topic that may mix keys share a
// lane.
func (p *Post) orderedLane(lanes uint32) uint32 {
	if len(p.RecordKey) == 0 {
		return uint32(xxhash.Sum64String(p.Topic) % uint64(lanes))
	}
	return uint32(xxhash.Sum64(p.RecordKey) % uint64(lanes))
}

// plain reports whether the post has only what Forebay 0.3 knows.
func (p *Post) plain() bool { return p.RecordKeys == nil && len(p.Headers) == 0 }

// fits reports whether a frame and a block can hold the post. A header needs a name, so that the
// size also bounds the number of headers in all records.
func (p *Post) fits() bool {
	return len(p.Values) > 0 && len(p.Values) <= maxRecords && p.size() <= MaxBodyBytes &&
		len(p.RecordKey) <= maxRecordKey && (p.RecordKeys == nil || len(p.RecordKeys) == len(p.Values)) &&
		len(p.Headers) <= maxHeaders && !slices.ContainsFunc(p.Headers, func(h record.Header) bool { return len(h.Key) == 0 }) &&
		p.Receiver != "" && len(record.LogTopic(p.Receiver, p.Topic)) <= record.MaxTopic
}

func unfit() Answer {
	return failure(Unavailable, 0, "the records, including their keys and headers, are too large for the log: send less data per request")
}

// answerBy answers a post whose key has a receipt in a lane.
func (p *Post) answerBy(receipt record.Receipt, lane uint32) Answer {
	if receipt.Digest != p.Digest {
		return failure(KeyInUse, 0, "this Idempotency-Key was already used for different records or a different topic: use a unique key for each request")
	}
	return Answer{Outcome: Repeated, Partition: int32(lane), First: receipt.First}
}

// size counts the keys, headers and values of the records, in bytes.
func (p *Post) size() int {
	n := len(p.RecordKey)
	for _, h := range p.Headers {
		n += len(h.Key) + len(h.Value)
	}
	n *= len(p.Values)
	for _, k := range p.RecordKeys {
		n += len(k)
	}
	for _, v := range p.Values {
		n += len(v)
	}
	return n
}

// Outcome is what became of a post. Nodes exchange the numbers: add new ones only at the end.
type Outcome uint8

// The outcomes. All but Stored, Repeated and Unknown mean that this attempt stored nothing.
const (
	// Unknown means that the records may be in the log, or may still get there.
	Unknown Outcome = iota
	// Stored means that a majority has synced the records.
	Stored
	// Repeated means that an earlier post with this key was stored.
	Repeated
	// KeyInUse means that an earlier post with this key had other records.
	KeyInUse
	// Limited means that a rate or the number of keys is at its limit.
	Limited
	// Unavailable means that the lane takes nothing at present, for example because it is full.
	Unavailable
	// NoLeader means that no leader was reached that can take the post yet. Another attempt may
	// find one.
	NoLeader
)

// Answer reports an outcome.
type Answer struct {
	Outcome Outcome
	// Partition and First name the first record, for Stored and Repeated.
	Partition int32
	First     int64
	// RetryAfter is how long the client should wait, if that is known.
	RetryAfter time.Duration
	// Reason is written for the client.
	Reason string
}

func failure(o Outcome, wait time.Duration, format string, args ...any) Answer {
	return Answer{Outcome: o, RetryAfter: wait, Reason: fmt.Sprintf(format, args...)}
}
