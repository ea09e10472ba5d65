package cli

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/test/await"
)

// pickyServer fails each request that holds a certain text.
type pickyServer struct {
	mu      sync.Mutex
	dislike string
	lines   []string
}

func (s *pickyServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	if strings.Contains(string(body), s.dislike) {
		http.Error(w, "stopped by the firewall", http.StatusForbidden)
		return
	}
	s.lines = append(s.lines, strings.Fields(string(body))...)
}

func (s *pickyServer) fails(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dislike = text
}

func (s *pickyServer) has(lines string) func() bool {
	return func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return strings.Join(slices.Sorted(slices.Values(s.lines)), " ") == lines
	}
}

// awaitOutput repeats a command until it prints all words, whatever its exit code.
func (n *postNode) awaitOutput(command string, words ...string) {
	n.t.Helper()
	var out bytes.Buffer
	await.That(n.t, fmt.Sprintf("%s to say %q", command, words), func() bool {
		out.Reset()
		(&program{out: &out, err: &out}).run(n.t.Context(), append(strings.Fields(command), "--addr", n.admin))
		return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(out.String(), word) })
	}, out.String)
}

// startPickyHook starts a node whose sink "hook" fails at the record 666.
func startPickyHook(t *testing.T) (*postNode, *pickyServer) {
	picky := &pickyServer{dislike: "666"}
	server := httptest.NewServer(picky)
	t.Cleanup(server.Close)
	n := newPostGateway(t, 1, fmt.Sprintf(`
[sinks.hook]
backoff  = { initial = "10ms", max = "50ms" }
http.url = %q
`, server.URL)).nodes[0]
	n.start()
	n.awaitReady()
	return n, picky
}

func TestASinkGoesOnPastAPoisonRecord(t *testing.T) {
	t.Parallel()
	n, picky := startPickyHook(t)
	n.awaitOutput("sinks skip hook", "there is nothing to skip")
	n.awaitOutput("sinks skip hok", `unknown sink "hok"`)

	n.post("a", "1\n666\n2\n")
	n.awaitOutput("status", "is blocked", "web:events/0@1 fails on every attempt", "forebay sinks skip hook")
	n.awaitOutput("sinks skip hook --dry-run", `"666"`, "stopped by the firewall", "nothing was parked")
	n.awaitOutput("sinks skip hook", `"666"`, "records parked: 1")
	n.await("the other records", picky.has("1 2"))

	picky.fails("")
	n.post("b", "3\n4\n")
	n.awaitOutput("status", "@3 fails", "withheld to preserve the order of their partition")
	n.awaitOutput("sinks skip hook", "which suggests an outage")
	picky.fails("777")
	n.awaitOutput("parked redrive --all", "redriven: 1")
	n.await("the redriven record", picky.has("1 2 3 4 666"))

	n.edit("backoff ", "refuseAfter = '100ms'\nbackoff ")
	n.awaitOutput("config reload", "has no effect with refused = \"block\"")
	n.edit("backoff ", "refused = 'park'\nbackoff ")
	n.command("config", "reload", "--addr", n.admin)
	n.post("c", "777\n")
	n.awaitOutput("status", "@5 fails, and no other record is available to test")
	n.post("d", "8\n")
	n.awaitOutput("parked list", "403 Forbidden")
	n.post("e", "9\n")
	n.await("each record once", picky.has("1 2 3 4 666 8 9"))
}

func TestASkipParksOnlyWhatTheOperatorHasAskedFor(t *testing.T) {
	t.Parallel()
	n, picky := startPickyHook(t)
	n.post("a", "1\nx\ny\nz\n") // the last three are no JSON
	n.awaitOutput("sinks skip hook --dry-run", `"x"`, "2 in this batch")
	client := apiclient.New(n.admin, "")
	shown, err := client.SkipRecord(t.Context(), "hook", api.SinkSkip{DryRun: true})
	if err != nil {
		t.Fatal(err)
	}
	n.awaitOutput("sinks skip hook", "records parked: 1")
	n.awaitOutput("sinks skip hook --dry-run", `"y"`)
	_, err = client.SkipRecord(t.Context(), "hook", api.SinkSkip{Expect: &shown.Obstacle})
	if err == nil || !strings.Contains(err.Error(), "is now blocked by different records") {
		t.Fatalf("a repeated skip gives %v", err)
	}

	n.command("sinks", "pause", "hook", "--addr", n.admin)
	n.awaitOutput("sinks skip hook", "is paused")
	n.command("sinks", "resume", "hook", "--addr", n.admin)
	n.awaitOutput("sinks skip hook --all", "records parked: 2")
	n.await("the good record", picky.has("1"))

	n.post("b", "6661\n6662\n")
	n.awaitOutput("sinks skip hook", "add --force")
	n.awaitOutput("sinks skip hook --force", `"6661"`, "records parked: 1")
	picky.fails("777")
	n.await("the record after it", picky.has("1 6662"))
}
