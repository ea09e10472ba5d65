// Package warehouse reads and writes the files of an Iceberg table, which it addresses by their
// absolute locations.
//
// A location looks like a URL, but its path is never decoded, so "%2F" is three literal characters
// of a name. Each location is written at most once, and a file is durable when Put or Close returns
// nil.
//
// An error may contain a file's location, and the name of a partition folder contains values from
// records. The caller must therefore mark such errors as private.
package warehouse

import (
	"context"
	"io"
	"strings"
	"sync"
	"time"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
)

// abortTimeout bounds the clean-up of one file. What stays is an orphan, which no reader sees.
const abortTimeout = time.Second

// maxFolders bounds the open folders of stores. A table usually has two.
const maxFolders = 16

// File is a file that is being written, by one goroutine. It is whole when Close returns nil.
type File interface {
	io.WriteCloser
	// Abort discards the file as far as it can, even if its context has ended. It does nothing
	// after Close.
	Abort()
}

// folder is the file system, or a folder of a store.
type folder interface {
	create(ctx context.Context, name string) (File, error)
	put(ctx context.Context, name string, content []byte) error
	get(ctx context.Context, name string) ([]byte, error)
	open(ctx context.Context, name string) (readback.Content, int64, error)
	remove(ctx context.Context, name string) error
}

// Files reaches the files of one table. It is safe for concurrent use.
type Files struct {
	access   *Access
	env      sinks.Env
	vended   storekind.Vended
	uploader *store.Uploader

	mu      sync.Mutex
	folders map[string]store.Store
}

// New contacts nobody. vended may be nil.
func New(a *Access, env sinks.Env, vended storekind.Vended) *Files {
	return &Files{access: a, env: env, vended: vended, uploader: store.NewUploader(0), folders: map[string]store.Store{}}
}

// Create begins a file of any size. ctx must last until the file is closed.
func (f *Files) Create(ctx context.Context, location string) (File, error) {
	in, name, err := f.find(ctx, location)
	if err != nil {
		return nil, err
	}
	return in.create(ctx, name)
}

// Put writes a small file.
func (f *Files) Put(ctx context.Context, location string, content []byte) error {
	in, name, err := f.find(ctx, location)
	if err != nil {
		return err
	}
	return in.put(ctx, name, content)
}

// Get reads a whole file. It gives fs.ErrNotExist for a missing one.
func (f *Files) Get(ctx context.Context, location string) ([]byte, error) {
	in, name, err := f.find(ctx, location)
	if err != nil {
		return nil, err
	}
	return in.get(ctx, name)
}

// Delete removes a file. A missing file is not an error.
func (f *Files) Delete(ctx context.Context, location string) error {
	in, name, err := f.find(ctx, location)
	if err != nil {
		return err
	}
	return in.remove(ctx, name)
}

// LocalPath returns the path of a location on the file system: /a, file:/a or file:///a.
func LocalPath(location string) (path string, ok bool) {
	path = strings.TrimPrefix(strings.TrimPrefix(location, "file://"), "file:")
	return path, strings.HasPrefix(path, "/")
}

// Close releases idle connections. The value may be used again.
func (f *Files) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.folders {
		s.Close()
	}
	clear(f.folders)
}

// find returns the folder of a location, and the file's name in it.
func (f *Files) find(ctx context.Context, location string) (folder, string, error) {
	if path, ok := LocalPath(location); ok {
		return local{}, path, nil
	}
	root, name := split(location)
	f.mu.Lock()
	s, open := f.folders[root], len(f.folders)
	f.mu.Unlock()
	if s != nil {
		return remote{s, f.uploader}, name, nil
	}
	if open >= maxFolders {
		f.Close()
	}
	s, err := f.access.open(ctx, f.env, root, f.vended)
	if err != nil {
		return nil, "", err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.folders[root] == nil { // else another call was first, and s has no connection yet
		f.folders[root] = s
	}
	return remote{f.folders[root], f.uploader}, name, nil
}
