package system

import (
	"errors"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// macOS reports both kinds of damage as EIO. These are Linux's numbers, which macOS never returns.
const (
	ErrBadStructure = syscall.Errno(117)
	ErrBadTarget    = syscall.Errno(121)
)

// Memory returns the size of the machine's memory, in bytes.
func Memory() (int64, error) {
	size, err := unix.SysctlUint64("hw.memsize")
	return int64(size), err
}

// Allocate always returns syscall.EOPNOTSUPP. The caller writes the file instead.
func Allocate(*os.File, int64) error { return syscall.EOPNOTSUPP }

// SyncData does a full sync, because no weaker sync on macOS reaches the medium.
func SyncData(f *os.File) error { return f.Sync() }

// Forget does nothing: macOS cannot drop a file from the page cache on request.
func Forget(*os.File) {}

// ReadCached always returns known = false: macOS does not say what the page cache holds.
func ReadCached(uintptr, []byte, int64) (n int, known bool) { return 0, false }

// Unread returns the number of bytes that wait in a socket's receive buffer.
func Unread(c syscall.RawConn) (n int, err error) {
	err = control(c, func(fd int) (err error) {
		n, err = unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_NREAD)
		return err
	})
	return n, err
}

// DropAfter makes a TCP connection fail when sent bytes stay unacknowledged for limit. macOS
// counts whole seconds.
func DropAfter(c syscall.RawConn, limit time.Duration) error {
	return control(c, func(fd int) error {
		return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_RXT_CONNDROPTIME, max(int(limit.Seconds()), 1))
	})
}

// ThreadClock returns a clock that always fails with errors.ErrUnsupported. Without cgo, one
// thread cannot read the CPU time of another.
func ThreadClock() func() (time.Duration, error) {
	return func() (time.Duration, error) { return 0, errors.ErrUnsupported }
}

// Child returns the attributes for a child process. macOS does not kill it with its parent, so the
// parent must. With ownGroup it gets its own process group, which Ctrl-C does not reach.
func Child(ownGroup bool) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: ownGroup} }
