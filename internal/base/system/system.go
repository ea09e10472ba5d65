// Package system holds the calls that differ between Linux and macOS, in one file for each. All
// are safe for concurrent use.
//
// A full sync needs no such call: on macOS [os.File.Sync] flushes the drive's cache (F_FULLFSYNC).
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
