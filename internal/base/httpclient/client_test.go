package httpclient

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/base/release"
)

func TestRetryAfter(t *testing.T) {
	for header, want := range map[string]time.Duration{
		"": 0, "soon": 0, "-1": 0, "NaN": 0, "3": 3 * time.Second, "0.5": time.Second / 2, "120": 2 * time.Minute,
		"1e30": maxPause, "Sat, 01 Jan 2000 00:00:07 GMT": 7 * time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			var p Pause
			began := time.Now()
			p.ByRetryAfter(http.Header{"Retry-After": {header}}, io.EOF)
			for err := p.Wait(t.Context()); err != nil; err = p.Wait(t.Context()) {
				if want <= quietPause || errors.Is(err, io.EOF) || !errors.Is(err, ErrPaused) {
					t.Fatalf("%q gives %v", header, err)
				}
				<-time.After(time.Second)
			}
			if got := time.Since(began); got != want {
				t.Errorf("%q holds requests for %v, want %v", header, got, want)
			}
		})
	}
}

func TestABusyHostAloneIsPaused(t *testing.T) {
	busy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "3600")
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	defer busy.Close()
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", busy.URL)
		w.WriteHeader(http.StatusTemporaryRedirect)
		fmt.Fprint(w, r.UserAgent())
	}))
	defer other.Close()
	c := New(Config{})
	defer c.Close()
	const agent = "forebay/" + release.Version
	for i, step := range []struct {
		url, body string
		err       error
	}{{busy.URL, "", nil}, {busy.URL, "", ErrPaused}, {other.URL, agent, nil}, {other.URL, "fore", ErrTooLarge}} {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, step.url+"?sig=hunter2", nil)
		var body []byte
		response, err := c.Do(request)
		if err == nil {
			body, err = ReadBody(response, int64(len(step.body)))
			_ = response.Body.Close()
		}
		if string(body) != step.body || !errors.Is(err, step.err) || strings.Contains(fmt.Sprint(err), "hunter2") {
			t.Errorf("request %d gives %q, %v; want %q, %v", i, body, err, step.body, step.err)
		}
	}
}
