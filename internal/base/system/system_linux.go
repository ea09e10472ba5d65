package system

import (
	"errors"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// ErrBadStructure is the error of a file system that finds its own metadata damaged.
const ErrBadStructure = syscall.EUCLEAN

// ErrBadTarget is the error of the block layer for a permanent failure of a device.
const ErrBadTarget = syscall.EREMOTEIO

// Memory returns the size of the machine's memory, in bytes.
func Memory() (int64, error) {
	var machine unix.Sysinfo_t
	err := unix.Sysinfo(&machine)
	return int64(uint64(machine.Totalram) * uint64(machine.Unit)), err
}

// Allocate extends an empty file to size bytes, and reserves the space without writing. It returns
// syscall.EOPNOTSUPP if the file system cannot do that.
func Allocate(f *os.File, size int64) error { return syscall.Fallocate(int(f.Fd()), 0, 0, size) }

// SyncData makes the content of a file durable, but not its times.
func SyncData(f *os.File) error { return syscall.Fdatasync(int(f.Fd())) }

// Forget asks the kernel to drop a file from the page cache. It is only advice.
func Forget(f *os.File) { _ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) }

// ReadCached fills the start of b from the page cache, without waiting for the disk. known is
// false if the system cannot say what is cached.
func ReadCached(fd uintptr, b []byte, off int64) (n int, known bool) {
	n, err := unix.Preadv2(int(fd), [][]byte{b}, off, unix.RWF_NOWAIT)
	return max(n, 0), err == nil || errors.Is(err, unix.EAGAIN)
}

// Unread returns the number of bytes that wait in a socket's receive buffer.
func Unread(c syscall.RawConn) (n int, err error) {
	err = control(c, func(fd int) (err error) {
		n, err = unix.IoctlGetInt(fd, unix.TIOCINQ)
		return err
	})
	return n, err
}

// DropAfter makes a TCP connection fail when sent bytes stay unacknowledged for limit.
func DropAfter(c syscall.RawConn, limit time.Duration) error {
	return control(c, func(fd int) error {
		return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
	})
}

// ThreadClock returns a clock of the calling thread's CPU time. The caller must have locked its
// goroutine to the thread. Any goroutine may read the clock.
func ThreadClock() func() (time.Duration, error) {
	// This is the clock id that pthread_getcpuclockid(3) computes.
	const perThread, scheduled = 4, 2
	clock := int32(^unix.Gettid()<<3 | perThread | scheduled)
	return func() (time.Duration, error) {
		var spent unix.Timespec
		err := unix.ClockGettime(clock, &spent)
		return time.Duration(spent.Nano()), err
	}
}

// Child returns the attributes for a child process that is killed when the thread that started it
// ends. So keep that thread locked until the child has ended, or use [Start]. With ownGroup the
// child gets its own process group, which Ctrl-C does not reach.
func Child(ownGroup bool) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: ownGroup}
}
