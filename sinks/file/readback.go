package file

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"strings"

	"forebay/internal/readback"
)

// ReadBack lets an audit read the files.
func (s *Sink) ReadBack(context.Context) (readback.Reader, error) {
	return s.format.ReadBack(auditedDir(s.cfg.Dir)), nil
}

// auditedDir is a directory as a readback.Folder.
type auditedDir string

// Abilities implements [readback.Capable].
func (d auditedDir) Abilities() readback.Abilities {
	return readback.Abilities{FindFiles: d.FindFiles, OpenFormer: d.openFormer}
}

// openFormer opens FILE if the directory is FILE.d, which is how the import replaces Kafka Connect's
// FileStream connector.
func (d auditedDir) openFormer(ctx context.Context) (readback.Content, int64, error) {
	former, isNamedAfter := strings.CutSuffix(filepath.Clean(string(d)), ".d")
	if info, err := os.Stat(former); !isNamedAfter || err != nil || !info.Mode().IsRegular() {
		return nil, 0, fs.ErrNotExist
	}
	return auditedDir(filepath.Dir(former)).OpenFile(ctx, filepath.Base(former))
}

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

// maxListed bounds the entries that FindFiles reads of one folder.
const maxListed = 4096

// FindFiles lists the files with a prefix. In a large folder it checks only the likely names,
// because a file system cannot list by prefix.
func (d auditedDir) FindFiles(ctx context.Context, prefix string, likely iter.Seq[string], each func(name string) error) error {
	folder, start := path.Split(prefix)
	entries, err := firstEntries(filepath.Join(string(d), folder))
	if err != nil {
		return err
	}
	if len(entries) > maxListed {
		return d.probe(ctx, likely, each)
	}
	for _, entry := range entries {
		if entry.IsDir() || !strings.HasPrefix(entry.Name(), start) {
			continue
		}
		if err := each(folder + entry.Name()); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// firstEntries returns the first entries of a folder. A result with more than maxListed entries may
// be incomplete.
func firstEntries(folder string) ([]fs.DirEntry, error) {
	dir, err := os.Open(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer func() { _ = dir.Close() }()
	entries, err := dir.ReadDir(maxListed + 1)
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	return entries, err
}

func (d auditedDir) probe(ctx context.Context, names iter.Seq[string], each func(name string) error) error {
	for name := range names {
		_, err := os.Lstat(filepath.Join(string(d), name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			err = each(name)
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
