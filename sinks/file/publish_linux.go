package file

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// startWriteBack asks the kernel to start writing a range of a file. It waits only if the disk's
// queue is full. A failed write shows as an error of the sync.
func startWriteBack(f *os.File, from, n int64) {
	_ = unix.SyncFileRange(int(f.Fd()), from, n, unix.SYNC_FILE_RANGE_WRITE)
}

// dropFromCache waits until a range of a file is written, then drops it from the page cache. Its
// error must not be ignored, because the sync does not report it again.
func dropFromCache(f *os.File, from, n int64) error {
	err := unix.SyncFileRange(int(f.Fd()), from, n, unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE|unix.SYNC_FILE_RANGE_WAIT_AFTER)
	isUnsupported := errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.ENOTSUP)
	if isUnsupported || errors.Is(err, unix.EPERM) {
		return nil // the file system lacks the call, or the process may not use it
	}
	if err != nil {
		return &os.PathError{Op: "sync_file_range", Path: f.Name(), Err: err}
	}
	_ = unix.Fadvise(int(f.Fd()), from, n, unix.FADV_DONTNEED)
	return nil
}

// Publish renames without replacing, in one step. It uses a link on file systems that cannot do
// that, such as NFS and some FUSE mounts.
func (osFS) Publish(tmp, final string) error {
	err := unix.Renameat2(unix.AT_FDCWD, tmp, unix.AT_FDCWD, final, unix.RENAME_NOREPLACE)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EINVAL), errors.Is(err, unix.ENOSYS), errors.Is(err, unix.ENOTSUP):
		return publishByLink(tmp, final)
	}
	return &os.LinkError{Op: "renameat2", Old: tmp, New: final, Err: err}
}
