package warehouse

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/storekind"
)

// Open opens a file of any size for reading. It gives fs.ErrNotExist for a missing one. ReadAt
// fetches only its range, and Read may hold the whole file in memory.
func (f *Files) Open(ctx context.Context, location string) (content readback.Content, size int64, err error) {
	in, name, err := f.find(ctx, location)
	if err != nil {
		return nil, 0, err
	}
	return in.open(ctx, name)
}

// OpenRanges is Open for a caller that knows the file's size and uses only ReadAt. In an object store,
// that saves the request which would begin to download the whole file.
func (f *Files) OpenRanges(ctx context.Context, location string, size int64) (readback.Content, error) {
	in, name, err := f.find(ctx, location)
	if err != nil {
		return nil, err
	}
	folder, _ := in.(remote)
	ranges, ok := folder.store.(storekind.RangeReader)
	if !ok {
		content, _, err := in.open(ctx, name)
		return content, err
	}
	open := func(offset, length int64) (io.ReadCloser, error) { return ranges.OpenRange(ctx, name, offset, length) }
	return &storekind.Download{Size: size, Open: open}, nil
}

func (local) open(ctx context.Context, path string) (readback.Content, int64, error) {
	var info os.FileInfo
	err := new(sinks.Stubborn).Do(ctx, func() (err error) {
		info, err = os.Stat(path)
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	open := func(offset, length int64) (io.ReadCloser, error) {
		part := make([]byte, length) // an abandoned read goes on writing into it
		if err := new(sinks.Stubborn).Do(ctx, func() error { return readRange(path, part, offset) }); err != nil {
			return nil, err
		}
		return io.NopCloser(bytes.NewReader(part)), nil
	}
	return &storekind.Download{Size: info.Size(), Open: open}, info.Size(), nil
}

func readRange(path string, into []byte, offset int64) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	_, err = file.ReadAt(into, offset)
	return cmp.Or(err, file.Close())
}

func (r remote) open(ctx context.Context, name string) (readback.Content, int64, error) {
	folder, ok := r.store.(readback.Folder)
	if !ok {
		return nil, 0, errors.New("this type of storage does not support reading files back")
	}
	return folder.OpenFile(ctx, name)
}
