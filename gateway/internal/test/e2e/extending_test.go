package e2e_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"forebay/internal/test/await"
)

// postServer is the destination of the example sink.
type postServer struct {
	t *testing.T
	// While stalls is true, a post gets no answer and is not stored. stalled counts those posts.
	stalls  atomic.Bool
	stalled atomic.Int64

	mu  sync.Mutex
	got ledger
}

func (s *postServer) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(request.Body)
	if err != nil || request.Header.Get("Authorization") != "Bearer sesame" {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	if s.stalls.Load() {
		s.stalled.Add(1)
		<-request.Context().Done()
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	h := newHasher()
	for text := range bytes.Lines(body) {
		p, r, err := parseLine(text)
		if err != nil {
			s.t.Errorf("%v: %.300q", err, text)
			return
		}
		s.got.add(p, entry{r.Offset, h.record(r)})
	}
}

// differsFrom ignores repeats, because the sink is at-least-once.
func (s *postServer) differsFrom(want ledger) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	want.sort()
	s.got.sort()
	for p, entries := range s.got {
		s.got[p] = slices.Compact(entries)
	}
	return differences(want, s.got)
}

// The program of sinks/example is killed in the middle of a post. Every record arrives, byte for
// byte.
func TestASinkOfAnotherModule(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	run := func(name string, args ...string) {
		t.Helper()
		if out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput(); err != nil {
			t.Fatalf("%s %q: %v\n%s", name, args, err, out)
		}
	}
	example := filepath.Join(t.TempDir(), "example")
	run("go", "build", "-C", "../../../../sinks/example", "-ldflags=-w", "-o", example)
	server := &postServer{t: t, got: ledger{}}
	web := httptest.NewServer(server)
	t.Cleanup(web.Close)

	topic := b.topic("t", 3)
	s := b.settings(topic)
	s.sinks = fmt.Sprintf("[sinks.hook.httppost]\nurl = %q\ntoken = \"sesame\"", web.URL)
	g := newGateway(t, s)
	for _, n := range g.all() {
		n.prepare = func(cmd *exec.Cmd) { cmd.Path = example }
	}
	run(example, "validate", "-c", g.path("forebay.toml"))
	g.up()
	p := b.producer(topic, 1)
	arrived := func() {
		t.Helper()
		await.That(t, "every record to arrive", func() bool { return len(server.differsFrom(p.acked)) == 0 },
			func() string { return lines(server.differsFrom(p.acked)) })
	}
	p.send(t.Context(), 3000, mixed)
	arrived()

	server.stalls.Store(true)
	p.send(t.Context(), 3000, mixed)
	await.That(t, "a post to be under way", func() bool { return server.stalled.Load() > 0 })
	g.kill9()
	server.stalls.Store(false)
	p.send(t.Context(), 3000, mixed)
	g.up()
	arrived()
	g.stop()
	if n := p.acked.count(); n != 9000 {
		t.Errorf("%d records were compared, want 9000", n)
	}
}
