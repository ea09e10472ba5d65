package cli

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// narrowPipe returns a pipe that blocks its writer after 4 KiB.
func narrowPipe(t *testing.T) (read, write *os.File) {
	t.Helper()
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { read.Close(); write.Close() })
	if _, err := unix.FcntlInt(write.Fd(), unix.F_SETPIPE_SZ, 4096); err != nil {
		t.Fatal(err)
	}
	return read, write
}
