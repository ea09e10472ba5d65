package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestThousandsOfSilentConnections opens idle connections to a gateway with a limit on open files.
// The gateway keeps taking in, delivering and answering. Few connections stay open, and the closed
// ones are counted.
func TestThousandsOfSilentConnections(t *testing.T) {
	t.Run("1024 files", func(t *testing.T) { crowd(t, 1024, 5000) })
	t.Run("40 files", func(t *testing.T) { crowd(t, 40, 250) })
}

func crowd(t *testing.T, files, silent int) {
	raiseFiles(t, uint64(silent)+200)
	d := newHarness(t)
	d.configure("[sinks.files.file]\ndir = \"" + d.path("files") + "\"\n")
	gateway := d.process(nil, os.Stderr, "sh", "-c", fmt.Sprintf(`ulimit -n %d; exec "$@"`, files), "sh")
	d.awaitReady()
	for i := range silent {
		conn, err := net.Dial("tcp", d.address)
		if err != nil {
			t.Fatalf("connection %d: %v", i, err)
		}
		defer func() { _ = conn.Close() }()
		if i%(silent/5) == 0 {
			d.produce(0, "while they come")
			d.awaitSinks("idle", uint64(i/(silent/5))+2, "files")
		}
	}
	// This uses a new connection, which queues behind all the silent ones.
	if out, err := exec.Command("forebay", "status", "--addr", d.address).CombinedOutput(); err != nil {
		t.Errorf("status: %v\n%s", err, out)
	}
	if open := d.metric("forebay_http_connections"); open > float64(files/4) {
		t.Errorf("%v connections are open", open)
	}
	if closed := d.metric("forebay_http_connections_closed_total"); closed < float64(silent-files) {
		t.Errorf("%v connections were closed", closed)
	}
	if _, err := gateway.stop(); err != nil {
		t.Error(err)
	}
}

// Idle connections to cluster.listen are limited as well.
func TestSilentConnectionsToThePortOfTheOtherNodes(t *testing.T) {
	const silent, few = 2000, 100
	raiseFiles(t, silent+200)
	d := newHarness(t)
	peers := freeAddresses(t, 3)
	d.configure(fmt.Sprintf("[sinks.out.stdout]\n[cluster]\ninsecure = true\npeers = { n1 = %q, n2 = %q, n3 = %q }\n", peers[0], peers[1], peers[2]))
	gateway := d.process(nil, os.Stderr)
	reaches := func(address string) bool {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil
	}
	d.await("the node to listen for the others", func() bool { return reaches(peers[0]) })
	var conns []net.Conn
	for i := range silent {
		conn, err := net.Dial("tcp", peers[0])
		if err != nil {
			t.Fatalf("connection %d: %v", i, err)
		}
		defer func() { _ = conn.Close() }()
		conns = append(conns, conn)
	}
	// The node's number of open files must stay low while it closes these connections.
	for _, conn := range conns[:silent-few] {
		open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", gateway.PID()))
		if err != nil || len(open) > few {
			t.Fatalf("%d files are open, %v", len(open), err)
		}
		_ = conn.SetReadDeadline(time.Now().Add(patience))
		if _, err := conn.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal("it stays open")
		}
	}
	if _, err := gateway.stop(); err != nil {
		t.Error(err)
	}
}

// metric returns the value of a metric without labels.
func (d *harness) metric(name string) float64 {
	d.t.Helper()
	answer, err := http.Get("http://" + d.address + "/metrics")
	if err != nil {
		d.t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		d.t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			n, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
			if err != nil {
				d.t.Fatal(err)
			}
			return n
		}
	}
	d.t.Fatalf("there is no metric %s", name)
	return 0
}

// raiseFiles skips a test where this process may not have so many files open.
func raiseFiles(t *testing.T, files uint64) {
	t.Helper()
	if _, err := os.Stat("/proc/self/limits"); err != nil {
		t.Skip("open files are counted in /proc, which this system does not have")
	}
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil || limit.Cur < files {
		t.Skipf("this process may have %d files open, and the test needs %d: %v", limit.Cur, files, err)
	}
}

// A low limit of open files is raised as far as allowed. The log warns if that is not enough.
func TestALowLimitOfOpenFiles(t *testing.T) {
	t.Parallel()
	raiseFiles(t, 1000)
	for limit, stays := range map[string]bool{"-Sn 50": false, "-n 50": true} {
		t.Run(limit, func(t *testing.T) {
			t.Parallel()
			d := newHarness(t)
			d.configure("[sinks.files.file]\ndir = \"" + d.path("files") + "\"\n")
			var log bytes.Buffer
			gateway := d.process(nil, &log, "sh", "-c", `ulimit `+limit+`; exec "$@"`, "sh")
			d.awaitReady()
			limits, err := os.ReadFile(fmt.Sprintf("/proc/%d/limits", gateway.PID()))
			if err != nil || regexp.MustCompile(`Max open files +50 `).Match(limits) != stays {
				t.Errorf("%v\n%s", err, limits)
			}
			d.produce(0, "one")
			d.awaitSinks("idle", 2, "files")
			if _, err := gateway.stop(); err != nil {
				t.Error(err)
			}
			if strings.Contains(log.String(), "raise LimitNOFILE") != stays {
				t.Errorf("its log says:\n%s", log.String())
			}
		})
	}
}
