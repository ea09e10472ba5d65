package logtest

import (
	"os"

	"forebay/internal/storage/logfile"
)

// QuickFiles does not sync. It is for tests that open a log hundreds of times.
type QuickFiles struct{ logfile.OS }

// SyncDir implements logfile.Files.
func (q QuickFiles) SyncDir(string) error { return nil }

// Open implements logfile.Files.
func (q QuickFiles) Open(name string, flag int) (logfile.File, error) {
	f, err := q.OS.Open(name, flag)
	if err != nil {
		return nil, err
	}
	return QuickFile{f}, nil
}

// QuickFile is a file of QuickFiles.
type QuickFile struct{ logfile.File }

// Sync does nothing.
func (QuickFile) Sync() error { return nil }

// HookedFiles calls Before ahead of each change. An error of Before fails the change. The changes
// are "create", "write", "sync", "truncate", "rename", "link", "remove" and "syncdir".
type HookedFiles struct {
	logfile.Files
	Before func(op, name string) error
}

// Open implements logfile.Files.
func (h *HookedFiles) Open(name string, flag int) (logfile.File, error) {
	if flag&os.O_CREATE != 0 {
		if err := h.Before("create", name); err != nil {
			return nil, err
		}
	}
	f, err := h.Files.Open(name, flag)
	if err != nil {
		return nil, err
	}
	return &hookedFile{f, name, h}, nil
}

// Rename implements logfile.Files.
func (h *HookedFiles) Rename(from, to string) error {
	if err := h.Before("rename", to); err != nil {
		return err
	}
	return h.Files.Rename(from, to)
}

// Link implements logfile.Files.
func (h *HookedFiles) Link(from, to string) error {
	if err := h.Before("link", to); err != nil {
		return err
	}
	return h.Files.Link(from, to)
}

// Remove implements logfile.Files.
func (h *HookedFiles) Remove(name string) error {
	if err := h.Before("remove", name); err != nil {
		return err
	}
	return h.Files.Remove(name)
}

// SyncDir implements logfile.Files.
func (h *HookedFiles) SyncDir(dir string) error {
	if err := h.Before("syncdir", dir); err != nil {
		return err
	}
	return h.Files.SyncDir(dir)
}

type hookedFile struct {
	logfile.File
	name string
	h    *HookedFiles
}

func (f *hookedFile) WriteAt(b []byte, off int64) (int, error) {
	if err := f.h.Before("write", f.name); err != nil {
		return 0, err
	}
	return f.File.WriteAt(b, off)
}

func (f *hookedFile) Sync() error {
	if err := f.h.Before("sync", f.name); err != nil {
		return err
	}
	return f.File.Sync()
}

func (f *hookedFile) Truncate(size int64) error {
	if err := f.h.Before("truncate", f.name); err != nil {
		return err
	}
	return f.File.Truncate(size)
}
