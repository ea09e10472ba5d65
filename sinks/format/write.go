package format

import (
	"context"
	"io"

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
// It returns the refusals in order. It may read the batch several times. The rows and the refusals
// are the same on any number of cores. The bytes of compressed files, Parquet and Avro may differ.
//
// It calls create and the files from the caller's goroutine. After an error some files may not be
// closed, and the caller discards all of them.
func (f *Format) Write(ctx context.Context, b *record.Batch, create Create) ([]record.Refusal, error) {
	return f.WriteDraft(ctx, b, create, nil)
}

// WriteDraft is Write for a caller that can start again. discard drops all files that create has
// made so far, closed or not, and their names may then be used again.
//
// It gives the same columns, rows and refusals as Write. But if Parquet's columns follow the records'
// schemas, Write maps each record twice, and WriteDraft usually once.
func (f *Format) WriteDraft(ctx context.Context, b *record.Batch, create Create, discard func() error) ([]record.Refusal, error) {
	if f.following != nil && !f.followsAvro() {
		return f.writeFollowing(ctx, b, create, discard)
	}
	return f.writeBatch(ctx, b, target{create: create}, plan{})
}

// target has either create or spools.
type target struct {
	create Create
	spools *spools
}

func (f *Format) writeBatch(ctx context.Context, b *record.Batch, to target, p plan) ([]record.Refusal, error) {
	t := f.takeTools()
	defer f.giveTools(t) // they hold nothing that an unfinished file uses
	w := &writing{files: f.newFiles(t, to.create), reading: reading{plan: p}}
	w.spools = to.spools
	w.sealing = f.newQueue(ctx, func(j *job) error { return w.write(j.part, &j.rows) })
	defer w.sealing.close()
	for done := false; !done; {
		w.pass++
		err := w.read(ctx, b)
		if err == nil {
			done, err = w.endPass()
		}
		if err != nil {
			return nil, err
		}
	}
	if w.overflow > 0 {
		f.noteOverflow(ctx, b.ID, w.overflow)
	}
	return w.refusals.List(), nil
}

// writing is one call of Write. It turns records into rows, and gives those to its files.
type writing struct {
	*files
	refusals sinks.Refusals
	reading  reading
	// unsorted holds the rows of one record, if there is a path.
	unsorted chunk
	folder   []byte
}

// read reads the batch once.
func (w *writing) read(ctx context.Context, b *record.Batch) error {
	if w.pass > 1 {
		w.reading.wanted = w.writesNow
	}
	w.encoder.begin(w.reading)
	defer w.encoder.end(ctx)
	var err error
	if w.clone != nil && w.sealing.limit > 0 {
		err = w.readSliced(ctx, b)
	} else {
		err = w.each(ctx, b, func(rec *record.Record) error { return w.take(ctx, rec) })
	}
	if err == nil && w.pass == 1 && w.following != nil {
		err = w.confirmColumns()
	}
	if err == nil {
		record.NoteFindings(ctx, &w.encoder.misfits)
		w.reportUnstored(w.encoder.unstored)
	}
	return err
}

// each skips the records of other readings, if their folders are known without the mapping.
func (w *writing) each(ctx context.Context, b *record.Batch, take func(*record.Record) error) error {
	if w.pass == 1 || w.table != nil || w.followsAvro() || w.path.UsesColumns() {
		return b.Read(ctx, take)
	}
	return b.Read(ctx, func(rec *record.Record) error {
		if !w.needs(rec) {
			return nil
		}
		return take(rec)
	})
}

func (w *writing) needs(rec *record.Record) bool {
	var refused error
	w.folder, refused = w.path.Append(w.folder[:0], &sinks.Row{Record: rec})
	return refused == nil && w.writesNow(w.folder)
}

// take handles one record in the caller's goroutine.
func (w *writing) take(ctx context.Context, rec *record.Record) error {
	w.sawLarge = w.sawLarge || rec.Size() >= record.LargeBytes
	into := &w.unsorted
	if w.whole != nil {
		into = &w.whole.rows
	}
	switch refused, err := w.encoder.add(ctx, rec, into); {
	case err != nil:
		return err
	case refused != nil:
		return w.refuse(rec, refused)
	case w.whole != nil:
		return w.wholeGrown()
	}
	if refused := w.excludes(into); refused != nil {
		into.reset()
		if w.reading.guessed { // the encoder has counted the record's fields
			return errOtherColumns
		}
		return w.refuse(rec, refused)
	}
	return w.sort(into)
}

// refuse notes a refusal. Later readings meet the same ones again.
func (w *writing) refuse(rec *record.Record, reason error) error {
	if w.pass > 1 {
		return nil
	}
	return w.refusals.Add(rec, reason)
}
