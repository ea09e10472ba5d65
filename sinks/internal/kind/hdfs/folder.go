package hdfs

import (
	"context"
	"fmt"
	"io"
	"iter"
	"path"
	"strings"
	"sync/atomic"

	"forebay/internal/readback"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
)

// maxSmall bounds a file that Get reads.
const maxSmall = 64 << 20

// folder is a directory of HDFS, as a [store.Store]. Each file gets there by a rename.
type folder struct {
	*staging
	dir string
	// listedBySpark is true if Inspect has found sparkList.
	listedBySpark atomic.Bool
}

var (
	_ store.Store      = (*folder)(nil)
	_ store.Sequential = (*folder)(nil)
	_ readback.Folder  = (*folder)(nil)
	_ readback.Capable = (*folder)(nil)
)

// newFolder keeps the temporary files below stateDir.
func newFolder(fs *fileSystem, dir, stateDir string) *folder {
	return &folder{staging: newStaging(fs, stateDir), dir: path.Clean(dir)}
}

// Close implements [store.Store].
func (f *folder) Close() { f.fs.client.close() }

// PutIfAbsent implements [store.Objects].
func (f *folder) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	id, err := f.Begin(ctx, "object")
	if err != nil {
		return err
	}
	if _, err = f.PutLastPart(ctx, name, id, 1, content); err == nil {
		err = f.fs.rename(ctx, f.file(id), f.dir, name)
	}
	if err != nil {
		_ = f.fs.remove(ctx, f.file(id)) // or else tidy does
	}
	return err
}

// Complete implements [store.Uploads]. A file of the wrong size counts as lost: a backup may have
// copied it while it was written.
func (f *folder) Complete(ctx context.Context, u store.Upload) error {
	size, err := f.fs.size(ctx, f.file(u.ID))
	if err != nil {
		return redacted(err)
	}
	if want := sizeOf(u); size != want {
		return redacted(fmt.Errorf("%s has %d bytes instead of %d: %w", f.file(u.ID), size, want, store.ErrNotFound))
	}
	return redactedUnlessRemote(f.fs.rename(ctx, f.file(u.ID), f.dir, u.Name))
}

// Get implements [store.Objects].
func (f *folder) Get(ctx context.Context, name string) ([]byte, error) {
	body, err := f.fs.open(ctx, path.Join(f.dir, name), 0, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	content, err := io.ReadAll(io.LimitReader(body, maxSmall+1))
	if len(content) > maxSmall {
		return nil, fmt.Errorf("the file is larger than %d MiB", maxSmall>>20)
	}
	return content, err
}

// Delete implements [store.Objects].
func (f *folder) Delete(ctx context.Context, name string) error {
	return redactedUnlessRemote(f.fs.remove(ctx, path.Join(f.dir, name)))
}

// List implements [store.Objects]. It leaves the temporary files out.
func (f *folder) List(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) { f.list(ctx, prefix, yield) }
}

func (f *folder) list(ctx context.Context, prefix string, yield func(string, error) bool) (more bool) {
	dir, start := path.Split(prefix)
	if dir == stagingDir {
		return true
	}
	entries, err := f.fs.readDir(ctx, path.Join(f.dir, dir), start)
	if err != nil {
		yield("", redactedUnlessRemote(err))
		return false
	}
	for _, entry := range entries {
		if entry.Type == "DIRECTORY" {
			more = f.list(ctx, dir+entry.Name+"/", yield)
		} else {
			more = yield(dir+entry.Name, nil)
		}
		if !more {
			return false
		}
	}
	return true
}

// Walk implements readback.Folder.
func (f *folder) Walk(ctx context.Context, each func(name string) error) error {
	return storekind.Walk(ctx, f, each)
}

// Abilities implements [readback.Capable].
func (f *folder) Abilities() readback.Abilities {
	return readback.Abilities{FindFiles: f.FindFiles}
}

// FindFiles is a [readback.FindFilesFunc]. List would fetch the whole directory.
func (f *folder) FindFiles(ctx context.Context, prefix string, _ iter.Seq[string], each func(name string) error) error {
	dir, start := path.Split(prefix)
	for after := start; ; {
		page, isLast, err := f.fs.readDirAfter(ctx, path.Join(f.dir, dir), after)
		if err != nil {
			return redactedUnlessRemote(err)
		}
		for _, entry := range page {
			if !strings.HasPrefix(entry.Name, start) {
				return nil
			}
			after = entry.Name
			if entry.Type == "DIRECTORY" {
				continue
			}
			if err := each(dir + entry.Name); err != nil {
				return err
			}
		}
		if isLast {
			return nil
		}
	}
}

// OpenFile implements readback.Folder.
func (f *folder) OpenFile(ctx context.Context, name string) (readback.Content, int64, error) {
	file := path.Join(f.dir, name)
	size, err := f.fs.size(ctx, file)
	if err != nil {
		return nil, 0, storekind.AsNotExist(err)
	}
	return &storekind.Download{Size: size, Open: func(offset, length int64) (io.ReadCloser, error) {
		return f.fs.open(ctx, file, offset, length)
	}}, size, nil
}
