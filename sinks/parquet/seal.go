package parquet

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// Pages holds some rows, with all work done on them that needs no other rows.
type Pages struct {
	data       []byte
	pieces     []piece
	rows, size int
}

// span is a place in a buffer that may still move.
type span struct{ start, end int }

func (s span) in(data []byte) []byte { return data[s.start:s.end] }

// numberBytes is the size of a number in a piece.
const numberBytes = 2

// piece is what Pages has of one leaf. Varied values are a finished page. Others are numbered, and
// wait for the dictionary of their row group. The spans lie in Pages.data.
type piece struct {
	stats
	// plainBytes is the size of the values in the plain encoding.
	plainBytes int
	// repetitions and definitions have a byte for each level. definitions is empty without nulls.
	repetitions, definitions span

	numbered bool
	// distinct has each different value once. numbers has an index into these for each value.
	distinct, numbers span

	page  span
	sizes pageSizes
}

// Seal encodes and compresses the rows. c must not be used again.
func (c *Columns) Seal(codec Codec) (*Pages, error) {
	s := c.schema
	p, ok := s.idlePages.Get()
	if !ok {
		p = &Pages{pieces: make([]piece, len(s.leaves)), data: make([]byte, 0, min(c.sealedBytes, c.size)*9/8)}
	}
	p.data, p.rows, p.size = p.data[:0], c.rows, c.size
	e := s.takeEncoder(codec)
	defer s.giveEncoder(e)
	for i, leaf := range s.leaves {
		if err := p.addPiece(e, leaf, &c.leaves[i]); err != nil {
			return nil, fmt.Errorf("encoding column %q: %w", leaf.path[0], err)
		}
	}
	if cap(p.data) > 2*p.size+64<<10 { // a row group's memory is counted by the size of its rows
		p.data = bytes.Clone(p.data)
	}
	c.sealedBytes = len(p.data)
	c.release()
	return p, nil
}

func (p *Pages) keep(b []byte) span {
	p.data = append(p.data, b...)
	return span{len(p.data) - len(b), len(p.data)}
}

func (p *Pages) addPiece(e *encoder, c *column, b *leafBuffer) (err error) {
	x := &p.pieces[c.firstLeaf]
	*x = piece{stats: stats{rows: p.rows, values: len(b.definitions)}, plainBytes: len(b.values), repetitions: p.keep(b.repetitions)}
	if x.nulls = x.values - bytes.Count(b.definitions, []byte{c.defined}); x.nulls > 0 {
		x.definitions = p.keep(b.definitions)
	}
	if c.Type != Boolean {
		e.numbers, x.numbered = e.dictionary.numberPiece(e.numbers[:0], c, b.values)
	}
	if x.numbered && !c.isFloat() { // every NaN counts
		x.bound(c, e.dictionary.values)
	} else {
		x.bound(c, b.values)
	}
	if !x.numbered {
		start := len(p.data)
		p.data, x.sizes, err = e.appendPlainPage(p.data, c, b)
		x.page = span{start, len(p.data)}
		return err
	}
	x.distinct = p.keep(e.dictionary.values)
	data := p.data
	for _, n := range e.numbers {
		data = binary.LittleEndian.AppendUint16(data, uint16(n))
	}
	p.data, x.numbers = data, span{len(p.data), len(data)}
	return nil
}
