package admin_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/gateway/internal/server/admin"
)

func withTokens(node admin.Node) admin.Options {
	return admin.Options{Node: node, Metrics: prometheus.NewRegistry(), Tokens: func() admin.Tokens { return admin.Tokens{Change: "change", Read: "read"} }}
}

// pipes is a listener without a network, so that its server can run on a virtual clock.
type pipes struct {
	net.Listener
	conns chan net.Conn
}

func (p pipes) Accept() (net.Conn, error) {
	if conn, ok := <-p.conns; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error { close(p.conns); return nil }

// The server's real limits end slow and huge requests. Without them, each client here would go on
// for ever.
func TestSlowAndHugeRequestsEnd(t *testing.T) {
	const (
		get  = "GET /api/v1/status HTTP/1.1\r\nHost: n\r\nAuthorization: Bearer read\r\n"
		post = "POST /api/v1/parked/discard HTTP/1.1\r\nHost: n\r\nAuthorization: Bearer change\r\n"
	)
	for name, c := range map[string]struct {
		begin, repeat string
		pause         time.Duration
		deaf          bool
		answer        string
	}{
		"a client that says nothing":  {pause: time.Second},
		"a slow header":               {begin: get + "X: ", repeat: "x", pause: time.Second},
		"a slow body":                 {begin: post + "Content-Length: 1000000\r\n\r\n", repeat: " ", pause: time.Second, answer: "400"},
		"a slow body without a token": {begin: "POST /api/v1/gaps/skip HTTP/1.1\r\nHost: n\r\nContent-Length: 100000\r\n\r\n", repeat: " ", pause: time.Second},
		"an idle connection":          {begin: get + "\r\n", pause: time.Second, answer: "200"},
		"a client that never reads":   {begin: get + "\r\n", pause: time.Second, deaf: true},
		"an endless path":             {begin: "GET /", repeat: strings.Repeat("x", 4096), answer: "431"},
		"an endless header":           {begin: get, repeat: "X: " + strings.Repeat("x", 4096) + "\r\n", answer: "431"},
		"an endless body":             {begin: post + "Transfer-Encoding: chunked\r\n\r\n", repeat: "1000\r\n" + strings.Repeat(" ", 4096) + "\r\n", answer: "400"},
		"a body of a terabyte":        {begin: post + "Content-Length: 1000000000000\r\n\r\n{\"ids\":[", repeat: strings.Repeat("1,", 2048), answer: "400"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				node := &fakeMember{}
				server, listener := admin.New(withTokens(node)), pipes{conns: make(chan net.Conn)}
				gate := admin.NewGate(listener, 10, func() {})
				gate.Guard(server)
				go func() { _ = server.Serve(gate) }()
				defer func() { _ = server.Close() }()
				client, served := net.Pipe()
				defer func() { _ = client.Close() }()
				listener.conns <- served
				answer := make(chan []byte, 1)
				if c.deaf {
					answer <- nil
				} else {
					go func() { text, _ := io.ReadAll(client); answer <- text }()
				}
				sent, began := 0, time.Now()
				for text := c.begin; ; text = c.repeat {
					_ = client.SetWriteDeadline(time.Now().Add(time.Second))
					n, err := io.WriteString(client, text)
					if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
						break
					}
					sent += n
					if sent > 2<<20 || time.Since(began) > 5*time.Minute {
						t.Fatalf("the server still listens after %d bytes and %s", sent, time.Since(began))
					}
					time.Sleep(c.pause)
				}
				synctest.Wait()
				if text := <-answer; (c.answer != "" && !bytes.HasPrefix(text, []byte("HTTP/1.1 "+c.answer))) || len(node.changes) > 0 || gate.Open() > 0 {
					t.Errorf("%d connections, the changes %q, and the answer %.200s", gate.Open(), node.changes, text)
				}
			})
		})
	}
}

func TestTokensAreThoseInForce(t *testing.T) {
	tokens, o := admin.Tokens{}, withTokens(&fakeNode{reasons: []string{"broker b7 is away"}})
	o.Tokens = func() admin.Tokens { return tokens }
	handler := admin.New(o).Handler
	ask := func(path, token string) *httptest.ResponseRecorder {
		r, w := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+token)
		handler.ServeHTTP(w, r)
		return w
	}
	for _, c := range []struct {
		tokens admin.Tokens
		sent   string
		want   int
	}{
		{admin.Tokens{}, "", 200},
		{admin.Tokens{Change: "c"}, "", 200},
		{admin.Tokens{Change: "c", Read: "r"}, "", 401},
		{admin.Tokens{Change: "c", Read: "r"}, "r", 200},
		{admin.Tokens{Change: "c", Read: "r"}, "c", 200},
		{admin.Tokens{Change: "c", Read: "new"}, "r", 401},
	} {
		tokens = c.tokens
		if w := ask("/metrics", c.sent); w.Code != c.want {
			t.Errorf("%+v: got %d", c, w.Code)
		}
		if w := ask("/-/ready", c.sent); w.Code != 503 || strings.Contains(w.Body.String(), "b7") != (c.want == 200) {
			t.Errorf("%+v: readiness is %d %s", c, w.Code, w.Body)
		}
	}
}
