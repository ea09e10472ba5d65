package cloud

import (
	"context"
	"fmt"
	"io"

	"forebay/internal/readback"
	"forebay/sinks/internal/storekind"
)

// OpenFile does the work of [readback.Folder.OpenFile], given the request for the whole file.
func (c *Client) OpenFile(ctx context.Context, whole Request) (readback.Content, int64, error) {
	body, size, err := c.Open(ctx, whole)
	if err != nil {
		return nil, 0, storekind.AsNotExist(err)
	}
	return &storekind.Download{Size: size, Body: body, Open: func(offset, length int64) (io.ReadCloser, error) {
		return c.OpenRange(ctx, whole, offset, length)
	}}, size, nil
}

// OpenRange does the work of [storekind.RangeReader], given the request for the whole file.
func (c *Client) OpenRange(ctx context.Context, r Request, offset, length int64) (io.ReadCloser, error) {
	r.Header = map[string]string{"Range": fmt.Sprintf("bytes=%d-%d", offset, offset+length-1)}
	part, _, err := c.Open(ctx, r)
	return part, err
}
