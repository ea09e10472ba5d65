package sqlsink

import (
	"fmt"
	"strings"

	"forebay/internal/readback"
)

// maxFilledBlocks bounds a filledCells to about 30 MB.
const maxFilledBlocks = 1 << 19

// filledCells tells an audit which records fill a column that has a default. Only their values
// are compared, because a default such as now() cannot be computed again.
type filledCells struct {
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

// add notes whether a record fills a column. The first record of an offset decides for all.
func (f *filledCells) add(s readback.Stream, offset int64, column int, filled bool) error {
	block, bit := blockOf(column, offset)
	bits, known := f.streams[s][block]
	switch {
	case bits.filled&bit != 0 && !filled:
		return fmt.Errorf("two records have the offset %d, and only one fills a column with a default: audit the later batches with --since", offset)
	case bits.seen&bit != 0, !known && f.full():
		return nil
	case !known:
		f.blocks++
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

func (f *filledCells) full() bool { return f.blocks == maxFilledBlocks }

// blank clears those of the columns that are not compared in a row.
func (f *filledCells) blank(s readback.Stream, offset int64, columns []int, values []Value) {
	for _, column := range columns {
		if block, bit := blockOf(column, offset); f.streams[s][block].filled&bit == 0 {
			values[column] = Value{}
		}
	}
}
