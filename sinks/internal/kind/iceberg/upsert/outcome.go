package upsert

import (
	"encoding/binary"

	"github.com/apache/iceberg-go"
)

// maxHashes bounds the keys that an outcome remembers. With more, any new file may match.
const maxHashes = 2 << 20

const hashBytes = 8

// Outcome is what a batch does to a snapshot. It is right for any other snapshot in which the
// batch's keys have the same rows.
type Outcome struct {
	Data []iceberg.DataFile
	// Matches has an entry for the location of each file with a key of the batch, even in a deleted row.
	Matches map[string]*Matches
	// Repeats counts the keys that had several stored rows.
	Repeats int

	hashes   []uint64
	manyKeys bool
}

func (o *Outcome) matchesIn(location string) *Matches {
	if o.Matches[location] == nil {
		o.Matches[location] = new(Matches)
	}
	return o.Matches[location]
}

// ReplacesRows reports whether some stored row is to be deleted.
func (o *Outcome) ReplacesRows() bool {
	for _, m := range o.Matches {
		if !m.Replaced.Empty() {
			return true
		}
	}
	return false
}

func (o *Outcome) remember(hash uint64) {
	if len(o.hashes) == maxHashes {
		o.hashes, o.manyKeys = nil, true
	}
	if !o.manyKeys {
		o.hashes = append(o.hashes, hash)
	}
}

// memory returns the bytes of the matched positions and of the hashes.
func (o *Outcome) memory() int {
	bytes := hashBytes * cap(o.hashes)
	for _, m := range o.Matches {
		bytes += cap(m.Replaced.steps) + cap(m.Spared.steps)
	}
	return bytes
}

// Matches has the rows of one file that have a key of the batch.
type Matches struct {
	// Replaced are to be deleted. Spared stay, as for their newer version.
	Replaced, Spared Positions
}

// Positions lists rows by their distances, each of which takes a byte or two.
type Positions struct {
	steps       []byte
	last, count int64
}

func (p *Positions) add(position int64) {
	p.steps = binary.AppendVarint(p.steps, position-p.last)
	p.last = position
	p.count++
}

// Count returns the number of positions.
func (p *Positions) Count() int64 { return p.count }

// Empty is true without a position.
func (p *Positions) Empty() bool { return len(p.steps) == 0 }

// All yields the positions in any order.
func (p *Positions) All(yield func(int64) bool) {
	var position int64
	for steps := p.steps; len(steps) > 0; {
		step, size := binary.Varint(steps)
		steps = steps[size:]
		position += step
		if !yield(position) {
			return
		}
	}
}

// Any tells whether some position passes a test.
func (p *Positions) Any(test func(int64) bool) bool {
	for position := range p.All {
		if test(position) {
			return true
		}
	}
	return false
}
