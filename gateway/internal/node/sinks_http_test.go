package node

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"forebay/internal/test/await"
)

// Such a destination stores no owner that could tell of the old name.
func TestAnHTTPSinkGoesOnUnderANewURLAndName(t *testing.T) {
	t.Parallel()
	var lines atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.URL.Path == "/right" {
			lines.Add(int64(strings.Count(string(body), "\n")))
		} else {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer server.Close()
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	pointAt := func(path string) {
		if err := os.WriteFile(p.path("url"), []byte(server.URL+path), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	pointAt("/wrong")
	p.sinks += fmt.Sprintf("[sinks.hook.http]\ncontent = \"raw\"\nurl = \"${file:%s}\"\n", p.path("url"))
	r := p.up()
	b.produce("clicks", 0, numbers(0, 10)...)
	r.awaitSink("hook", "retrying")
	pointAt("/right")
	p.save()
	r.reload()
	r.awaitDelivered("hook", 10)
	r.awaitCaughtUp()

	p.save("sinks.hook", "sinks.renamed")
	r.reload()
	b.produce("clicks", 0, numbers(10, 2)...)
	await.That(t, "the new records", func() bool { return lines.Load() >= 12 })
	if got := lines.Load(); got != 12 {
		t.Fatalf("the server has got %d records, want 12", got)
	}
	r.awaitCaughtUp() // the old name is gone
}
