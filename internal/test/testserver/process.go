// Package testserver starts real servers for tests, such as PostgreSQL, MariaDB, MySQL and MinIO.
// Each server listens on a free port of 127.0.0.1, and stops when its test finishes. To break a
// server's connections, place a [Proxy] in front of it.
//
// A test that requires a server is skipped unless FOREBAY_E2E is set, so `go test ./...` requires
// only Go. If FOREBAY_E2E is set, a missing server fails the test. `.ci/servers` installs the four
// servers named above, and the `.ci/install-*` scripts install the others.
package testserver

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"forebay/internal/base/loopback"
	"forebay/internal/base/system"
	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
)

// Require is the environment variable that asks for the tests with real servers.
const Require = "FOREBAY_E2E"

const (
	// nobody runs the servers when the test runs as root. PostgreSQL refuses root.
	nobody = 65534
)

// Options shape a server. The zero value is a plain one.
type Options struct {
	// Args are added to the server's command line.
	Args []string
	// DiskBytes puts the server's data on a tmpfs of this size, which a test can fill.
	// It needs root on Linux.
	DiskBytes int64
}

// Server is a running server. One goroutine at a time may call its methods.
type Server struct {
	// Addr is where it listens, as "127.0.0.1:port". A restart keeps it.
	Addr string
	// Dir holds its data. The server's user owns it.
	Dir string

	tb      testing.TB
	log     string
	command []string
	env     []string
	ready   func(ctx context.Context) error
	process *subprocess.Process // nil before the first start
}

// Needed skips the test unless real servers were asked for.
func Needed(tb testing.TB, what string) {
	tb.Helper()
	if os.Getenv(Require) == "" {
		tb.Skipf("skipped: needs %s; run .ci/servers, then the test with %s=1", what, Require)
	}
}

// Installed returns a path in the folder that .ci/servers and .ci/install-* fill.
func Installed(path ...string) string {
	home := cmp.Or(os.Getenv("FOREBAY_TEST_SERVERS"), "/var/tmp/forebay-test-servers")
	return filepath.Join(home, filepath.Join(path...))
}

// installedBy is Installed for a path that the script .ci/install-NAME makes.
func installedBy(tb testing.TB, name, path string) string {
	tb.Helper()
	Needed(tb, filepath.Base(path))
	path = Installed(path)
	if _, err := os.Stat(path); err != nil {
		tb.Fatalf("%s is set, but %v: run .ci/install-%s", Require, err, name)
	}
	return path
}

// Program finds a program in the folders that match the patterns, then in those of
// `.ci/servers`, then on the path.
func Program(tb testing.TB, name string, patterns ...string) string {
	tb.Helper()
	Needed(tb, name)
	for _, pattern := range append(patterns, Installed("*", "bin")) {
		if found, _ := filepath.Glob(filepath.Join(pattern, name)); len(found) > 0 {
			return found[len(found)-1]
		}
	}
	return defaultProgram(tb, name)
}

// defaultProgram finds a program on the path, and ignores the copies that come with some servers.
func defaultProgram(tb testing.TB, name string) string {
	tb.Helper()
	Needed(tb, name)
	path, err := exec.LookPath(name)
	if err != nil {
		tb.Fatalf("%s is set, but there is no %s: run .ci/servers", Require, name)
	}
	return path
}

// Python returns the interpreter that .python-version selects. Outside the repository, the command
// python3 may start another one, which cannot load the installed packages.
func Python(tb testing.TB) string {
	tb.Helper()
	path, err := exec.CommandContext(tb.Context(), defaultProgram(tb, "python3"), "-c", "import sys; print(sys.executable, end='')").Output()
	check(tb, err)
	return string(path)
}

// newServer makes the directory of a server and chooses its address.
func newServer(tb testing.TB, o Options) *Server {
	tb.Helper()
	//nolint:usetesting // Another user cannot enter tb.TempDir().
	top, err := os.MkdirTemp("", "forebay-server-")
	check(tb, err)
	tb.Cleanup(func() { os.RemoveAll(top) })
	s := &Server{tb: tb, Dir: filepath.Join(top, "disk"), log: filepath.Join(top, "log")}
	check(tb, os.Chmod(top, 0o755))
	check(tb, os.Mkdir(s.Dir, 0o755))
	if o.DiskBytes > 0 {
		size := fmt.Sprint("size=", o.DiskBytes)
		out, err := exec.Command("mount", "-t", "tmpfs", "-o", size, "tmpfs", s.Dir).CombinedOutput()
		if err != nil {
			tb.Fatalf("mounting a small disk: %v: %s", err, out)
		}
		tb.Cleanup(func() { _ = exec.Command("umount", "-l", s.Dir).Run() })
	}
	if os.Geteuid() == 0 {
		check(tb, os.Chown(s.Dir, nobody, nobody))
	}
	s.Addr, err = loopback.Free()
	check(tb, err)
	tb.Cleanup(s.Kill9)
	return s
}

// Command prepares a program to run as the server's user, in the server's directory.
func (s *Server) Command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = s.Dir
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.Dir}, s.env...)
	cmd.SysProcAttr = system.Child(true)
	if os.Geteuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	return cmd
}

// run runs a program of the server to its end.
func (s *Server) run(ctx context.Context, args ...string) error {
	return subprocess.Run(s.Command(ctx, args...))
}

// Boot starts a server that was killed, and waits until it serves.
func (s *Server) Boot() {
	s.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), await.Patience)
	defer cancel()
	var err error
	await.That(s.tb, s.command[0]+" to start", func() bool {
		// For a moment, the leftovers of a killed server can make a new one exit at its start.
		if !s.running() {
			s.start()
		}
		err = s.ready(ctx)
		return err == nil
	}, func() string { return fmt.Sprintf("%v\n%s", err, s.Log()) })
}

func (s *Server) running() bool { return s.process != nil && !s.process.Exited() }

func (s *Server) start() {
	s.tb.Helper()
	out, err := os.OpenFile(s.log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	check(s.tb, err)
	defer out.Close()
	cmd := s.Command(context.Background(), s.command...)
	cmd.Stdout, cmd.Stderr = out, out
	s.process, err = subprocess.Start(cmd)
	check(s.tb, err)
}

// Kill9 ends the server and the processes that it started, at once.
func (s *Server) Kill9() {
	if !s.running() {
		return
	}
	// PostgreSQL's children have process groups of their own. A stopped parent starts no more.
	_ = s.process.Signal(syscall.SIGSTOP)
	for _, pid := range children(s.process.PID()) {
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
	s.process.Kill()
}

// Restart kills the server, starts it again and waits until it serves.
func (s *Server) Restart() {
	s.tb.Helper()
	s.Kill9()
	s.Boot()
}

// Log is the end of what the server has printed.
func (s *Server) Log() string {
	text, _ := os.ReadFile(s.log)
	return string(text[max(0, len(text)-4000):])
}

// children lists the children of a process.
func children(parent int) []int {
	out, _ := exec.Command("pgrep", "-P", strconv.Itoa(parent)).Output()
	var pids []int
	for field := range strings.FieldsSeq(string(out)) {
		if pid, err := strconv.Atoi(field); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
