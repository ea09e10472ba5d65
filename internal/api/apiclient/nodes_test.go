package apiclient_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"forebay/internal/api/apiclient"
)

// scripted is a node that answers its probe with ready, and all else with serve.
type scripted struct {
	*httptest.Server
	asked atomic.Int32
}

func newScripted(t *testing.T, ready bool, serve http.HandlerFunc) *scripted {
	t.Helper()
	s := &scripted{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close") // a closed server then refuses the next request
		if r.URL.Path == "/-/ready" {
			fmt.Fprintf(w, `{"ready":%t}`, ready)
			return
		}
		s.asked.Add(1)
		serve(w, r)
	}))
	t.Cleanup(s.Close)
	return s
}

func succeed(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"lanes":[]}`) }

func hangUp(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func connect(addresses ...string) *apiclient.Client {
	return apiclient.Connect(apiclient.Target{Addresses: strings.Join(addresses, ", ")})
}

func TestAChangeIsNeverSentTwice(t *testing.T) {
	for name, c := range map[string]struct {
		serve http.HandlerFunc
		words string
	}{
		"no answer": {hangUp, "may have been applied"},
		"the lead was lost meanwhile": {func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprint(w, `{"error":"the lead was lost"}`)
		}, "the lead was lost"},
	} {
		a, b := newScripted(t, true, c.serve), newScripted(t, true, c.serve)
		err := connect(a.URL, b.URL).PauseSink(t.Context(), "pages", true)
		if sent := a.asked.Load() + b.asked.Load(); sent != 1 || err == nil || !strings.Contains(err.Error(), c.words) {
			t.Errorf("%s: sent %d times: %v", name, sent, err)
		}
	}
}

func TestWhatWasNotSentGoesToAnotherNode(t *testing.T) {
	t.Parallel()
	hung := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Error("a node that hangs got the change")
			return
		}
		<-r.Context().Done()
	}))
	defer hung.Close()
	stranger := httptest.NewServer(http.NotFoundHandler())
	defer stranger.Close()
	a, b := newScripted(t, true, succeed), newScripted(t, true, succeed)
	c := connect("127.0.0.1:1", hung.URL, stranger.URL, a.URL, b.URL)
	for range 2 {
		if err := c.PauseSink(t.Context(), "pages", true); err != nil {
			t.Fatal(err)
		}
	}
	if a.asked.Load() == 0 {
		a, b = b, a // on a slow machine, the client may have chosen b
	}
	a.Close()
	if err := c.PauseSink(t.Context(), "pages", true); err != nil || a.asked.Load() != 2 || b.asked.Load() != 1 {
		t.Errorf("after the chosen node has gone: %v, %d and %d changes", err, a.asked.Load(), b.asked.Load())
	}
}

func TestAReadGoesOnWithAnotherNode(t *testing.T) {
	// The node that is not ready is the last resort.
	unready, failing := newScripted(t, false, succeed), newScripted(t, true, hangUp)
	c := connect(unready.URL, failing.URL)
	if _, err := c.Status(t.Context()); err != nil || unready.asked.Load() != 1 {
		t.Errorf("%v", err)
	}
	unready.Close()
	_, err := c.Status(t.Context())
	if !errors.Is(err, apiclient.ErrUnavailable) || !strings.Contains(err.Error(), unready.URL) || !strings.Contains(err.Error(), failing.URL) {
		t.Errorf("with no node left: %v", err)
	}
}
