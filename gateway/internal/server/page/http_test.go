package page_test

import (
	"bufio"
	"context"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/gateway/internal/server/admin"
	"forebay/gateway/internal/server/page/pagetest"
	"forebay/internal/api"
	"forebay/internal/record"
)

// pipes is a listener without sockets, so that a real server runs in virtual time. A pipe has no
// buffer: a write waits for its reader.
type pipes struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (p pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}
func (p pipes) Close() error   { close(p.closed); return nil }
func (p pipes) Addr() net.Addr { return &net.TCPAddr{} }

// site is the page behind a gate of eight connections.
type site struct {
	t      *testing.T
	server *http.Server
	client *http.Client
	stop   func()
}

func newSite(t *testing.T, n *pagetest.Node, tokens admin.Tokens) site {
	t.Helper()
	server, stop := n.Start(tokens)
	server.WriteTimeout, server.ReadTimeout = 3*time.Second, 3*time.Second
	l := pipes{make(chan net.Conn), make(chan struct{})}
	gate := admin.NewGate(l, 8, func() {})
	gate.Guard(server)
	go func() { _ = server.Serve(gate) }()
	t.Cleanup(func() {
		stop()
		_ = server.Close()
	})
	return site{t, server, &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			l.conns <- far
			return near, nil
		},
	}}, stop}
}

func (s site) get(path, token string) (status int, body *bufio.Reader) {
	s.t.Helper()
	r, _ := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "http://node.test"+path, nil)
	r.Header.Set("Authorization", "Bearer "+token)
	answer, err := s.client.Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = answer.Body.Close() })
	return answer.StatusCode, bufio.NewReader(answer.Body)
}

const events = "/api/v1/page/events"

func TestAStreamOutlastsTheTimeoutsAndRedacts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pagetest.Since(time.Minute)
		n.Change = func(s *api.Status) {
			s.Lanes[0].Sinks[0].State, s.Lanes[0].Sinks[0].LastError = "blocked", "cannot take "+record.Private("card \"4111\"\n")
		}
		s := newSite(t, n, admin.Tokens{Change: "change", Read: "read"})
		for _, path := range strings.Fields("events history partitions topics tables sinks sinks/files batches batches/0-1") {
			if status, _ := s.get("/api/v1/page/"+path, "wrong"); status != http.StatusUnauthorized {
				t.Errorf("%s without a token: status %d", path, status)
			}
		}
		for token, sees := range map[string]bool{"read": false, "change": true} {
			_, body := s.get(events, token)
			all, err := io.ReadAll(body)
			text := string(all)
			if got := strings.Count(text, "\ndata: {"); err != nil || got < 60 {
				t.Errorf("the stream ended after %d events: %v", got, err)
			}
			if strings.Contains(text, "4111") != sees || strings.Contains(text, record.Redacted) == sees {
				t.Errorf("the token %q gets %.900s", token, text)
			}
		}
	})
}

func TestStreamsLeaveConnectionsForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, pagetest.Since(time.Minute), admin.Tokens{})
		for range 2 { // a quarter of the gate
			_, body := s.get(events, "")
			go func() { _, _ = io.Copy(io.Discard, body) }()
		}
		began := time.Now()
		for range 20 {
			_, body := s.get(events, "")
			if all, err := io.ReadAll(body); err != nil || strings.Count(string(all), "data: ") != 1 {
				t.Fatalf("a further viewer must get one event, but got %.200s: %v", all, err)
			}
			synctest.Wait() // the server frees the slot only after its last write
		}
		if status, _ := s.get("/-/healthy", ""); status != http.StatusOK || time.Since(began) > 0 {
			t.Errorf("a probe got status %d after %s", status, time.Since(began))
		}
	})
}

func TestAViewerWhoDoesNotReadHoldsUpNoStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, pagetest.Since(time.Minute), admin.Tokens{})
		s.get(events, "")
		pass(3 * time.Second)
		s.stop()
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if err := s.server.Shutdown(ctx); err != nil {
			t.Errorf("stopping the server: %v", err)
		}
	})
}

func TestFilesAndRefusals(t *testing.T) {
	n := pagetest.Since(time.Minute)
	server, stop := n.Start(admin.Tokens{Change: "change", Read: "read"})
	defer stop()
	ask := func(method, path string, headers ...string) *httptest.ResponseRecorder {
		w, r := httptest.NewRecorder(), httptest.NewRequest(method, path, nil)
		for i := 0; i < len(headers); i += 2 {
			r.Header.Set(headers[i], headers[i+1])
		}
		server.Handler.ServeHTTP(w, r)
		return w
	}
	index := ask("GET", "/")
	policy := index.Header().Get("Content-Security-Policy")
	if !strings.Contains(policy, "default-src 'none'") || !strings.Contains(policy, "frame-ancestors 'none'") || strings.Contains(policy, "unsafe") {
		t.Errorf("the policy is %q", policy)
	}
	if got := ask("GET", "/", "If-None-Match", index.Header().Get("ETag")).Code; got != http.StatusNotModified {
		t.Errorf("an unchanged page: status %d", got)
	}
	names, _ := fs.Glob(n.Page().Files(), "*")
	forbidden := regexp.MustCompile(`innerHTML|outerHTML|insertAdjacentHTML|(?:src|href)="\w*:?//|@import|url\(`)
	for _, name := range names {
		w := ask("GET", "/assets/"+name)
		if w.Code != http.StatusOK || w.Header().Get("Content-Type") == "" || forbidden.Match(w.Body.Bytes()) {
			t.Errorf("%s: status %d, type %q, has %q", name, w.Code, w.Header().Get("Content-Type"), forbidden.Find(w.Body.Bytes()))
		}
		if name != "index.html" && !strings.Contains(index.Body.String(), `"assets/`+name+`"`) {
			t.Errorf("index.html does not load %s at once", name)
		}
	}
	for path, want := range map[string]int{
		"/assets/none.js": 404, "/assets/..%2fpage.go": 404, "/assets/%2e": 404, "/none": 404,
		"/api/v1/page/history?span=25h": 400, "/api/v1/page/history?span=x": 400, "/api/v1/page/history?span=61s": 200,
		"/api/v1/page/partitions?skip=-1": 400, "/api/v1/page/batches?state=x": 400, "/api/v1/page/batches?from=1.x": 400,
		"/api/v1/page/batches?from=0.18446744073709551615.1.1.1": 200, "/api/v1/page/batches/x": 400, "/api/v1/page/batches/0-9": 404,
	} {
		if w := ask("GET", path, "Authorization", "Bearer read"); w.Code != want {
			t.Errorf("%s: status %d, want %d: %s", path, w.Code, want, w.Body)
		}
	}
	if got := ask("POST", "/api/v1/sinks/files/pause", "Authorization", "Bearer change", "Sec-Fetch-Site", "cross-site").Code; got != http.StatusForbidden {
		t.Errorf("an action from another site: status %d", got)
	}
}
