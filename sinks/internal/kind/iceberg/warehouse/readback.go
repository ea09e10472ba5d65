package warehouse

import (
	"context"
	"errors"
	"os"

	"forebay/internal/readback"
)

// Open opens a file of any size for reading. It gives fs.ErrNotExist for a missing one.
func (f *Files) Open(ctx context.Context, location string) (content readback.Content, size int64, err error) {
	in, name, err := f.find(ctx, location)
	if err != nil {
		return nil, 0, err
	}
	return in.open(ctx, name)
}

func (local) open(_ context.Context, path string) (readback.Content, int64, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, 0, err
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	return file, info.Size(), nil
}

func (r remote) open(ctx context.Context, name string) (readback.Content, int64, error) {
	folder, ok := r.store.(readback.Folder)
	if !ok {
		return nil, 0, errors.New("this kind of store cannot be read back")
	}
	return folder.OpenFile(ctx, name)
}
