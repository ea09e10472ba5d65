package bulk

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"slices"

	"github.com/cespare/xxhash/v2"

	"forebay/sinks"
)

// chunk holds consecutive records. It is one request, or one for each record.
type chunk struct {
	body   []byte
	items  []item
	target Target
	// targets has one for each item, if each is a request.
	targets []Target
}

func (c *chunk) targetOf(at int) Target {
	if c.targets != nil {
		return c.targets[at]
	}
	return c.target
}

// item is one record of a chunk.
type item struct {
	sinks.RecordID
	// seq is the record's own batch, and nth its place in the attempt's reading.
	seq uint64
	nth int64
	// Its bytes are body[from:to].
	from, to int
	// Only an included item is sent. The others hold their places, so that the chunks and the keys
	// of their halves stay as they were.
	presence sinks.Presence
}

// digest names records together with their bytes.
type digest [16]byte

// digestOf names the items from first to last.
func (c *chunk) digestOf(id *sinks.Identity, first, last int) digest {
	a, z, target := &c.items[first], &c.items[last], c.targetOf(first)
	text := make([]byte, 0, 256)
	for _, part := range [...]string{id.LogID, id.Sink, a.Topic, z.Topic, target.Path, target.Headers} {
		text = append(binary.AppendUvarint(text, uint64(len(part))), part...)
	}
	for _, part := range [...]uint64{
		uint64(id.Lane), id.Rewinds, a.seq, uint64(a.Partition), uint64(a.Offset), uint64(z.Partition), uint64(z.Offset),
		xxhash.Sum64(c.body[a.from:z.to]),
	} {
		text = binary.AppendUvarint(text, part)
	}
	sum := sha256.Sum256(text)
	return digest(sum[:])
}

// Piece is the part of a chunk that one request carries.
type Piece struct {
	chunk   *chunk
	id      *sinks.Identity
	results *results
	// at lists its items. They ascend, and may have holes.
	at []int
}

// Len counts the records.
func (p *Piece) Len() int { return len(p.at) }

// Target returns that of all records.
func (p *Piece) Target() Target { return p.chunk.targetOf(p.at[0]) }

// ID identifies one record.
func (p *Piece) ID(i int) sinks.RecordID { return p.chunk.items[p.at[i]].RecordID }

// Record returns the bytes of one record.
func (p *Piece) Record(i int) []byte {
	it := &p.chunk.items[p.at[i]]
	return p.chunk.body[it.from:it.to]
}

// Body returns the bytes of all records. The caller must not change them.
func (p *Piece) Body() (body []byte) {
	if first, last := p.at[0], p.at[len(p.at)-1]; last-first+1 == len(p.at) {
		return slices.Clip(p.chunk.body[p.chunk.items[first].from:p.chunk.items[last].to])
	}
	for i := range p.at {
		body = append(body, p.Record(i)...)
	}
	return body
}

// Key is the same whenever any node repeats this request, and differs for every other request.
func (p *Piece) Key() string {
	key := p.results.chunk
	if len(p.at) < len(p.chunk.items) {
		key = p.chunk.digestOf(p.id, p.at[0], p.at[len(p.at)-1])
	}
	return hex.EncodeToString(key[:])
}

// Take marks a record as taken by the server.
func (p *Piece) Take(i int) { p.results.states[p.at[i]] = taken }

// Reject marks a record as one that the server will never take.
func (p *Piece) Reject(i int, reason error) { p.results.reject(p.at[i], reason) }

// Fail notes that the server has answered one record with an [Unexplained] error. The record stays
// unanswered, and Send must return an error with that verdict, unless it has another.
func (p *Piece) Fail(i int, reason error) { p.results.fail(p.at[i], reason) }

// part returns the records from one index up to another.
func (p *Piece) part(from, to int) *Piece { return &Piece{p.chunk, p.id, p.results, p.at[from:to]} }

// unanswered returns the records that are still to be sent.
func (p *Piece) unanswered() *Piece {
	return p.without(func(at int) bool {
		return p.results.states[at] != unanswered || p.chunk.items[at].presence != sinks.Included
	})
}

// without leaves out items by their index in the chunk.
func (p *Piece) without(drop func(at int) bool) *Piece {
	if !slices.ContainsFunc(p.at, drop) {
		return p
	}
	return &Piece{p.chunk, p.id, p.results, slices.DeleteFunc(slices.Clone(p.at), drop)}
}
