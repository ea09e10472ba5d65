package format

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"

	"forebay/sinks/internal/avrorows"
)

// part is one partition of a batch.
type part struct {
	File
	// schema is nil unless each Avro file has its own.
	schema *avrorows.Schema
	// rows are not yet in the file.
	rows chunk
	out  *output
	// pass is the reading that writes the file. It only grows.
	pass atomic.Int32
	// want counts the rows of the first reading. got counts those of the reading that writes.
	want, got int
}

// files sorts the rows of one batch into its files, within the bounds of memory.
type files struct {
	*Format
	*tools
	create Create
	// spools takes the place of create in a table.
	spools *spools
	// sealing holds the chunks that other cores seal. They come before the rows of their parts.
	sealing *queue

	// pass counts the readings of the batch. The first one finds all partitions and refusals.
	pass int32
	// whole is the only part if there is no path. It is not among parts.
	whole    *part
	parts    []*part
	byFolder map[string]*part
	open     []*part
	// schemas has the IDs of the parts' Avro schemas.
	schemas map[string]bool
	// waiting counts the memory of the parts that are not open.
	waiting int
	// overflow counts the rows that went to defaultFolder because of MaxPartitions.
	overflow      int
	defaultFolder []byte
}

func (f *Format) newFiles(t *tools, create Create) *files {
	s := &files{Format: f, tools: t, create: create, byFolder: map[string]*part{}, schemas: map[string]bool{}}
	if f.path != nil {
		s.defaultFolder, _ = f.path.Append(nil, nil) // Parse has tried it
	}
	if f.Splits() {
		return s
	}
	s.whole = &part{File: File{Number: 1}}
	s.whole.rows.bytes, _ = pop(&t.buffers)
	return s
}

// find returns the part of a folder, or nil if it has none yet. overflows is true if the folder
// would exceed MaxPartitions, so that the default one takes its place.
func (s *files) find(folder []byte) (p *part, overflows bool) {
	if p = s.byFolder[string(folder)]; p != nil || len(s.parts) < s.cfg.Layout.MaxPartitions {
		return p, false
	}
	return s.byFolder[string(inFolder(s.defaultFolder, folder))], true
}

// writesNow tells whether this reading still writes a folder. Only the first reading adds parts,
// so any goroutine may ask during a later one.
func (s *files) writesNow(folder []byte) bool {
	p, _ := s.find(folder)
	return p != nil && p.pass.Load() == s.pass
}

// addChunk takes the rows of a slice out of c.
func (s *files) addChunk(c *chunk) error {
	p := s.whole
	switch {
	case p == nil:
		return s.sort(c)
	case !c.sealed:
		p.rows.take(c)
		return s.wholeGrown()
	}
	if err := s.openPart(p); err != nil {
		return err
	}
	if err := s.flush(p); err != nil {
		return err
	}
	return s.write(p, c)
}

// sort moves each row of c to its part.
func (s *files) sort(c *chunk) error {
	var start rowEnd
	for _, end := range c.ends {
		if p := s.count(c.folders[start.folder:end.folder], end.schema); p != nil && p.pass.Load() == s.pass {
			if err := s.addRow(p, c.bytes[start.row:end.row]); err != nil {
				return err
			}
		}
		start = end
	}
	c.reset()
	if len(s.parts) > MaxTablePartitions {
		return ErrPartitions
	}
	return nil
}

// count returns the part for a row. The first reading counts the row, and adds a missing part.
func (s *files) count(folder []byte, schema *avrorows.Schema) *part {
	p, overflows := s.find(folder)
	if s.pass > 1 {
		return p
	}
	if overflows {
		folder = inFolder(s.defaultFolder, folder)
		s.overflow++
	}
	if p == nil {
		p = &part{File: s.fileOf(string(folder), len(s.parts)+1), schema: schema}
		p.pass.Store(1)
		s.parts, s.byFolder[string(folder)] = append(s.parts, p), p
		if schema != nil {
			s.schemas[schema.ID] = true
		}
	}
	p.want++
	return p
}

// addRow writes a row, keeps it in memory, or defers its whole part to the next reading.
func (s *files) addRow(p *part, row []byte) error {
	rows := &p.rows
	before := cap(rows.bytes)
	p.got++
	if p.got == 1 {
		rows.bytes, _ = pop(&s.buffers)
	}
	rows.bytes = append(rows.bytes, row...)
	if p.out != nil {
		return s.grown(p)
	}
	s.waiting += cap(rows.bytes) - before
	switch full := s.waiting > s.waitingBytes; {
	case len(s.open) < s.maxOpen && (full || len(rows.bytes) >= ChunkBytes):
		return s.grown(p)
	case full:
		s.waiting -= cap(rows.bytes)
		p.rows, p.got = chunk{}, 0
		p.pass.Add(1)
	}
	return nil
}

// wholeGrown is called after a record, if there is no path. No file begins without a row.
func (s *files) wholeGrown() error {
	if s.whole.rows.size() == 0 {
		return nil
	}
	return s.grown(s.whole)
}

// grown opens a part, and passes its rows on if they are enough.
func (s *files) grown(p *part) error {
	if err := s.openPart(p); err != nil || p.rows.size() < s.share() {
		return err
	}
	if !s.seals() || p.rows.size() > s.sealBytes+s.chunkBytes {
		return s.flush(p)
	}
	j, err := s.sealing.take()
	if err != nil {
		return err
	}
	if j == nil {
		return s.flush(p)
	}
	j.part = p
	if len(s.open) > maxOpen { // so many parts must not each get a job's large buffer
		j.rows.take(&p.rows)
	} else {
		j.rows, p.rows = p.rows, j.rows
	}
	s.sealing.start(j, func() error { return s.seal(&j.rows) })
	return nil
}

// openPart creates a part's file, unless it is open.
func (s *files) openPart(p *part) error {
	if p.out != nil {
		return nil
	}
	if s.spools != nil {
		return s.openSpool(p)
	}
	file, err := s.create(p.File)
	if err != nil {
		return err
	}
	s.waiting -= cap(p.rows.bytes)
	s.open = append(s.open, p)
	p.out, err = s.newOutput(file, p.schema, s.tools)
	return err
}

// flush passes all of a part's rows on.
func (s *files) flush(p *part) error {
	if err := s.sealing.drain(); err != nil || p.rows.size() == 0 {
		return err
	}
	return s.write(p, &p.rows)
}

// write empties c into a part's file. If the row groups have grown too large, the largest end.
func (s *files) write(p *part, c *chunk) error {
	if err := s.seal(c); err != nil {
		return err
	}
	if err := p.out.write(c); err != nil {
		return err
	}
	c.reset()
	for s.cfg.Format == Parquet {
		held := 0
		for _, p := range s.open {
			held += p.out.held()
		}
		if held < int(s.cfg.Layout.RowGroupBytes) {
			break
		}
		largest := slices.MaxFunc(s.open, func(a, b *part) int { return cmp.Compare(a.out.held(), b.out.held()) })
		largest.out.groups++
		if err := largest.out.parquet.Flush(); err != nil {
			return err
		}
	}
	if s.spools != nil {
		return s.spools.roll(s.open)
	}
	return nil
}

// endPass ends the files of this reading: first the open ones, then the waiting ones in turn.
func (s *files) endPass() (done bool, err error) {
	for len(s.open) > 0 {
		if err := s.finishLast(); err != nil {
			return false, err
		}
	}
	done = true
	for _, p := range s.parts {
		switch {
		case p.pass.Load() > s.pass:
			done = false
		case p.got != p.want:
			return false, fmt.Errorf("one read of the batch returned %d rows for a partition, but the next read returned %d: please report this bug", p.want, p.got)
		case p.rows.size() > 0:
			if err := s.openPart(p); err != nil {
				return false, err
			}
			if err := s.finishLast(); err != nil {
				return false, err
			}
		}
	}
	return done, nil
}

// finishLast ends the file that was opened last.
func (s *files) finishLast() error {
	p := s.open[len(s.open)-1]
	if err := s.flush(p); err != nil {
		return err
	}
	if err := p.out.close(s.tools); err != nil {
		return err
	}
	s.keep(p.rows.bytes)
	s.open, p.out, p.rows = s.open[:len(s.open)-1], nil, chunk{}
	return nil
}
