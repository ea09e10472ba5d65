package resources

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"forebay/internal/storage/datadir"
)

// reserveBytes is the disk space kept in reserve. It is enough for the stable store, a snapshot,
// and the entries that free space. Without it every restart on a full disk would fail.
const reserveBytes = 16 << 20

// reserve manages the file "reserve" in the data directory, and the spare inodes. A start that
// finds less than reserveBytes free removes them. A later start with enough space makes them
// again.
type reserve struct {
	path     string
	free     func(path string) (int64, error)
	space    func(path string) (diskSpace, error)
	allocate func(f *os.File, size int64) error
}

func newReserve(dataDir string, d Disk) *reserve {
	return &reserve{filepath.Join(dataDir, datadir.ReserveName), d.Free, spaceAt, d.Allocate}
}

// take makes the file, and tells whether it exists. It needs twice the file's size free, so that
// the reserve does not itself fill the disk.
func (r *reserve) take() (bool, error) {
	if info, err := os.Stat(r.path); err == nil && info.Size() == reserveBytes {
		return true, r.takeInodes()
	}
	free, err := r.free(filepath.Dir(r.path))
	if err != nil || free < 2*reserveBytes {
		return false, err
	}
	f, err := os.OpenFile(r.path, os.O_CREATE|os.O_RDWR, 0o640)
	if err != nil {
		return false, err
	}
	err = r.allocate(f, reserveBytes)
	if errors.Is(err, syscall.EOPNOTSUPP) {
		err = fill(f)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return false, errors.Join(fmt.Errorf("reserving disk space: %w", err), os.Remove(r.path))
	}
	return true, r.takeInodes()
}

// give removes the file when the disk has less than its size left.
func (r *reserve) give() (given bool, err error) {
	free, err := r.free(filepath.Dir(r.path))
	if err != nil || free >= reserveBytes {
		return false, err
	}
	r.giveInodes(spareInodes)
	err = os.Remove(r.path)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// fill writes zeros, for file systems that cannot allocate space without writing.
func fill(f *os.File) error {
	zeros := make([]byte, 1<<20)
	for range reserveBytes / len(zeros) {
		if _, err := f.Write(zeros); err != nil {
			return err
		}
	}
	return nil
}
