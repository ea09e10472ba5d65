package s3store

import (
	"context"
	"io"

	"github.com/minio/minio-go/v7"

	"forebay/internal/readback"
	"forebay/sinks/internal/storekind"
)

var _ readback.Folder = (*Bucket)(nil)

// Walk implements readback.Folder.
func (b *Bucket) Walk(ctx context.Context, each func(name string) error) error {
	return storekind.Walk(ctx, b, each)
}

// OpenFile implements readback.Folder.
func (b *Bucket) OpenFile(ctx context.Context, name string) (readback.Content, int64, error) {
	body, info, _, err := b.client.GetObject(ctx, b.name, b.folder+name, minio.GetObjectOptions{})
	if err != nil {
		return nil, 0, storekind.AsNotExist(b.translate(err))
	}
	return &storekind.Download{Size: info.Size, Body: body, Open: func(offset, length int64) (io.ReadCloser, error) {
		return b.OpenRange(ctx, name, offset, length)
	}}, info.Size, nil
}

// OpenRange implements [storekind.RangeReader].
func (b *Bucket) OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	var options minio.GetObjectOptions
	if err := options.SetRange(offset, offset+length-1); err != nil {
		return nil, err
	}
	part, _, _, err := b.client.GetObject(ctx, b.name, b.folder+name, options)
	return part, b.translate(err)
}
