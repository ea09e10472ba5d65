package file

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"forebay/internal/base/dirs"
)

// fsys is the file system as the sink uses it. Tests replace it to fail, hang or cut the power
// between any two steps. Every method may hang in the kernel, so the sink calls each through
// sinks.Stubborn.
type fsys interface {
	directories
	files
	renamer
}

// directories creates, reads and syncs directories.
type directories interface {
	// MakeDir creates a directory and its parents. They are durable when it returns.
	MakeDir(dir string) error
	// DirID identifies the directory at a path. Another directory at that path has another id.
	// The error is fs.ErrNotExist if there is none.
	DirID(dir string) (dirID, error)
	// List calls fn with the name of every entry, in any order.
	List(dir string, fn func(name string)) error
	// SyncDir makes all earlier changes of a directory's names durable.
	SyncDir(dir string) error
}

// files opens and removes files. A new or removed name is durable only after SyncDir.
type files interface {
	// ReadFile reads a whole small file.
	ReadFile(path string) ([]byte, error)
	// Exists reports whether a path has an entry.
	Exists(path string) (bool, error)
	// Create creates a file that must not exist yet.
	Create(path string) (file, error)
	// OpenLane opens the lock file of a lane, and creates it if it is missing.
	OpenLane(path string) (laneFile, error)
	// Remove fails with fs.ErrNotExist if the path has no entry.
	Remove(path string) error
}

// renamer gives a file its final name in one atomic step. The caller must sync the file before the
// rename and the directory after it, because the name is not durable until then.
type renamer interface {
	// Publish renames a file, and fails with fs.ErrExist if the final name already exists.
	Publish(tmp, final string) error
	// Replace renames a file, and overwrites any file that has the final name.
	Replace(tmp, final string) error
}

// file is a temporary file that is being written. Each write appends. The content is durable when
// Sync returns, and Close does not sync.
type file interface {
	io.WriteCloser
	Sync() error
}

// laneFile is the lock file of a lane. It stores the term, the mark and the positions.
type laneFile interface {
	laneLock
	laneState
	lanePages
}

// lanePages gives access to the positions. A writer must hold the lock. Until Sync has returned, a
// power cut may lose or tear a write.
type lanePages interface {
	io.ReaderAt
	io.WriterAt
	Sync() error
}

// laneLock is a file lock. The kernel releases it when the file is closed or the process exits.
type laneLock interface {
	// TryLock acquires the lock, unless another open file holds it.
	TryLock() (bool, error)
	Unlock() error
	// HasItsName reports whether the path that was opened still leads to this file.
	HasItsName() (bool, error)
	Close() error
}

// laneState is the content of the lock file. A writer must hold the lock.
type laneState interface {
	// Read returns the bytes of the term.
	Read() ([]byte, error)
	// Write replaces the term. It is durable when Write returns.
	Write(b []byte) error
	// ReadMark returns the bytes of the mark, which follow the term.
	ReadMark() ([]byte, error)
	// WriteMark replaces the mark. Unless durable is true, a power failure may lose or tear the
	// write.
	WriteMark(b []byte, durable bool) error
}

// dirID is the device and the inode of a directory.
type dirID struct{ device, inode uint64 }

// osFS is the file system of the operating system.
type osFS struct{}

func (osFS) MakeDir(dir string) error { return dirs.Make(dir, 0o777) }

func (osFS) DirID(dir string) (dirID, error) {
	var st unix.Stat_t
	if err := unix.Stat(dir, &st); err != nil {
		return dirID{}, &fs.PathError{Op: "stat", Path: dir, Err: err}
	}
	return dirID{uint64(st.Dev), uint64(st.Ino)}, nil //nolint:unconvert // their types differ between systems
}

// listChunk bounds how many names of a directory are in memory at once.
const listChunk = 1024

func (osFS) List(dir string, fn func(name string)) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	for {
		names, err := d.Readdirnames(listChunk)
		for _, name := range names {
			fn(name)
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (osFS) ReadFile(path string) ([]byte, error) { return os.ReadFile(path) }

func (osFS) Exists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func (osFS) Create(path string) (file, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL|unix.O_NOFOLLOW, 0o666)
	if err != nil {
		return nil, err
	}
	return &writeBackFile{File: f}, nil
}

// publishByLink implements Publish for file systems that have no exclusive rename. A crash between
// its two steps leaves the temporary name behind, which Open then removes.
func publishByLink(tmp, final string) error {
	if err := os.Link(tmp, final); err != nil {
		// Over NFS, the link may exist although the reply was lost.
		if !errors.Is(err, fs.ErrExist) || !sameFile(tmp, final) {
			return err
		}
	}
	return os.Remove(tmp)
}

func sameFile(a, b string) bool {
	ia, errA := os.Lstat(a)
	ib, errB := os.Lstat(b)
	return errA == nil && errB == nil && os.SameFile(ia, ib)
}

func (osFS) Replace(tmp, final string) error { return os.Rename(tmp, final) }

func (osFS) Remove(path string) error { return os.Remove(path) }

func (osFS) SyncDir(dir string) error { return dirs.Sync(dir) }

func (osFS) OpenLane(path string) (laneFile, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW, 0o666)
	if err != nil {
		return nil, err
	}
	return &osLane{f: f}, nil
}

type osLane struct{ f *os.File }

func (l *osLane) TryLock() (bool, error) {
	err := l.flock(unix.LOCK_EX | unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return false, nil
	}
	return err == nil, err
}

func (l *osLane) Unlock() error { return l.flock(unix.LOCK_UN) }

func (l *osLane) flock(how int) error {
	for {
		err := unix.Flock(int(l.f.Fd()), how)
		if err == nil {
			return nil
		}
		if !errors.Is(err, unix.EINTR) {
			return &fs.PathError{Op: "flock", Path: l.f.Name(), Err: err}
		}
	}
}

// termBytes is the space reserved for the term in a lane's lock file. The mark follows it.
const termBytes = 64

func (l *osLane) Read() ([]byte, error) {
	b := make([]byte, termBytes)
	n, err := l.f.ReadAt(b, 0)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return b[:n], err
}

func (l *osLane) Write(b []byte) error {
	if _, err := l.f.WriteAt(b, 0); err != nil {
		return err
	}
	return l.f.Sync()
}

func (l *osLane) ReadMark() ([]byte, error) {
	b := make([]byte, markBytes)
	n, err := l.f.ReadAt(b, termBytes)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return b[:n], err
}

func (l *osLane) WriteMark(b []byte, durable bool) error {
	if _, err := l.f.WriteAt(b, termBytes); err != nil || !durable {
		return err
	}
	return l.f.Sync()
}

func (l *osLane) ReadAt(b []byte, at int64) (int, error)  { return l.f.ReadAt(b, at) }
func (l *osLane) WriteAt(b []byte, at int64) (int, error) { return l.f.WriteAt(b, at) }
func (l *osLane) Sync() error                             { return l.f.Sync() }

func (l *osLane) HasItsName() (bool, error) {
	ours, err := l.f.Stat()
	if err != nil {
		return false, err
	}
	now, err := os.Lstat(l.f.Name())
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil && os.SameFile(ours, now), err
}

func (l *osLane) Close() error { return l.f.Close() }
