package apiclient_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/api/apiclient"
)

// If the server at the address is not a node, the error says so. It also says how to name the
// node.
func TestWhatAnswersIsNoNode(t *testing.T) {
	page := func(status int, kind, text string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", kind)
			w.WriteHeader(status)
			_, _ = io.WriteString(w, text)
		}
	}
	for name, c := range map[string]struct {
		server *httptest.Server
		words  string
	}{
		"a page":         {httptest.NewServer(page(200, "text/html", "<html>")), "a different service responded (200 OK, text/html)"},
		"none there":     {httptest.NewServer(http.NotFoundHandler()), "a different service responded (404 Not Found, text/plain"},
		"another's JSON": {httptest.NewServer(page(200, "application/json", `{"status":"green"}`)), "a different service responded"},
		"a node's TLS":   {httptest.NewTLSServer(http.NotFoundHandler()), "use https://127.0.0.1:"},
	} {
		t.Run(name, func(t *testing.T) {
			defer c.server.Close()
			address := c.server.Listener.Addr().String()
			client := apiclient.New(address, "")
			_, status := client.Status(t.Context())
			_, config := client.Config(t.Context())
			for what, err := range map[string]error{"status": status, "config": config} {
				if !errors.Is(err, apiclient.ErrUnavailable) || !strings.Contains(err.Error(), address) || !strings.Contains(err.Error(), "--addr") {
					t.Errorf("%s: %v", what, err)
				}
			}
			if status == nil || !strings.Contains(status.Error(), c.words) {
				t.Errorf("got %v, want %q", status, c.words)
			}
		})
	}
}

// TestANodeThatHangs: a read gives up after ten seconds.
func TestANodeThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		defer func() { _ = there.Close() }()
		go func() { _, _ = io.Copy(io.Discard, there) }()
		client := apiclient.NewOver("node:8420", func() (net.Conn, error) { return here, nil })
		began := time.Now()
		_, err := client.Status(t.Context())
		if took := time.Since(began); !errors.Is(err, apiclient.ErrUnavailable) || took != 10*time.Second || !strings.Contains(err.Error(), "timed out after 10s") {
			t.Errorf("after %s: %v", took, err)
		}
	})
}
