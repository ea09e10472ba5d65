package opstest_test

import (
	"bytes"
	"encoding/json"
	"errors"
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
	"forebay/internal/test/subprocess"

	"github.com/twmb/franz-go/pkg/kgo"
)

// patience bounds every wait of these tests.
const patience = 3 * time.Minute

// built is the program of this checkout, once a test has asked for it.
var built struct {
	once sync.Once
	dir  string
	err  error
}

// TestMain runs the tests in ops/. They cannot live there, because they load configurations.
func TestMain(m *testing.M) {
	if err := os.Chdir("../../../../ops"); err != nil {
		panic(err)
	}
	m.Run()
	if built.dir != "" {
		os.RemoveAll(built.dir)
	}
}

func needE2E(t *testing.T) {
	t.Helper()
	if os.Getenv("FOREBAY_E2E") == "" {
		t.Skip("SKIPPED without FOREBAY_E2E=1: this needs the tools of .ci/install-packaging")
	}
}

func program(t *testing.T) string {
	t.Helper()
	needE2E(t)
	built.once.Do(func() {
		//nolint:usetesting // The program outlives the test that builds it.
		if built.dir, built.err = os.MkdirTemp("", "forebay-ops-"); built.err != nil {
			return
		}
		if out, err := command(t, "go", "build", "-ldflags=-s -w", "-o", built.dir, "../cmd/forebay").CombinedOutput(); err != nil {
			built.err = fmt.Errorf("%w\n%s", err, out)
		}
	})
	must(t, built.err)
	return filepath.Join(built.dir, "forebay")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(text), 0o644))
}

// replaced replaces pairs of old and new text. Each old text must be there.
func replaced(t *testing.T, text string, pairs ...string) string {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(text, pairs[i]) {
			t.Fatalf("%q is not in:\n%s", pairs[i], text)
		}
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

func command(t *testing.T, words ...string) *exec.Cmd {
	return exec.CommandContext(t.Context(), words[0], words[1:]...)
}

// run runs a command that must succeed, and returns all that it printed.
func run(t *testing.T, words ...string) string {
	t.Helper()
	return succeed(t, command(t, words...))
}

func succeed(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		t.Fatalf("%v: run .ci/install-packaging --all", err)
	}
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in:\n%s", part, text)
		}
	}
}

// start starts a node. stop ends it as systemd and Kubernetes do, and wants the exit code 0.
func start(t *testing.T, cmd *exec.Cmd) (stop func()) {
	t.Helper()
	var log bytes.Buffer
	cmd.Stderr = &log
	process := subprocess.ForTest(t, cmd)
	t.Cleanup(func() {
		process.Kill() // completes the log
		if t.Failed() {
			t.Logf("log of the node %s:\n%s", cmd, &log)
		}
	})
	return func() {
		t.Helper()
		must(t, process.Signal(syscall.SIGTERM))
		must(t, process.Wait())
	}
}

// topic produces numbered records, and compares them with the files of a sink.
type topic struct {
	name     string
	client   *kgo.Client
	produced int
}

func newTopic(t *testing.T, brokers []string, name string) *topic {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	must(t, err)
	t.Cleanup(client.Close)
	return &topic{name: name, client: client}
}

func (p *topic) produce(t *testing.T, count int) {
	t.Helper()
	var records []*kgo.Record
	for range count {
		records = append(records, &kgo.Record{Topic: p.name, Value: fmt.Append(nil, "record ", p.produced)})
		p.produced++
	}
	must(t, p.client.ProduceSync(t.Context(), records...).FirstErr())
}

// awaitDelivered waits until the files in dir have all records. None may be there twice.
func (p *topic) awaitDelivered(t *testing.T, dir string) {
	t.Helper()
	await.Success(t, "all records in "+dir, func() error {
		names, err := filepath.Glob(filepath.Join(dir, "batch-*.jsonl"))
		must(t, err)
		seen := map[string]bool{}
		for _, name := range names {
			for line := range strings.Lines(read(t, name)) {
				var r struct{ Value string }
				must(t, json.Unmarshal([]byte(line), &r))
				if seen[r.Value] {
					t.Fatalf("%s was delivered twice", r.Value)
				}
				seen[r.Value] = true
			}
		}
		for i := range p.produced {
			if !seen[fmt.Sprint("record ", i)] {
				return fmt.Errorf("record %d of %d is missing", i, p.produced)
			}
		}
		return nil
	})
}
