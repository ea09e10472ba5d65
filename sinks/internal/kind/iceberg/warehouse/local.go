package warehouse

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"forebay/internal/base/dirs"
	"forebay/sinks"
)

// localBuffer is the most that a local file holds in memory, in bytes.
const localBuffer = 256 << 10

// local is the file system. Names are absolute paths. A file is written under its final name,
// since nobody reads it before a commit names it.
//
// A call that hangs is abandoned. Names are never used twice, so it can do no harm later.
type local struct{}

func (local) create(ctx context.Context, path string) (File, error) {
	f := &localFile{ctx: ctx, path: path}
	err := f.calls.Do(ctx, func() (err error) {
		// The umask decides: the catalog and the table's maintenance often run as other users.
		if err := dirs.Make(filepath.Dir(path), 0o777); err != nil {
			return err
		}
		f.file, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
		return err
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

func (l local) put(ctx context.Context, path string, content []byte) error {
	f, err := l.create(ctx, path)
	if err != nil {
		return err
	}
	defer f.Abort()
	if _, err := f.Write(content); err != nil {
		return err
	}
	return f.Close()
}

func (local) get(ctx context.Context, path string) ([]byte, error) {
	var content []byte
	err := new(sinks.Stubborn).Do(ctx, func() (err error) {
		content, err = os.ReadFile(path)
		return err
	})
	if err != nil {
		return nil, err
	}
	return content, nil
}

func (local) remove(ctx context.Context, path string) error {
	err := new(sinks.Stubborn).Do(ctx, func() error { return os.Remove(path) })
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

type localFile struct {
	ctx   context.Context
	path  string
	file  *os.File
	calls sinks.Stubborn
	// buffer is a copy, because an abandoned write goes on reading it.
	buffer []byte
	// failed is the first error. Nothing is written after it.
	failed error
	ended  bool
}

func (f *localFile) Write(p []byte) (written int, _ error) {
	for f.failed == nil && written < len(p) {
		n := min(len(p)-written, localBuffer-len(f.buffer))
		f.buffer = append(f.buffer, p[written:written+n]...)
		written += n
		if len(f.buffer) == localBuffer {
			f.failed = f.calls.Do(f.ctx, f.flush)
		}
	}
	return written, f.failed
}

func (f *localFile) flush() error {
	_, err := f.file.Write(f.buffer)
	f.buffer = f.buffer[:0]
	return err
}

func (f *localFile) Close() error {
	if f.failed == nil {
		f.failed = f.calls.Do(f.ctx, func() error {
			return cmp.Or(f.flush(), f.file.Sync(), f.file.Close(), dirs.Sync(filepath.Dir(f.path)))
		})
	}
	if f.failed != nil {
		f.Abort()
		return f.failed
	}
	f.ended, f.failed, f.buffer = true, fs.ErrClosed, nil
	return nil
}

func (f *localFile) Abort() {
	if f.ended {
		return
	}
	f.ended, f.failed = true, cmp.Or(f.failed, fs.ErrClosed)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(f.ctx), abortTimeout)
	defer cancel()
	_ = f.calls.Do(ctx, func() error { return cmp.Or(os.Remove(f.path), f.file.Close()) })
}
