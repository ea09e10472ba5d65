package resources

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"forebay/internal/storage/datadir"
	"forebay/replicate"
)

const (
	// leastInodes is the number of free inodes below which a disk is full. It exceeds spareInodes,
	// so releasing those does not open the intake.
	leastInodes = 64
	// spareInodes is the number of empty files kept in reserve. The log must make files in order
	// to free space.
	spareInodes = 32
	// inodesAtOnce is how many of them a running node releases when fewer are free.
	inodesAtOnce = 8
)

// diskSpace is what a file system has left for an ordinary user.
type diskSpace struct {
	bytes int64
	// inodes is 0 where the file system does not count them, as on btrfs.
	inodes, freeInodes uint64
}

func (d diskSpace) outOfInodes() bool { return d.inodes > 0 && d.freeInodes < leastInodes }

// usable is the free space in bytes, or 0 if no file can be made.
func (d diskSpace) usable() int64 {
	if d.outOfInodes() {
		return 0
	}
	return d.bytes
}

// spaceAt asks the file system of a directory.
func spaceAt(dir string) (diskSpace, error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return diskSpace{}, fmt.Errorf("checking the free space of %s: %w", dir, err)
	}
	// The type of Bsize differs between systems.
	d := diskSpace{bytes: int64(s.Bavail * uint64(s.Bsize)), inodes: s.Files, freeInodes: s.Ffree}
	return d.checked(dir), nil
}

// checked drops a count of inodes that is plainly wrong. Some network file systems always report
// none free, and make files all the same.
func (d diskSpace) checked(dir string) diskSpace {
	if d.inodes == 0 || d.freeInodes > 0 {
		return d
	}
	if f, err := os.CreateTemp(dir, ".probe"); err == nil {
		_, _ = f.Close(), os.Remove(f.Name()) // a leftover empty file does no harm
		d.inodes = 0
	}
	return d
}

// FreeBytes is what an ordinary user may still write on the disk of a path.
func FreeBytes(path string) (int64, error) {
	d, err := spaceAt(path)
	return d.usable(), err
}

// checkInodes returns replicate.ErrNoInodes if the disk is out of inodes. If hardly any are left,
// it first releases some spare ones. The lane releases batches next, and that makes files.
func (r *reserve) checkInodes() error {
	left, err := r.space(filepath.Dir(r.path))
	if err != nil || !left.outOfInodes() {
		return err
	}
	if left.freeInodes < inodesAtOnce {
		r.giveInodes(inodesAtOnce)
	}
	return replicate.ErrNoInodes
}

func (r *reserve) spare(i int) string {
	return filepath.Join(filepath.Dir(r.path), datadir.SpareInodesName, strconv.Itoa(i))
}

// takeInodes makes the spare files, if the disk counts inodes and has enough of them.
func (r *reserve) takeInodes() error {
	if _, err := os.Stat(r.spare(spareInodes - 1)); err == nil {
		return nil
	}
	left, err := r.space(filepath.Dir(r.path))
	if err != nil || left.inodes == 0 || left.freeInodes < leastInodes+2*spareInodes {
		return err
	}
	err = os.MkdirAll(filepath.Dir(r.spare(0)), 0o750)
	for i := 0; i < spareInodes && err == nil; i++ {
		err = os.WriteFile(r.spare(i), nil, 0o640)
	}
	if err != nil {
		return fmt.Errorf("reserving inodes: %w", err)
	}
	return nil
}

// giveInodes removes up to n spare files. It starts with the last one, because takeInodes checks
// that one.
func (r *reserve) giveInodes(n int) {
	for i := spareInodes - 1; i >= 0 && n > 0; i-- {
		if os.Remove(r.spare(i)) == nil {
			n--
		}
	}
}

// diskFull adds advice to an error about a full disk.
func diskFull(err error, dataDir string, ask func(string) (diskSpace, error)) error {
	if errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w: the byte or inode quota is exhausted: raise the quota or free some space on the file system of node.dataDir (%s), "+
			"then restart the node; keep wal.maxBytes below the quota", err, dataDir)
	}
	if left, unknown := ask(dataDir); unknown == nil && left.outOfInodes() {
		return fmt.Errorf("%w: the disk has no inodes left (see df -i): delete some files on the file system of node.dataDir (%s), then restart the node", err, dataDir)
	}
	return fmt.Errorf("%w: free some space on the file system of node.dataDir (%s), then restart the node", err, dataDir)
}
