package state

import (
	"errors"
	"fmt"

	"forebay/internal/record"
)

// ErrLayout says that entries of the log do not match the state. One of the two is damaged.
var ErrLayout = errors.New("the log entries do not match the layout recorded in the state")

// Layout says which log entries make up a batch. They are the entries in Early, and those from
// FirstIndex to LastIndex that Skip does not list.
//
// The blocks come in the order of their indexes. A large block stands at the place of its last
// part. Every part among these entries belongs to a block that is complete in this batch.
type Layout struct {
	FirstIndex, LastIndex uint64
	// Skip lists refused blocks and parts, parts of abandoned blocks, and parts of blocks that a
	// later batch completes. It is ascending.
	Skip []uint64
	// Early lists the parts that came before an earlier cut. It is ascending and below FirstIndex.
	Early []uint64
	// Parcels lists the batch's letters, for all sinks. A sink gets its own after the blocks.
	Parcels []Parcel
}

// Fetch returns the data of a log entry, or nil for one of Raft's own entries. The bytes need to
// stay valid only until the next call.
type Fetch func(index uint64) ([]byte, error)

// Blocks calls fn for each block of the batch, in order. fn also gets the index of the block's
// entry, or the indexes of its parts. Both arguments are valid only during the call.
//
// Blocks holds one entry in memory, and the parts of incomplete large blocks. An error of fetch or
// fn ends the read and is returned unchanged.
func (l Layout) Blocks(fetch Fetch, fn func(indexes []uint64, block []byte) error) error {
	r := layoutReader{fn: fn, joining: map[topicPartition]*joining{}}
	for _, i := range l.Early {
		if err := fetch.visit(i, r.take); err != nil {
			return err
		}
	}
	if err := l.each(fetch, r.take); err != nil {
		return err
	}
	for p := range r.joining {
		return fmt.Errorf("%w: a large block of %q/%d in entries %d to %d is incomplete", ErrLayout, p.topic, p.partition, l.FirstIndex, l.LastIndex)
	}
	return nil
}

// errPart ends a read at the first part of a large block.
var errPart = errors.New("part of a large block")

// WholeBlocks is Blocks for the open batch. It stops at the first part of a large block, because
// only the cut decides whether that part belongs to the batch. part reports such a stop. next is
// the first unread index, for [Layout.From].
func (l Layout) WholeBlocks(fetch Fetch, fn func(block []byte) error) (next uint64, part bool, err error) {
	next = l.LastIndex + 1
	err = l.each(fetch, func(index uint64, entry []byte) error {
		switch entry[0] {
		case record.TagPart:
			next = index
			return errPart
		case record.TagBlock:
			return fn(entry)
		}
		return nil
	})
	if errors.Is(err, errPart) {
		return next, true, nil
	}
	return next, false, err
}

// each calls fn for the entries from FirstIndex to LastIndex. It leaves out those in Skip and
// Raft's own.
func (l Layout) each(fetch Fetch, fn func(index uint64, entry []byte) error) error {
	skip := l.Skip
	for i := l.FirstIndex; i <= l.LastIndex; i++ {
		for len(skip) > 0 && skip[0] < i {
			skip = skip[1:]
		}
		if len(skip) > 0 && skip[0] == i {
			continue
		}
		if err := fetch.visit(i, fn); err != nil {
			return err
		}
	}
	return nil
}

// visit fetches an entry and calls fn with it, unless it is one of Raft's own.
func (f Fetch) visit(index uint64, fn func(index uint64, entry []byte) error) error {
	entry, err := f(index)
	if err != nil || len(entry) == 0 {
		return err
	}
	return fn(index, entry)
}

// From returns the rest of a batch that WholeBlocks has read up to next.
func (l Layout) From(next uint64) Layout {
	l.FirstIndex = max(l.FirstIndex, next)
	return l
}

type topicPartition struct {
	topic     string
	partition int32
}

// joining is a large block that is being put together. Its first partition identifies it, because
// no two unfinished blocks share a partition.
type joining struct {
	indexes []uint64
	joiner  record.Joiner
}

type layoutReader struct {
	fn      func(indexes []uint64, block []byte) error
	joining map[topicPartition]*joining
	one     [1]uint64
	// spare is the memory of the last joined block, which the next one reuses.
	spare []byte
}

func (r *layoutReader) take(index uint64, entry []byte) error {
	switch entry[0] {
	case record.TagBlock:
		r.one[0] = index
		return r.fn(r.one[:], entry)
	case record.TagPart:
		return r.join(index, entry)
	}
	return nil
}

func (r *layoutReader) join(index uint64, part []byte) error {
	sum, err := record.ParseSummary(part)
	if err != nil {
		return fmt.Errorf("%w: entry %d: %w", ErrLayout, index, err)
	}
	if len(sum.Spans) == 0 {
		return fmt.Errorf("%w: entry %d is a block part without spans", ErrLayout, index)
	}
	at := topicPartition{sum.Spans[0].Topic, sum.Spans[0].Partition}
	j := r.joining[at]
	if j == nil {
		j = &joining{}
		j.joiner.Use(r.spare)
		r.joining[at], r.spare = j, nil
	}
	j.indexes = append(j.indexes, index)
	block, done, err := j.joiner.Add(part)
	if err != nil {
		return fmt.Errorf("%w: entry %d: %w", ErrLayout, index, err)
	}
	if !done {
		return nil
	}
	delete(r.joining, at)
	if cap(block) <= record.LargeBytes {
		r.spare = block
	}
	return r.fn(j.indexes, block)
}

// Block reads the block that holds a parked record. It may hold other records too, and may alias
// the bytes from fetch.
func (r ParkedRef) Block(fetch Fetch) ([]byte, error) {
	l := r.letter()
	return l.block(fetch, r.Copied || r.CopyOf != 0)
}

// block reads the block that holds a letter's record. copied says that its entries are copies.
func (l *Letter) block(fetch Fetch, copied bool) ([]byte, error) {
	var joiner record.Joiner
	var copies []byte
	for n, i := range l.Indexes {
		entry, err := fetch(i)
		if err != nil {
			return nil, err
		}
		if len(entry) == 0 {
			return nil, fmt.Errorf("%w: entry %d is empty", ErrLayout, i)
		}
		last := n == len(l.Indexes)-1
		switch {
		case copied:
			e, err := Decode(entry)
			if err != nil {
				return nil, fmt.Errorf("%w: entry %d: %w", ErrLayout, i, err)
			}
			c, ok := e.(Copy)
			if !ok || c.ID != l.CopyOf || int(c.Part) != n || int(c.Parts) != len(l.Indexes) {
				return nil, fmt.Errorf("%w: entry %d is not part %d of %d of a copy of parked record %d", ErrLayout, i, n, len(l.Indexes), l.CopyOf)
			}
			copies = append(copies, c.Data...)
			if !last {
				continue
			}
			if castagnoli(copies) != c.Checksum {
				return nil, fmt.Errorf("%w: checksum mismatch in the copy of parked record %d in entries %d", ErrLayout, l.CopyOf, l.Indexes)
			}
			return copies, nil
		case entry[0] == record.TagBlock && len(l.Indexes) == 1:
			return entry, nil
		case entry[0] == record.TagPart:
			block, done, err := joiner.Add(entry)
			if err != nil {
				return nil, fmt.Errorf("%w: entry %d: %w", ErrLayout, i, err)
			}
			if done != last {
				return nil, fmt.Errorf("%w: entries %d are not the parts of one block", ErrLayout, l.Indexes)
			}
			if done {
				return block, nil
			}
		default:
			return nil, fmt.Errorf("%w: entry %d does not contain a parked record", ErrLayout, i)
		}
	}
	return nil, fmt.Errorf("%w: the record %q/%d at offset %d has no entries", ErrLayout, l.Topic, l.Partition, l.Offset)
}
