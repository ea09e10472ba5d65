package resources

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"forebay/internal/base/system"
	"forebay/internal/storage/datadir"
	"forebay/replicate"
)

func TestNoInodesIsAFullDisk(t *testing.T) {
	for name, c := range map[string]struct {
		space diskSpace
		want  int64
	}{
		"enough":      {diskSpace{900, 300, leastInodes}, 900},
		"few":         {diskSpace{900, 300, leastInodes - 1}, 0},
		"none":        {diskSpace{900, 300, 0}, 0},
		"not counted": {diskSpace{900, 0, 0}, 900},
	} {
		if got := c.space.usable(); got != c.want {
			t.Errorf("%s: %d bytes are free, want %d", name, got, c.want)
		}
	}
}

func TestACountOfInodesThatIsWrong(t *testing.T) {
	dir, none := t.TempDir(), diskSpace{900, 300, 0}
	if none.checked(dir).outOfInodes() {
		t.Error("a disk that makes files is out of inodes")
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("%v was left behind (%v)", left, err)
	}
	if !none.checked(filepath.Join(dir, "nowhere")).outOfInodes() {
		t.Error("a disk that makes no file has inodes")
	}
}

// TestSpareInodes simulates a disk with 300 inodes. Another program takes all the free ones.
func TestSpareInodes(t *testing.T) {
	t.Parallel()
	dir, others := t.TempDir(), uint64(0)
	spare := func() uint64 {
		files, _ := os.ReadDir(filepath.Join(dir, datadir.SpareInodesName))
		return uint64(len(files))
	}
	ask := func(string) (diskSpace, error) { return diskSpace{1 << 30, 300, 300 - others - spare()}, nil }
	d := Disk{Allocate: system.Allocate}
	d.Free = func(path string) (int64, error) { left, err := ask(path); return left.usable(), err }
	r := newReserve(dir, d)
	r.space = ask
	take := func() {
		t.Helper()
		if taken, err := r.take(); !taken || err != nil || spare() != spareInodes || r.checkInodes() != nil {
			t.Fatalf("taken %v (%v), with %d spare inodes", taken, err, spare())
		}
	}
	take()
	others = 300 - spareInodes
	for range 2 {
		if err := r.checkInodes(); !errors.Is(err, replicate.ErrNoInodes) || spare() != spareInodes-inodesAtOnce {
			t.Fatalf("a running node: %v, with %d spare inodes", err, spare())
		}
	}
	if given, err := r.give(); !given || err != nil || spare() != 0 {
		t.Fatalf("a start: given %v (%v), with %d spare inodes", given, err, spare())
	}
	if err := r.checkInodes(); !errors.Is(err, replicate.ErrNoInodes) {
		t.Errorf("the spare inodes opened the intake: %v", err)
	}
	others = 0
	take()
}

func TestAFullDiskIsCalledByItsName(t *testing.T) {
	for want, c := range map[string]struct {
		err   error
		space diskSpace
	}{
		"device: free some space": {syscall.ENOSPC, diskSpace{0, 300, 200}},
		"no inodes left":          {syscall.ENOSPC, diskSpace{900, 300, 0}},
		"the byte or inode quota": {syscall.EDQUOT, diskSpace{900, 300, 200}},
	} {
		err := diskFull(c.err, "/data", func(string) (diskSpace, error) { return c.space, nil })
		if !errors.Is(err, c.err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q lacks %q", err, want)
		}
	}
}
