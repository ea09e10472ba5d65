package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"forebay/internal/base/retry"
)

// Wait says how a start waits for a predecessor that still holds the lock.
type Wait struct {
	// Limit is the longest wait.
	Limit time.Duration
	// Notify is called once, when the wait begins. holder names the predecessor, if it is known.
	Notify func(holder string)
}

// begins calls Notify the first time.
func (w *Wait) begins(holder string) {
	if w.Notify != nil {
		w.Notify(holder)
		w.Notify = nil
	}
}

// lockFile takes the lock, and writes the process id into the file for operators.
func lockFile(ctx context.Context, path string, wait Wait) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o640)
	if err != nil {
		return nil, err
	}
	for deadline := time.Now().Add(wait.Limit); ; {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			break
		}
		if errors.Is(err, syscall.EWOULDBLOCK) {
			holder := lockHolder(f)
			if !time.Now().Before(deadline) {
				f.Close()
				return nil, fmt.Errorf("%w (%q): stop that process, or set a different node.dataDir", ErrInUse, holder)
			}
			wait.begins(holder)
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) && !errors.Is(err, syscall.EINTR) {
			f.Close()
			return nil, err
		}
		if retry.Sleep(ctx, 50*time.Millisecond) != nil {
			f.Close()
			return nil, context.Cause(ctx)
		}
	}
	// A failed write, as on a full disk, is no reason to stop.
	if f.Truncate(0) == nil {
		_, _ = f.WriteAt(fmt.Appendf(nil, "pid %d\n", os.Getpid()), 0)
	}
	return f, nil
}

// lockHolder reads what the lock's holder has written into the file.
func lockHolder(f *os.File) string {
	holder := make([]byte, 16)
	n, _ := f.ReadAt(holder, 0)
	return strings.TrimSpace(string(holder[:n]))
}

// HeldSince returns the time at which the process that has a data directory locked it.
func HeldSince(path string) (since time.Time, isHeld bool) {
	if Holder(path) == "" {
		return since, false
	}
	info, err := os.Stat(filepath.Join(path, "lock")) // the holder writes the file only once
	if err != nil {
		return since, false
	}
	return info.ModTime(), true
}

// Holder names the process that has a data directory, "" when none has.
func Holder(path string) string {
	f, err := os.Open(filepath.Join(path, "lock"))
	if err != nil {
		return ""
	}
	defer f.Close()
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB); !errors.Is(err, syscall.EWOULDBLOCK) {
		return ""
	}
	return cmp.Or(lockHolder(f), "unknown") // on a full disk the file may lack the process id
}
