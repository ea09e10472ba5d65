package seeds

import (
	"io/fs"
	"os"
	"sync/atomic"
	"syscall"

	"forebay/wal"
)

// disk is a wal.Files on the operating system. Every sync fails once failing is set.
type disk struct{ failing *atomic.Bool }

type file struct {
	*os.File
	failing *atomic.Bool
}

func (d disk) Open(name string, flag int) (wal.File, error) {
	f, err := os.OpenFile(name, flag, 0o600)
	if err != nil {
		return nil, err
	}
	return file{f, d.failing}, nil
}

func (d disk) List(dir string) ([]fs.DirEntry, error) { return os.ReadDir(dir) }
func (d disk) MkdirAll(dir string) error              { return os.MkdirAll(dir, 0o700) }
func (d disk) Rename(from, to string) error           { return os.Rename(from, to) }
func (d disk) Remove(name string) error               { return os.Remove(name) }
func (d disk) Link(from, to string) error             { return os.Link(from, to) }
func (d disk) SyncDir(string) error                   { return d.health() }

func (d disk) health() error {
	if d.failing.Load() {
		return syscall.EIO
	}
	return nil
}

func (f file) Sync() error { return disk{f.failing}.health() }

func (f file) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}
