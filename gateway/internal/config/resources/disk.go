// Package resources determines the machine's limits on disk space, memory and open files, and
// divides those resources so that the log always has enough to keep working.
package resources

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"

	"forebay/gateway/internal/config"
)

// Disk guards the disk of a data directory. Its methods are safe for concurrent use.
type Disk struct {
	// Config returns the configuration in force.
	Config func() *config.File
	// Lanes returns the number of lanes, or 0 until that is known.
	Lanes func() int
	// Free gives the bytes that may still be written at a path. See [FreeBytes].
	Free func(path string) (int64, error)
	// Allocate extends an empty file to a size, and takes the space for it.
	Allocate func(f *os.File, size int64) error
	// Stalled is told when watched work hangs. It must not block.
	Stalled func(error)
	Logger  *slog.Logger
}

// OutOfInodes tells whether the disk is full for lack of inodes.
func (d Disk) OutOfInodes() bool {
	left, err := spaceAt(d.Config().Node.DataDir)
	return err == nil && left.outOfInodes()
}

// Advise adds the way out to an error about a full disk or too many open files.
func Advise(err error, dataDir string) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		err = diskFull(err, dataDir, spaceAt)
	}
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		err = fmt.Errorf("%w: %s", err, MoreFiles)
	}
	return err
}

// HardFree is the free space below which no block is written at all. It is half of wal.minFree, or
// more if needed. It must hold the blocks that all lanes may have in flight, and the entries that
// give space back.
func (d Disk) HardFree() int64 {
	c := &d.Config().WAL
	return max(int64(c.MinFree)/2, 8<<20+int64(d.Lanes())*int64(c.InFlightBytes))
}

// MinFree is the free space below which the disk counts as full. The node then leads nothing, and
// takes no blocks if others can.
func (d Disk) MinFree() int64 { return max(int64(d.Config().WAL.MinFree), d.HardFree()) }

// KeepReserve releases the reserve if the disk is nearly full, and makes it if there is space.
func (d Disk) KeepReserve(dir string) {
	r := newReserve(dir, d)
	given, err := r.give()
	if given {
		d.Logger.Warn("the disk is nearly full, so the node released its reserved space in order to start; free some disk space", "dir", dir)
	}
	taken := false
	if err == nil && !given {
		taken, err = r.take()
	}
	switch {
	case err != nil:
		d.Logger.Warn("failed to reserve disk space for recovering from a full disk", "dir", dir, "error", err)
	case !taken && !given:
		d.Logger.Warn("not enough free disk space to keep a reserve for recovering from a full disk", "dir", dir, "wanted_bytes", 2*reserveBytes)
	}
}

// WarnQuarantine logs the size of quarantined lanes if the disk is nearly full. The node never
// deletes them, because they may hold the only copy of some records.
func (d Disk) WarnQuarantine(data string) {
	defer d.Watch("measuring the quarantined lanes")()
	free, err := d.Free(data)
	if err != nil {
		return
	}
	place, size := filepath.Join(data, "quarantine"), int64(0)
	_ = filepath.WalkDir(place, func(_ string, e fs.DirEntry, err error) error {
		// Unreadable files are not counted.
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil {
			size += info.Size()
		}
		return err
	})
	if size > 0 && free < d.MinFree()+size { // the other nodes will send as much again
		d.Logger.Warn("the disk is nearly full or soon will be, partly because of quarantined lanes; "+
			"you can delete them once `forebay operator peers` shows that this node has caught up, "+
			"but after an `operator recover` they may contain records that no other node has", "path", place, "bytes", size)
	}
}

// LaneFree returns the function for a lane's replicate.Config.Free.
func (d Disk) LaneFree(path string) func() (uint64, error) {
	spare := newReserve(d.Config().Node.DataDir, d)
	return func() (uint64, error) {
		free, err := d.Free(path)
		if err == nil && free == 0 {
			err = spare.checkInodes()
		}
		return uint64(free), err
	}
}
