package audited

import (
	"fmt"
	"strings"

	"forebay/internal/readback"
)

// maxFilledBlocks bounds a Filled to about 30 MB.
const maxFilledBlocks = 1 << 19

// Filled tells an audit which records fill a column that has a default. Only their values
// are compared, because a default such as now() cannot be computed again. The zero value is ready
// to use.
type Filled struct {
	streams map[readback.Stream]map[cellBlock]cellBits
	blocks  int
}

// cellBlock is 64 offsets of one column. cellBits has a bit for each.
type (
	cellBlock struct {
		column int
		number int64
	}
	cellBits struct{ seen, filled uint64 }
)

func blockOf(column int, offset int64) (block cellBlock, bit uint64) {
	return cellBlock{column, offset >> 6}, 1 << (offset & 63)
}

// Add notes whether a record fills a column. The first record of an offset decides for all.
func (f *Filled) Add(s readback.Stream, offset int64, column int, filled bool) error {
	block, bit := blockOf(column, offset)
	bits, known := f.streams[s][block]
	switch {
	case bits.filled&bit != 0 && !filled:
		return fmt.Errorf("two records have offset %d, and only one of them has a value for a column with a default: use --since to audit only the later batches", offset)
	case bits.seen&bit != 0, !known && f.Full():
		return nil
	case !known:
		f.blocks++
	}
	if f.streams == nil {
		f.streams = map[readback.Stream]map[cellBlock]cellBits{}
	}
	if f.streams[s] == nil {
		s.Receiver, s.Topic = strings.Clone(s.Receiver), strings.Clone(s.Topic)
		f.streams[s] = map[cellBlock]cellBits{}
	}
	bits.seen |= bit
	if filled {
		bits.filled |= bit
	}
	f.streams[s][block] = bits
	return nil
}

// Full tells whether further records count as filling nothing.
func (f *Filled) Full() bool { return f.blocks == maxFilledBlocks }

// Has tells whether a column is compared in the rows of an offset.
func (f *Filled) Has(s readback.Stream, offset int64, column int) bool {
	block, bit := blockOf(column, offset)
	return f.streams[s][block].filled&bit != 0
}
