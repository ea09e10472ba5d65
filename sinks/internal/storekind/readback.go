package storekind

import (
	"context"
	"errors"
	"io"
	"io/fs"

	"forebay/sinks/store"
)

// Walk does the work of [readback.Folder.Walk].
func Walk(ctx context.Context, folder store.Objects, each func(name string) error) error {
	for name, err := range folder.List(ctx, "") {
		if err == nil {
			err = each(name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// AsNotExist gives the error that [readback.Folder] wants for a missing file.
func AsNotExist(err error) error {
	if errors.Is(err, store.ErrNotFound) {
		return fs.ErrNotExist
	}
	return err
}

// Download is a file of a store, as a [readback.Content]. Reading from the start takes one
// request, and so does each ReadAt.
type Download struct {
	Size int64
	// Open reads a range of the file.
	Open func(offset, length int64) (io.ReadCloser, error)
	// Body is the whole file. With nil, the first Read opens it.
	Body io.ReadCloser
}

// RangeReader is a store that can read a part of a file with a single request.
type RangeReader interface {
	OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error)
}

// Read implements [io.Reader].
func (d *Download) Read(p []byte) (n int, err error) {
	if d.Body == nil {
		if d.Body, err = d.Open(0, d.Size); err != nil {
			return 0, AsNotExist(err)
		}
	}
	return d.Body.Read(p)
}

// ReadAt implements [io.ReaderAt].
func (d *Download) ReadAt(p []byte, at int64) (int, error) {
	want := min(int64(len(p)), d.Size-at)
	if want <= 0 {
		return 0, io.EOF
	}
	body, err := d.Open(at, want)
	if err != nil {
		return 0, AsNotExist(err)
	}
	defer func() { _ = body.Close() }()
	n, err := io.ReadFull(body, p[:want])
	if err == nil && n < len(p) {
		err = io.EOF
	}
	return n, err
}

// Close implements [io.Closer].
func (d *Download) Close() error {
	if d.Body == nil {
		return nil
	}
	return d.Body.Close()
}
