package dirs

import (
	"errors"
	"slices"
	"syscall"

	"forebay/internal/base/system"
)

// unreadable are the errors by which a disk or file system reports lost data. They mean a bad
// sector, a wrong checksum or a damaged structure. A read that bypasses the page cache gets the
// block layer's own codes.
var unreadable = []syscall.Errno{
	syscall.EIO, syscall.ENODATA, system.ErrBadTarget, syscall.EILSEQ, syscall.EBADMSG, system.ErrBadStructure,
}

// Unreadable reports whether err means that the disk cannot return a file's data. Other errors
// (too many open files, no memory, no permission) say nothing about the file, which may be intact.
func Unreadable(err error) bool {
	return slices.ContainsFunc(unreadable, func(errno syscall.Errno) bool { return errors.Is(err, errno) })
}
