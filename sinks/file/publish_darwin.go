package file

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// macOS cannot write back or drop a part of a file. The final sync writes all of it.
func startWriteBack(*os.File, int64, int64)      {}
func dropFromCache(*os.File, int64, int64) error { return nil }

// Publish renames without replacing, in one step. It uses a link on file systems that cannot do
// that, such as NFS and SMB.
func (osFS) Publish(tmp, final string) error {
	err := unix.RenamexNp(tmp, final, unix.RENAME_EXCL)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EINVAL), errors.Is(err, errors.ErrUnsupported):
		return publishByLink(tmp, final)
	}
	return &os.LinkError{Op: "renamex_np", Old: tmp, New: final, Err: err}
}
