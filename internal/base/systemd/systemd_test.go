package systemd_test

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/base/systemd"
	"forebay/internal/base/systemd/systemdtest"
)

func TestTheEnvironmentNamesTheWatchdog(t *testing.T) {
	self := strconv.Itoa(os.Getpid())
	for name, c := range map[string]struct {
		usec, pid string
		want      time.Duration
	}{
		"none":           {"", "", 0},
		"without a pid":  {"60000000", "", time.Minute},
		"this process's": {"500000", self, 500 * time.Millisecond},
		"a parent's":     {"500000", self + "0", 0},
		"no number":      {"soon", self, 0},
		"negative":       {"-1", self, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("NOTIFY_SOCKET", "@name")
			t.Setenv("WATCHDOG_USEC", c.usec)
			t.Setenv("WATCHDOG_PID", c.pid)
			if got, want := systemd.FromEnvironment(), (systemd.Manager{Socket: "@name", Watchdog: c.want}); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}

func TestMessages(t *testing.T) {
	socket := systemdtest.Listen(t)
	watched := systemd.Manager{Socket: socket.Path, Watchdog: time.Minute}
	for _, err := range []error{
		systemd.Manager{}.Ready(),
		watched.Ready(),
		watched.Alive("two\nREADY=1 lines"),
		systemd.Manager{Socket: socket.Path}.Alive("x" + strings.Repeat("é", 5000)),
		watched.Stopping(2 * time.Second),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	socket.Await("STOPPING=1", 1)
	want := []string{
		"READY=1", "STATUS=two READY=1 lines", "WATCHDOG=1", "STATUS=x" + strings.Repeat("é", 499) + "…",
		"STOPPING=1", "EXTEND_TIMEOUT_USEC=2000000",
	}
	if diff := cmp.Diff(want, socket.Fields()); diff != "" {
		t.Error(diff)
	}
	if err := (systemd.Manager{Socket: socket.Path + "-gone"}).Ready(); err == nil {
		t.Error("a socket that is not there gave no error")
	}
}
