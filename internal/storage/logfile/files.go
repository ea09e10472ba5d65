package logfile

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"forebay/internal/base/dirs"
)

// Files is the file layer under a log: manifest, mark, syncs, cuts, removals and reads. Only the
// appends of tidwall/wal bypass it. The default is OS; tests record, fail or delay the calls.
// An implementation must be safe for concurrent use.
type Files interface {
	Opener
	Namer
	// SyncDir returns when all earlier changes of names in dir are durable.
	SyncDir(dir string) error
}

// Opener opens files and lists directories.
type Opener interface {
	// Open opens name with the flags of os.OpenFile. A new file gets mode 0640, and its name is
	// not durable until its directory is synced.
	Open(name string, flag int) (File, error)
	// List returns the entries of a directory, sorted by name.
	List(dir string) ([]fs.DirEntry, error)
}

// Namer changes the names in directories. A change is visible at once. It is not durable until its
// directory is synced, and until then a power cut may keep changes in any order.
type Namer interface {
	// MkdirAll makes a directory and its parents, with mode 0750.
	MkdirAll(dir string) error
	// Rename renames a file atomically, and replaces any file that has the new name.
	Rename(from, to string) error
	// Link gives a file a second name, which must not exist yet.
	Link(from, to string) error
	// Remove removes one file.
	Remove(name string) error
}

// File is one open file of Files. If it also has the method Fd of os.File, reads try the page
// cache through that descriptor first.
type File interface {
	FileReader
	FileWriter
	io.Closer
}

// FileReader reads a file. It sees every write that has returned, durable or not. Reads may run
// concurrently with each other and with writes.
type FileReader interface {
	io.ReaderAt
	// Size returns the size in bytes.
	Size() (int64, error)
}

// FileWriter changes a file. Until Sync returns, a power cut may keep any part of the changes.
type FileWriter interface {
	io.WriterAt
	// Truncate sets the size.
	Truncate(size int64) error
	// Sync returns when all earlier writes and the size are durable.
	Sync() error
}

// OS is the Files of the operating system.
type OS struct{}

// Open implements Files.
func (OS) Open(name string, flag int) (File, error) {
	f, err := os.OpenFile(name, flag, 0o640)
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

// List implements Files.
func (OS) List(dir string) ([]fs.DirEntry, error) { return os.ReadDir(dir) }

// MkdirAll implements Files.
func (OS) MkdirAll(dir string) error { return os.MkdirAll(dir, 0o750) }

// Rename implements Files.
func (OS) Rename(from, to string) error { return os.Rename(from, to) }

// Link implements Files.
func (OS) Link(from, to string) error { return os.Link(from, to) }

// Remove implements Files.
func (OS) Remove(name string) error { return os.Remove(name) }

// SyncDir implements Files.
func (OS) SyncDir(dir string) error { return dirs.Sync(dir) }

type osFile struct{ *os.File }

func (f osFile) Size() (int64, error) {
	st, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return st.Size(), nil
}

// WriteFile replaces the file at path atomically and durably: it writes a temporary file, syncs
// it, renames it and syncs dir. The returned file is open for reading and writing.
func WriteFile(files Files, dir, path string, data []byte) (File, error) {
	tmp := path + TempSuffix
	f, err := files.Open(tmp, os.O_CREATE|os.O_RDWR|os.O_TRUNC)
	if err != nil {
		return nil, err
	}
	_, err = f.WriteAt(data, 0)
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = files.Rename(tmp, path)
	}
	if err == nil {
		err = files.SyncDir(dir)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// readUpTo reads the first n bytes of f, or all of a shorter file. After an error it returns the
// bytes that it could read.
func readUpTo(f File, n int) ([]byte, error) {
	buf := make([]byte, n)
	got, err := f.ReadAt(buf, 0)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return buf[:got], err
}

func readSmall(files Files, path string, most int) ([]byte, error) {
	f, err := files.Open(path, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readUpTo(f, most)
}
