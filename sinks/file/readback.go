package file

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"forebay/internal/readback"
)

// ReadBack lets an audit read the files.
func (s *Sink) ReadBack(context.Context) (readback.Reader, error) {
	return s.format.ReadBack(auditedDir(s.cfg.Dir)), nil
}

// auditedDir is a directory as a readback.Folder.
type auditedDir string

func (auditedDir) Close() {}

func (d auditedDir) Walk(ctx context.Context, each func(name string) error) error {
	return d.walk(ctx, "", each)
}

// walk reads a folder in pages, because it may hold millions of files.
func (d auditedDir) walk(ctx context.Context, folder string, each func(name string) error) error {
	const page = 1024
	dir, err := os.Open(filepath.Join(string(d), folder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	for ctx.Err() == nil {
		entries, err := dir.ReadDir(page)
		if errors.Is(err, io.EOF) {
			return nil
		}
		for i := 0; i < len(entries) && err == nil; i++ {
			name := path.Join(folder, entries[i].Name())
			if !entries[i].IsDir() {
				err = each(name)
			} else if name != identityName && name != "lost+found" && name != ".snapshot" {
				err = d.walk(ctx, name, each)
			}
		}
		if err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

func (d auditedDir) OpenFile(_ context.Context, name string) (readback.Content, int64, error) {
	f, err := os.Open(filepath.Join(string(d), name))
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, info.Size(), nil
}
