// Package systemdtest provides a fake of the socket on which systemd receives notifications from a
// service.
package systemdtest

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"forebay/internal/test/await"
)

// Socket collects what is sent to it, until the test ends.
type Socket struct {
	// Path is the value for NOTIFY_SOCKET. Every user may write to it.
	Path string

	tb     testing.TB
	mu     sync.Mutex
	fields []string
}

// Listen makes a socket.
func Listen(tb testing.TB) *Socket {
	tb.Helper()
	must := func(err error) {
		if err != nil {
			tb.Fatal(err)
		}
	}
	//nolint:usetesting // The path of tb.TempDir() can be too long for a socket.
	dir, err := os.MkdirTemp("", "notify")
	must(err)
	tb.Cleanup(func() { os.RemoveAll(dir) })
	s := &Socket{Path: filepath.Join(dir, "s"), tb: tb}
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: s.Path, Net: "unixgram"})
	must(err)
	var reading sync.WaitGroup
	tb.Cleanup(func() {
		_ = conn.Close()
		reading.Wait()
	})
	must(os.Chmod(dir, 0o755))
	must(os.Chmod(s.Path, 0o777))
	reading.Go(func() {
		message := make([]byte, 4096)
		for {
			n, err := conn.Read(message)
			if err != nil {
				return
			}
			s.mu.Lock()
			s.fields = append(s.fields, strings.Split(string(message[:n]), "\n")...)
			s.mu.Unlock()
		}
	})
	return s
}

// Fields returns the lines of all messages so far, such as "READY=1".
func (s *Socket) Fields() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.fields)
}

// Count counts the fields that begin with prefix.
func (s *Socket) Count(prefix string) (count int) {
	for _, field := range s.Fields() {
		if strings.HasPrefix(field, prefix) {
			count++
		}
	}
	return count
}

// Await waits until count fields have begun with prefix.
func (s *Socket) Await(prefix string, count int) {
	s.tb.Helper()
	await.That(s.tb, fmt.Sprint(count, " times ", prefix), func() bool { return s.Count(prefix) >= count },
		func() string { return fmt.Sprintf("%q", slices.Compact(s.Fields())) })
}
