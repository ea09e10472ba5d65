package lasttables

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"forebay/internal/base/loopback"
	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
)

// node is a program with its configuration and its data directory.
type node struct {
	t                  *testing.T
	program, dir, addr string
	config             string
	process            *subprocess.Process
}

// newNode takes the configuration without the tables node and wal.
func newNode(t *testing.T, program, config string) *node {
	return &node{t: t, program: program, dir: t.TempDir(), config: config}
}

func (n *node) start() {
	var err error
	n.addr, err = loopback.Free()
	must(n.t, err)
	own := settings{
		"node": settings{"dataDir": `"data"`, "http": quote(n.addr), "memory": `"2GiB"`, "sinkSeries": `"compact"`}.inline(),
		"wal":  settings{"minFree": `"0"`}.inline(),
	}
	must(n.t, os.WriteFile(filepath.Join(n.dir, "forebay.toml"), []byte(own.lines()+n.config), 0o600))
	log, err := os.Create(filepath.Join(n.dir, "log"))
	must(n.t, err)
	defer func() { must(n.t, log.Close()) }()
	cmd := exec.Command(n.program, "run")
	cmd.Dir = n.dir
	cmd.Stderr = log
	n.process = subprocess.ForTest(n.t, cmd)
	await.That(n.t, "the node to be ready", func() bool {
		if n.process.Exited() {
			n.t.Fatalf("%s has exited:\n%s", n.program, n.logTail())
		}
		return n.call(http.MethodGet, "/-/ready", nil) == nil
	}, n.logTail)
}

func (n *node) stop() {
	must(n.t, n.process.Signal(syscall.SIGTERM))
	await.That(n.t, "the node to stop", n.process.Exited, n.logTail)
	if err := n.process.Wait(); err != nil {
		n.t.Fatalf("%s: %v\n%s", n.program, err, n.logTail())
	}
}

func (n *node) logTail() string {
	log, err := os.ReadFile(filepath.Join(n.dir, "log"))
	must(n.t, err)
	return string(log[max(0, len(log)-8000):])
}

// call decodes the response as JSON, unless response is nil.
func (n *node) call(method, path string, response any) error {
	request, err := http.NewRequestWithContext(n.t.Context(), method, "http://"+n.addr+path, nil)
	if err != nil {
		return err
	}
	got, err := http.DefaultClient.Do(request)
	if err != nil {
		return fmt.Errorf("%w\n%s", err, n.logTail())
	}
	defer got.Body.Close()
	body, err := io.ReadAll(got.Body)
	switch {
	case err != nil:
		return err
	case got.StatusCode != http.StatusOK:
		return fmt.Errorf("%s %s: %s: %s", method, path, got.Status, body)
	case response == nil:
		return nil
	}
	return json.Unmarshal(body, response)
}
