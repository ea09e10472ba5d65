package format

import (
	"bytes"
	"context"
	"errors"
	"io"

	"forebay/internal/record"
	"forebay/sinks/internal/fileview"
)

// writeAlone implements [fileview.Write].
func (f *Format) writeAlone(ctx context.Context, rec *record.Record) (files []fileview.File, refused, err error) {
	batch := &record.Batch{Read: func(_ context.Context, each func(*record.Record) error) error { return each(rec) }}
	refusals, err := f.Write(ctx, batch, func(file File) (io.WriteCloser, error) {
		content := new(bytes.Buffer)
		files = append(files, fileview.File{Name: f.Name(batch.ID, 0, file), Content: content})
		return inMemory{content}, nil
	})
	if len(refusals) > 0 {
		return nil, errors.New(refusals[0].Reason), err
	}
	return files, nil, err
}

type inMemory struct{ io.Writer }

func (inMemory) Close() error { return nil }
