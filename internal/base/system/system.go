// Package system wraps the system calls that differ between Linux and macOS, with one file for each
// operating system. All functions are safe for concurrent use.
//
// A full sync does not need a wrapper, because on macOS [os.File.Sync] already flushes the drive's
// cache (F_FULLFSYNC).
package system

import "syscall"

// control runs a call on the descriptor of a socket.
func control(c syscall.RawConn, call func(fd int) error) error {
	var err error
	if ctrl := c.Control(func(fd uintptr) { err = call(int(fd)) }); ctrl != nil {
		return ctrl
	}
	return err
}
