package cli

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// newTerminal opens a pseudo-terminal. line gives the next line that it shows.
func newTerminal(t *testing.T) (screen *os.File, line func() string) {
	t.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Skipf("no pseudo-terminals here: %v", err)
	}
	master := os.NewFile(uintptr(fd), "ptmx")
	t.Cleanup(func() { _ = master.Close() })
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	if screen, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = screen.Close() })
	shown := bufio.NewReader(master)
	return screen, func() string {
		_ = master.SetReadDeadline(time.Now().Add(patience))
		text, err := shown.ReadString('\n')
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSuffix(text, "\r\n")
	}
}

func TestDataIsEscapedOnATerminalAndWholeInAPipe(t *testing.T) {
	t.Parallel()
	const value, escaped = "a\x1b[2J\u009b\xff", `a\u001b[2J\u009b\xff`
	screen, line := newTerminal(t)
	d := newHarness(t)
	run := func(out io.Writer, cursor uint64) {
		d.configure("[sinks.out.stdout]\nformat = \"raw\"\n")
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { (&program{out: out, err: io.Discard}).run(ctx, []string{"run", "-c", d.path("forebay.toml")}) })
		defer running.Wait()
		defer cancel()
		d.awaitReady()
		d.produce(0, value)
		d.awaitSinks("idle", cursor, "out")
	}
	run(screen, 2)
	if got := line(); got != escaped {
		t.Errorf("the stdout sink shows %q", got)
	}
	cat := []string{"wal", "cat", "--raw", "-c", d.path("forebay.toml")}
	(&program{out: screen, err: io.Discard}).run(t.Context(), cat)
	if got := line(); got != escaped {
		t.Errorf("wal cat shows %q", got)
	}
	var pipe bytes.Buffer
	(&program{out: &pipe, err: io.Discard}).run(t.Context(), cat)
	d.move()
	run(&pipe, 3)
	if got := pipe.String(); got != value+"\n"+value+"\n" {
		t.Errorf("wal cat and the stdout sink write %q", got)
	}
}
