package subprocess

import (
	"io"
	"os"
	"os/exec"
	"testing"

	"forebay/internal/base/system"
)

// ForTest starts a command or fails the test. The end of the test kills the process.
func ForTest(tb testing.TB, cmd *exec.Cmd) *Process {
	tb.Helper()
	p, err := Start(cmd)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(p.Kill)
	return p
}

// ForTestPiped is [ForTest] with a pipe from stream, which is &cmd.Stdout or &cmd.Stderr. The pipe
// can be read to its end after the exit.
func ForTestPiped(tb testing.TB, cmd *exec.Cmd, stream *io.Writer) (*Process, io.Reader) {
	tb.Helper()
	read, write, err := os.Pipe()
	if err != nil {
		tb.Fatal(err)
	}
	defer write.Close()
	tb.Cleanup(func() { read.Close() })
	*stream = write
	return ForTest(tb, cmd), read
}

// Init starts the goroutine of [system.Start], which never ends. A test that looks for leaked
// goroutines calls it before goleak.IgnoreCurrent.
func Init() {
	_ = system.Start(&exec.Cmd{}) // fails, and starts no process
}
