package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
)

// senderConfig returns the block of the manual that has the mark. changes are pairs of a text and
// its replacement.
func senderConfig(t *testing.T, mark string, changes ...string) string {
	t.Helper()
	for _, page := range markdownPages(t) {
		for _, block := range page.blocks {
			if !strings.Contains(block.text, mark) {
				continue
			}
			for pair := range slices.Chunk(changes, 2) {
				if !strings.Contains(block.text, pair[0]) {
					t.Fatalf("the manual's block lacks %q", pair[0])
				}
			}
			return strings.NewReplacer(changes...).Replace(block.text) + "\n"
		}
	}
	t.Fatalf("the manual has no block with %q", mark)
	return ""
}

// haproxyBefore starts HAProxy as the manual configures it.
func haproxyBefore(t *testing.T, n1, n2, n3 string) *testserver.Server {
	t.Helper()
	return testserver.HAProxy(t, func(s *testserver.Server) string {
		return senderConfig(t, "option httpchk", ":8080", s.Addr, "10.0.0.1:8422", n1, "10.0.0.2:8422", n2, "10.0.0.3:8422", n3)
	})
}

// awaitProbe waits for an answer of /-/ready on the receiver's port.
func (n *postNode) awaitProbe(code int, words string) {
	n.t.Helper()
	await.Success(n.t, fmt.Sprint("the probe of ", n.name, " to say ", code, " ", words), func() error {
		request, _ := http.NewRequestWithContext(n.t.Context(), http.MethodGet, "http://"+n.listen+"/-/ready", http.NoBody)
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		if text, _ := io.ReadAll(answer.Body); answer.StatusCode != code || !strings.Contains(string(text), words) {
			return fmt.Errorf("%s: %s", answer.Status, text)
		}
		return nil
	})
}

// awaitRefusals waits until the node has refused that many posts with a code.
func (n *postNode) awaitRefusals(code int, least int64) {
	n.t.Helper()
	await.That(n.t, fmt.Sprint(least, " posts get ", code), func() bool {
		var status api.Status
		return json.Unmarshal([]byte(n.command("status", "-o", "json", "--addr", n.admin)), &status) == nil &&
			slices.ContainsFunc(status.RefusedPosts, func(r api.RefusedPosts) bool { return r.Code == code && r.Posts >= least })
	})
}

func TestPostsWithASecretThatIsReplaced(t *testing.T) {
	t.Parallel()
	n := newPostGateway(t, 1, "signature = { scheme = \"github\", secrets = [\"hunter2\"] }\n"+postFiles).nodes[0]
	post := func() int {
		return postTo(t.Context(), http.DefaultClient, "http://"+n.listen, strings.NewReader("Hello, World!"),
			"X-Hub-Signature-256", "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17").Code
	}
	n.start()
	n.awaitProbe(http.StatusOK, "")
	n.awaitReady()
	post()
	n.awaitRefusals(http.StatusUnauthorized, 1)
	n.edit(`"hunter2"`, `"hunter2", "It's a Secret to Everybody"`)
	said := ""
	for _, command := range []string{"reload", "show", "history"} {
		said += n.command("config", command, "--addr", n.admin)
	}
	n.await("the new secret counts", func() bool { return post() == http.StatusOK })
	said += n.log()
	if strings.Contains(said, "hunter2") || strings.Contains(said, "Everybody") {
		t.Errorf("a secret shows:\n%s", said)
	}
	n.command("drain", "--addr", n.admin)
	n.awaitProbe(http.StatusServiceUnavailable, "drained")
}

func TestPostsThroughHAProxy(t *testing.T) {
	testserver.Needed(t, "HAProxy")
	t.Parallel()
	g := newPostGateway(t, 3, postFiles)
	n1, n2, n3 := g.nodes[0], g.nodes[1], g.nodes[2]
	n1.start()
	n1.awaitProbe(http.StatusServiceUnavailable, "")
	n2.start()
	n3.start()
	for _, n := range g.nodes {
		n.awaitProbe(http.StatusOK, "")
		n.awaitReady()
		postTo(t.Context(), http.DefaultClient, "http://"+n.listen, strings.NewReader("a"), "Content-Encoding", "br")
	}
	g.await("one node tells of the refusals of all", func() bool {
		return strings.Contains(g.command("status", "-o", "json", "--addr", n2.admin), "rejected 3 HTTP requests with status 415 on n1, n2, n3")
	})

	proxy := haproxyBefore(t, n1.listen, n2.listen, n3.listen)
	missing := map[string]bool{}
	for i := 0; len(missing) < 60; i++ {
		if i == 20 {
			n3.stop()
		}
		// While a lead moves, a node may answer 503. HAProxy itself must never be the one to
		// answer.
		a := postTo(t.Context(), http.DefaultClient, "http://"+proxy.Addr, strings.NewReader(fmt.Sprint(i)))
		if a.Code == http.StatusOK {
			missing[fmt.Sprint(i)] = true
		} else if a.Code != http.StatusServiceUnavailable {
			t.Fatalf("post %d: %+v\n%s", i, a, proxy.Log())
		}
	}
	g.command("drain", "--addr", n1.admin)
	seen := map[string]bool{}
	for _, r := range g.delivered(0) {
		if seen[r.Value] {
			t.Errorf("%s is there twice", r.Value)
		}
		seen[r.Value] = true
		delete(missing, r.Value)
	}
	if len(missing) > 0 {
		t.Errorf("lost: %v", missing)
	}
	await.That(t, "HAProxy to drop the drained nodes", func() bool { return strings.Contains(proxy.Log(), "no server available") }, proxy.Log)
	g.command("drain", "--undo", "--addr", n1.admin)
	n1.awaitProbe(http.StatusOK, "")
	n2.kill()
	n1.awaitProbe(http.StatusServiceUnavailable, "no leader")
}

// A node may have stored a post that it answers with 503, or not at all.
func TestPostsAreNotRepeatedByHAProxy(t *testing.T) {
	testserver.Needed(t, "HAProxy")
	t.Parallel()
	var arrived atomic.Int64
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			return
		}
		arrived.Add(1)
		if body, _ := io.ReadAll(r.Body); string(body) == "die" {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(node.Close)
	at := node.Listener.Addr().String()
	proxy := haproxyBefore(t, at, at, at)
	for i, body := range []string{"die", "503", "503", "503", "die"} {
		// The last on a used connection.
		postTo(t.Context(), http.DefaultClient, "http://"+proxy.Addr, strings.NewReader(body))
		if got := arrived.Load(); got != int64(i+1) {
			t.Fatalf("%d posts have arrived %d times", i+1, got)
		}
	}
}

func TestPostsOfSyslogNG(t *testing.T) {
	testserver.Needed(t, "syslog-ng")
	t.Parallel()
	const (
		lines    = 500
		attempts = 5 // with the action "retry", syslog-ng drops a batch after 3
	)
	n := newPostGateway(t, 1, "tokens = [\"hunter2\"]\n"+postFiles).nodes[0]
	n.start()
	n.awaitReady()
	shipper := testserver.SyslogNG(t, func(s *testserver.Server) string {
		host, port, _ := net.SplitHostPort(s.Addr)
		return fmt.Sprintf("@version: 3.38\nsource s_src { network(ip(%q) port(%s) use-dns(no)); };\n", host, port) +
			senderConfig(t, "response-action", "127.0.0.1:8422", n.listen, "TOKEN", "hunter2", "/var/lib/syslog-ng", s.Dir)
	})
	source, err := net.Dial("tcp", shipper.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = source.Close() }()
	var want []string
	send := func() {
		for range lines {
			want = append(want, fmt.Sprintf(`línea "%d"`, len(want)))
			fmt.Fprintf(source, "<13>Jan  2 03:04:05 host app: %s\n", want[len(want)-1])
		}
	}
	n.command("drain", "--addr", n.admin)
	send()
	n.awaitRefusals(http.StatusServiceUnavailable, attempts)
	n.command("receiver", "limit", "--max-rate", "1", "--for", "1h", "--addr", n.admin)
	n.command("drain", "--undo", "--addr", n.admin)
	n.delivered(1)
	send()
	n.awaitRefusals(http.StatusTooManyRequests, attempts)
	n.command("receiver", "limit", "--clear", "--addr", n.admin)
	for i, r := range n.delivered(len(want)) {
		var got struct{ Message string }
		if json.Unmarshal([]byte(r.Value), &got) != nil || i >= len(want) || got.Message != want[i] {
			t.Fatalf("record %d is %s", i, r.Value)
		}
	}
}
