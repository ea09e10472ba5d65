package logfile

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// DefaultLockWait is how long a held lock is waited for, unless a caller says otherwise.
const DefaultLockWait = 3 * time.Second

// lockPoll is how often a held lock is tried again.
const lockPoll = 20 * time.Millisecond

// LockDir takes the exclusive flock on path. It waits at most wait, because a process that was
// killed during a write may hold the lock a moment longer. After that it returns ErrInUse.
func LockDir(path string, wait time.Duration) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o640)
	if err != nil {
		return nil, fmt.Errorf("opening the lock file (check that the directory is writable): %w", err)
	}
	for deadline := time.Now().Add(wait); ; time.Sleep(lockPoll) {
		err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil || (!errors.Is(err, unix.EWOULDBLOCK) && !errors.Is(err, unix.EINTR)) || !time.Now().Before(deadline) {
			break
		}
	}
	if err != nil {
		holder := make([]byte, 16)
		n, _ := f.ReadAt(holder, 0)
		f.Close()
		if !errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("locking %s: %w", path, err)
		}
		return nil, fmt.Errorf("%w: %s is locked by process %q", ErrInUse, path, strings.TrimSpace(string(holder[:n])))
	}
	// The pid is only for people, so a full disk is no reason to fail here.
	if f.Truncate(0) == nil {
		_, _ = f.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0)
	}
	return f, nil
}
