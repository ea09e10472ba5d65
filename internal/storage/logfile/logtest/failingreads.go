package logtest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"forebay/internal/storage/logfile"
)

// FailingReads fails reads with Err. A read is an open for reading, a ReadAt or a List. It fails
// read number Nth, and every read of the files in Paths until they are replaced.
type FailingReads struct {
	QuickFiles
	Err    error
	Nth    int
	Paths  map[string]bool
	NoOpen bool // the files in Paths cannot even be opened

	Reads  int
	Failed string // the file whose read failed
}

func (b *FailingReads) read(name string) error {
	b.Reads++
	if b.Reads != b.Nth && !b.Paths[name] {
		return nil
	}
	b.Failed = name
	return &fs.PathError{Op: "look", Path: name, Err: b.Err}
}

// Open implements logfile.Files.
func (b *FailingReads) Open(name string, flag int) (logfile.File, error) {
	if flag == os.O_RDONLY && (b.NoOpen || !b.Paths[name]) {
		if err := b.read(name); err != nil {
			return nil, err
		}
	}
	f, err := b.QuickFiles.Open(name, flag)
	return &failingFile{f, name, b}, err
}

// List implements logfile.Files.
func (b *FailingReads) List(dir string) ([]fs.DirEntry, error) {
	if err := b.read(dir); err != nil {
		return nil, err
	}
	return b.QuickFiles.List(dir)
}

// Rename implements logfile.Files.
func (b *FailingReads) Rename(from, to string) error {
	delete(b.Paths, to)
	return b.QuickFiles.Rename(from, to)
}

type failingFile struct {
	logfile.File
	name string
	of   *FailingReads
}

func (f *failingFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.of.read(f.name); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, off)
}

// EachFailedRead calls try repeatedly, and fails a different one of its reads each time. EIO must
// be reported as damage of the file. EMFILE must be passed on as it is.
func EachFailedRead(t *testing.T, dir string, try func(t *testing.T, files *FailingReads) error) {
	t.Helper()
	for _, errno := range []error{syscall.EIO, syscall.EMFILE} {
		tried := 0
		for n := 1; ; n++ {
			files := &FailingReads{Err: errno, Nth: n}
			err := try(t, files)
			if files.Failed == "" {
				break
			}
			tried++
			file, _ := filepath.Rel(dir, files.Failed)
			var damage *logfile.CorruptError
			bad := errors.As(err, &damage)
			switch {
			case !errors.Is(err, errno) || !strings.Contains(err.Error(), files.Failed):
				t.Errorf("look %d, at %s: %v; want its reason, %v", n, file, err, errno)
			case bad != errors.Is(errno, syscall.EIO):
				t.Errorf("look %d, at %s: taken for damage: %t, by %v", n, file, bad, err)
			case bad && (damage.Segment != file || !strings.Contains(err.Error(), "`forebay wal verify`")):
				t.Errorf("look %d, at %s: %v", n, file, err)
			case bad:
				WantContext(t, err)
			}
		}
		if tried < 5 {
			t.Errorf("%v was met only %d times", errno, tried)
		}
	}
}
