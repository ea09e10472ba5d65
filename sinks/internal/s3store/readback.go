package s3store

import (
	"context"
	"errors"
	"io"
	"io/fs"

	"github.com/minio/minio-go/v7"

	"forebay/internal/readback"
	"forebay/sinks/store"
)

var _ readback.Folder = (*Bucket)(nil)

// Walk implements readback.Folder.
func (b *Bucket) Walk(ctx context.Context, each func(name string) error) error {
	for name, err := range b.List(ctx, "") {
		if err == nil {
			err = each(name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// OpenFile implements readback.Folder. Reading from the start takes one request, and so does each
// ReadAt.
func (b *Bucket) OpenFile(ctx context.Context, name string) (readback.Content, int64, error) {
	get := func(options minio.GetObjectOptions) (io.ReadCloser, int64, error) {
		body, info, _, err := b.client.GetObject(ctx, b.name, b.folder+name, options)
		if err = b.translate(err); errors.Is(err, store.ErrNotFound) {
			err = fs.ErrNotExist
		}
		return body, info.Size, err
	}
	body, size, err := get(minio.GetObjectOptions{})
	if err != nil {
		return nil, 0, err
	}
	return &download{ReadCloser: body, size: size, get: get}, size, nil
}

type download struct {
	io.ReadCloser
	size int64
	get  func(minio.GetObjectOptions) (io.ReadCloser, int64, error)
}

func (d *download) ReadAt(p []byte, at int64) (int, error) {
	want := min(int64(len(p)), d.size-at)
	if want <= 0 {
		return 0, io.EOF
	}
	var options minio.GetObjectOptions
	if err := options.SetRange(at, at+want-1); err != nil {
		return 0, err
	}
	body, _, err := d.get(options)
	if err != nil {
		return 0, err
	}
	defer func() { _ = body.Close() }()
	n, err := io.ReadFull(body, p[:want])
	if err == nil && n < len(p) {
		err = io.EOF
	}
	return n, err
}
