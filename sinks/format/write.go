package format

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
)

const (
	// ChunkBytes is the size from which encoded rows are passed on.
	ChunkBytes = 256 << 10
	// keepBytes bounds a buffer that is kept from one batch to the next.
	keepBytes = 4 << 20
	// maxOpen bounds the files that are open at a time. Each has buffers of some MiB.
	maxOpen = 4
	// waitingBytes bounds the rows that wait in memory for their file to be opened.
	waitingBytes = 32 << 20
)

// Create makes one file of a batch, hidden from consumers. Closing the file means that it is
// complete. After the file's Write has failed, it may still read its argument. That buffer is
// never reused.
type Create func(File) (io.WriteCloser, error)

// Write reads a batch through the mapping, and writes one file for each partition that has rows.
// It returns the refusals in order. It may read the batch several times.
//
// It calls create and the files from the caller's goroutine. After an error some files may not be
// closed, and the caller discards all of them.
func (f *Format) Write(ctx context.Context, b *record.Batch, create Create) ([]record.Refusal, error) {
	w := &writing{Format: f, tools: f.takeTools(), create: create, byFolder: map[string]*part{}}
	defer f.giveTools(w.tools) // they hold nothing that an unfinished file uses
	for w.pass = 1; ; w.pass++ {
		if err := b.Read(ctx, func(rec *record.Record) error { return w.take(ctx, rec) }); err != nil {
			return nil, err
		}
		done, err := w.endPass()
		if err != nil {
			return nil, err
		}
		if done {
			break
		}
	}
	if w.overflow > 0 {
		f.cfg.Logger.WarnContext(ctx, "the batch has too many partitions, so some records go to the default partition: raise maxPartitions, or use a coarser path",
			"batch", b.ID.String(), "max_partitions", f.cfg.Layout.MaxPartitions, "records", w.overflow)
	}
	return w.refusals.List(), nil
}

// part is one partition of a batch.
type part struct {
	File
	// rows holds encoded rows that are not yet in the file.
	rows []byte
	out  *output
	// pass is the reading that writes the file.
	pass int
	// want counts the rows of the first reading. got counts those of the reading that writes.
	want, got int
}

// writing is one call of Write.
type writing struct {
	*Format
	*tools
	create Create

	// pass counts the readings of the batch. The first one finds all partitions and refusals.
	pass     int
	parts    []*part
	byFolder map[string]*part
	open     []*part
	// waiting counts the memory of the parts that are not open.
	waiting  int
	refusals sinks.Refusals
	overflow int

	row             sinks.Row
	folder, scratch []byte
}

// take handles one record.
func (w *writing) take(ctx context.Context, rec *record.Record) error {
	if w.pass > 1 && !w.path.UsesColumns() { // skip the mapping for records of other passes
		w.row.Record = rec
		if p, _, err := w.find(); err != nil || p == nil || p.pass != w.pass {
			return nil //nolint:nilerr // the first reading has refused it
		}
	}
	keep, refused, err := w.apply(ctx, rec, &w.row)
	if err != nil {
		return err
	}
	if !keep {
		return w.refuse(rec, refused)
	}
	p, overflows, err := w.find()
	if err != nil {
		return w.refuse(rec, err)
	}
	if w.pass > 1 && (p == nil || p.pass != w.pass) {
		return nil
	}
	if p != nil && p.pass != w.pass { // a later reading writes the row, and this one checks it
		if w.scratch, err = w.encode(w.scratch[:0]); err != nil {
			return w.refuse(rec, err)
		}
		w.count(p, overflows)
		return nil
	}
	var rows []byte
	first := p == nil || p.got == 0
	if first {
		rows = w.begin()
	} else {
		rows = p.rows
	}
	longer, err := w.encode(rows)
	if err != nil {
		if first { // a file must not begin without a row
			w.keep(rows)
		}
		return w.refuse(rec, err)
	}
	if p == nil {
		p = w.add()
	}
	w.count(p, overflows)
	return w.grown(p, longer)
}

// refuse notes a refusal, if there is a reason. Later readings meet the same ones again.
func (w *writing) refuse(rec *record.Record, reason error) error {
	if reason == nil || w.pass > 1 {
		return nil
	}
	return w.refusals.Add(rec, reason)
}

func (w *writing) encode(dst []byte) ([]byte, error) {
	if w.schema != nil {
		return w.schema.Append(dst, &w.row)
	}
	return w.lines.Append(dst, &w.row)
}

// begin returns a buffer with the file's header, if the format has one.
func (w *writing) begin() (rows []byte) {
	rows, _ = pop(&w.buffers)
	if w.lines != nil {
		rows = w.lines.Header(rows)
	}
	return rows
}

// find returns the part of the current row, or nil if it has none yet. It leaves the part's folder
// in w.folder. overflows is true if the row's own folder would exceed MaxPartitions.
func (w *writing) find() (p *part, overflows bool, err error) {
	if w.path == nil {
		return w.byFolder[""], false, nil
	}
	if w.folder, err = w.path.Append(w.folder[:0], &w.row); err != nil {
		return nil, false, err
	}
	if p = w.byFolder[string(w.folder)]; p != nil || len(w.parts) < w.cfg.Layout.MaxPartitions {
		return p, false, nil
	}
	w.folder, err = w.path.Append(w.folder[:0], nil)
	return w.byFolder[string(w.folder)], true, err
}

func (w *writing) add() *part {
	p := &part{File: File{Folder: string(w.folder), Number: len(w.parts) + 1}, pass: 1}
	w.parts, w.byFolder[p.Folder] = append(w.parts, p), p
	return p
}

func (w *writing) count(p *part, overflows bool) {
	if w.pass > 1 {
		return
	}
	p.want++
	if overflows {
		w.overflow++
	}
}

// grown is called with a part's buffer after a row was appended to it. It writes the rows, keeps
// them in memory, or defers the whole part to the next reading.
func (w *writing) grown(p *part, rows []byte) error {
	p.got++
	if p.out == nil {
		w.waiting += cap(rows) - cap(p.rows)
	}
	p.rows = rows
	if p.out == nil {
		full := w.waiting > w.waitingBytes
		switch {
		case len(w.open) < maxOpen && (full || len(rows) >= ChunkBytes || w.path == nil):
			if err := w.openPart(p); err != nil {
				return err
			}
		case full:
			w.waiting -= cap(rows)
			p.rows, p.got, p.pass = nil, 0, w.pass+1
			return nil
		default:
			return nil
		}
	}
	if len(rows) < ChunkBytes {
		return nil
	}
	return w.flush(p)
}

func (w *writing) openPart(p *part) error {
	file, err := w.create(p.File)
	if err != nil {
		return err
	}
	w.waiting -= cap(p.rows)
	w.open = append(w.open, p)
	p.out, err = w.newOutput(file, w.tools)
	return err
}

// flush passes a part's rows on. If the row groups have grown too large, the largest ones end.
func (w *writing) flush(p *part) error {
	if len(p.rows) > 0 {
		if _, err := p.out.rows.Write(p.rows); err != nil {
			return err
		}
	}
	if p.rows = p.rows[:0]; cap(p.rows) > keepBytes {
		p.rows = nil
	}
	for w.schema != nil {
		held := 0
		for _, p := range w.open {
			held += p.out.held()
		}
		if held < int(w.cfg.Layout.RowGroupBytes) {
			break
		}
		largest := slices.MaxFunc(w.open, func(a, b *part) int { return cmp.Compare(a.out.held(), b.out.held()) })
		if err := largest.out.parquet.Flush(); err != nil {
			return err
		}
	}
	return nil
}

// endPass ends the files of this reading: first the open ones, then the waiting ones in turn.
func (w *writing) endPass() (done bool, err error) {
	for len(w.open) > 0 {
		if err := w.finishLast(); err != nil {
			return false, err
		}
	}
	done = true
	for _, p := range w.parts {
		switch {
		case p.pass > w.pass:
			done = false
		case p.got != p.want:
			return false, fmt.Errorf("one reading of the batch gave %d rows for a partition, and the next gave %d: please report this", p.want, p.got)
		case p.rows != nil:
			if err := w.openPart(p); err != nil {
				return false, err
			}
			if err := w.finishLast(); err != nil {
				return false, err
			}
		}
	}
	return done, nil
}

// finishLast ends the file that was opened last.
func (w *writing) finishLast() error {
	p := w.open[len(w.open)-1]
	if err := w.flush(p); err != nil {
		return err
	}
	if err := p.out.close(w.tools); err != nil {
		return err
	}
	w.keep(p.rows)
	w.open, p.out, p.rows = w.open[:len(w.open)-1], nil, nil
	return nil
}
