package torture

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"forebay/internal/test/await"
	"forebay/internal/test/faultfs"
	"forebay/internal/test/subprocess"
)

// gatewayProcess is `forebay run` with its data on a disk that a test can make hang. There is no
// Kafka.
type gatewayProcess struct {
	*subprocess.Process
	t    *testing.T
	said *words
}

// openingWait bounds each wait.
const openingWait = time.Minute

func startGateway(t *testing.T, program, dir, stallTimeout string) *gatewayProcess {
	t.Helper()
	path := filepath.Join(t.TempDir(), "forebay.toml")
	text := fmt.Sprintf("[node]\ndataDir = %q\nhttp = \"127.0.0.1:0\"\n[wal]\nminFree = \"1MiB\"\nstallTimeout = %q\n"+
		"[receiver.kafka]\nbrokers = [\"127.0.0.1:1\"]\ntopics = [\"t\"]\n[sinks.out.stdout]\n", filepath.Join(dir, "data"), stallTimeout)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	said := &words{}
	cmd := exec.CommandContext(t.Context(), program, "run", "--config", path)
	cmd.Stderr = said
	// The context kills it. A cleanup that waited for the exit could hang with the disk.
	process, err := subprocess.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	return &gatewayProcess{process, t, said}
}

// ends waits for the process to end, with a code.
func (g *gatewayProcess) ends(code int) {
	g.t.Helper()
	select {
	case <-g.Done():
	case <-time.After(openingWait):
		_ = g.Signal(syscall.SIGKILL)
		g.t.Fatalf("it does not end:\n%s", g.said)
	}
	if got := g.State().ExitCode(); got != code {
		g.t.Errorf("exit code %d, want %d:\n%s", got, code, g.said)
	}
}

// leads waits until the lane is open and leads, and stops the process.
func (g *gatewayProcess) leads() {
	g.t.Helper()
	g.await("the lead", func() bool { return strings.Contains(g.said.String(), "msg=leading") })
	if err := g.Signal(syscall.SIGTERM); err != nil {
		g.t.Fatal(err)
	}
	g.ends(0)
}

func (g *gatewayProcess) await(what string, ok func() bool) {
	g.t.Helper()
	await.That(g.t, what, ok, g.said.String)
}

// faultyDisk mounts a copy of a directory on a file system with fault injection.
func faultyDisk(t *testing.T, from string) *faultfs.FS {
	t.Helper()
	backing := t.TempDir()
	if err := os.CopyFS(backing, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
	disk, err := faultfs.Mount(backing, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := disk.Close(); err != nil {
			t.Error(err)
		}
	})
	return disk
}

// A start waits for a disk that is merely slow, however long that takes in total.
func TestASlowStart(t *testing.T) {
	needsE2E(t)
	disk := faultyDisk(t, t.TempDir())
	if _, err := disk.Inject(faultfs.Rule{Delay: 40 * time.Millisecond}); err != nil {
		t.Fatal(err)
	}
	const limit = 3 * time.Second
	began := time.Now()
	startGateway(t, built(t), disk.Dir(), limit.String()).leads()
	if took := time.Since(began); took < limit {
		t.Errorf("%s are no slow start", took)
	}
}

// If any disk operation of a start hangs, the node ends after wal.stallTimeout and gives the
// reason. The next start succeeds.
func TestStartsOnADiskThatHangs(t *testing.T) {
	needsE2E(t)
	program, base := built(t), t.TempDir()
	startGateway(t, program, base, "10s").leads()
	for name, r := range map[string]faultfs.Rule{
		"the free space":       {Op: faultfs.OpStatFS},
		"the lock":             {Path: "**/data/lock", Op: faultfs.OpOpen},
		"node.json":            {Path: "node.json", Op: faultfs.OpOpen},
		"reading node.json":    {Path: "node.json", Op: faultfs.OpRead},
		"the lane's directory": {Path: "**/lanes/0", Op: faultfs.OpReadDir},
		"the snapshots":        {Path: "**/snapshots", Op: faultfs.OpReadDir},
		"the log's lock":       {Path: "**/lanes/0/lock", Op: faultfs.OpOpen},
		"the manifest":         {Path: "**/lanes/0/segments", Op: faultfs.OpOpen},
		"a segment":            {Path: "**/lanes/0/log/*", Op: faultfs.OpRead},
		"syncing a segment":    {Path: "**/lanes/0/log/*", Op: faultfs.OpSync},
		"syncing its name":     {Path: "**/lanes/0/log", Op: faultfs.OpSyncDir},
		"the mark":             {Path: "mark", Op: faultfs.OpWrite},
		"the term":             {Path: "stable.db", Op: faultfs.OpRead},
		"writing the term":     {Path: "stable.db", Op: faultfs.OpWrite},
		"syncing the term":     {Path: "stable.db", Op: faultfs.OpSync},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			disk := faultyDisk(t, base)
			r.Hang = true
			hang, err := disk.Inject(r)
			if err != nil {
				t.Fatal(err)
			}
			g := startGateway(t, program, disk.Dir(), "2s")
			g.await("the reason", func() bool { return strings.Contains(g.said.String(), "did not respond within wal.stallTimeout (2s)") })
			if hang.Hits() == 0 {
				t.Errorf("nothing hung:\n%s", g.said)
			}
			hang.Remove() // the process cannot finish exiting while a call hangs
			g.ends(1)
			startGateway(t, program, disk.Dir(), "10s").leads()
		})
	}
}

// words collects a process's output. It can be read while the process runs.
type words struct {
	mu  sync.Mutex
	all bytes.Buffer
}

func (w *words) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.all.Write(p)
}

func (w *words) String() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.all.String()
}
