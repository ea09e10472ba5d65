package cloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"forebay/internal/readback"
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

// OpenFile does the work of [readback.Folder.OpenFile], given the request for the whole file.
// Reading from the start takes one request, and so does each ReadAt.
func (c *Client) OpenFile(ctx context.Context, whole Request) (readback.Content, int64, error) {
	get := func(span string) (io.ReadCloser, int64, error) {
		r := whole
		r.Header = map[string]string{"Range": span}
		body, size, err := c.Open(ctx, r)
		if errors.Is(err, store.ErrNotFound) {
			err = fs.ErrNotExist
		}
		return body, size, err
	}
	body, size, err := get("")
	if err != nil {
		return nil, 0, err
	}
	return &download{body, size, get}, size, nil
}

type download struct {
	io.ReadCloser
	size int64
	get  func(span string) (io.ReadCloser, int64, error)
}

func (d *download) ReadAt(p []byte, at int64) (int, error) {
	want := min(int64(len(p)), d.size-at)
	if want <= 0 {
		return 0, io.EOF
	}
	body, _, err := d.get(fmt.Sprintf("bytes=%d-%d", at, at+want-1))
	if err != nil {
		return 0, err
	}
	defer body.Close()
	n, err := io.ReadFull(body, p[:want])
	if err == nil && n < len(p) {
		err = io.EOF
	}
	return n, err
}
