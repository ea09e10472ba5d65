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
// are the same on any number of cores. The bytes of compressed files and of Parquet may differ.
//
// It calls create and the files from the caller's goroutine. After an error some files may not be
// closed, and the caller discards all of them.
func (f *Format) Write(ctx context.Context, b *record.Batch, create Create) ([]record.Refusal, error) {
	return f.writeBatch(ctx, b, create, nil)
}

// writeBatch takes either create or spools.
func (f *Format) writeBatch(ctx context.Context, b *record.Batch, create Create, spools *spools) ([]record.Refusal, error) {
	t := f.takeTools()
	defer f.giveTools(t) // they hold nothing that an unfinished file uses
	w := &writing{files: f.newFiles(t, create)}
	w.spools = spools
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
	// wanted is that of the encoders in this reading.
	wanted func(folder []byte) bool
	// unsorted holds the rows of one record, if there is a path.
	unsorted chunk
	folder   []byte
}

// read reads the batch once.
func (w *writing) read(ctx context.Context, b *record.Batch) error {
	if w.pass > 1 {
		w.wanted = w.writesNow
	}
	w.encoder.begin(w.wanted)
	defer w.encoder.end(ctx)
	var err error
	if w.clone != nil && w.sealing.limit > 0 {
		err = w.readSliced(ctx, b)
	} else {
		err = w.each(ctx, b, func(rec *record.Record) error { return w.take(ctx, rec) })
	}
	if err == nil {
		record.NoteFindings(ctx, &w.encoder.misfits)
	}
	return err
}

// each skips the records of other readings, if their folders are known without the mapping.
func (w *writing) each(ctx context.Context, b *record.Batch, take func(*record.Record) error) error {
	if w.pass == 1 || w.table != nil || w.path.UsesColumns() {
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
	case w.excludes(into):
		into.reset()
		return w.refuse(rec, w.errOverflow())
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
