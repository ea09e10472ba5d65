package registry

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/base/httpclient"
	"forebay/internal/base/setting"
	"forebay/sinks"
	rt "forebay/sinks/registry/registrytest"
)

// inProcess is a transport without a network, for virtual time.
type inProcess struct{ http.Handler }

func (p inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	p.ServeHTTP(w, r)
	return w.Result(), context.Cause(r.Context())
}

func clientOf(h http.Handler, urls ...string) *Client {
	return clientWith(h, sinks.Registry{URLs: urls})
}

func clientWith(h http.Handler, settings sinks.Registry) *Client {
	settings.Timeout = setting.Duration(10 * time.Second)
	c := New("main", settings)
	c.server.http = &httpclient.Client{Transport: inProcess{h}}
	return c
}

func wantError(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("got %v, want an error with %q", err, words)
	}
}

func TestUnknownIDsDoNotFloodTheRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := new(rt.Registry)
		c := clientOf(r, "http://a")
		ctx, cancel := context.WithTimeout(t.Context(), 9500*time.Millisecond)
		defer cancel()
		var asking sync.WaitGroup
		for id := range 1000 {
			asking.Go(func() { wantError(t, c.Fetch(ctx, id), "schema registry main") })
		}
		asking.Wait()
		if got := r.Requests.Load(); got != 10 {
			t.Errorf("%d requests in 10 s, want 10", got)
		}
	})
}

func TestSeveralServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full, lagging, hung := new(rt.Registry), new(rt.Registry), 0
		mux := http.NewServeMux()
		mux.HandleFunc("hung/", func(_ http.ResponseWriter, r *http.Request) { hung++; <-r.Context().Done() })
		mux.Handle("lagging/", lagging)
		mux.Handle("full/api/", http.StripPrefix("/api", full))
		c := clientOf(mux, "http://hung", "http://lagging", "http://full/api/")
		for range 3 {
			if err := c.Fetch(t.Context(), full.Add("s", rt.Schema{Text: `"int"`})); err != nil || hung != 1 {
				t.Fatalf("%v, and the hung server was asked %d times", err, hung)
			}
		}
		err := c.Fetch(t.Context(), 9)
		wantError(t, err, "http://hung: timed out after 10s")
		if errors.Is(err, ErrUnknown) {
			t.Error("an id counts as unknown, although a server did not answer")
		}
		wantError(t, clientOf(mux, "http://full").Fetch(t.Context(), 1), "check the URL and its path")
	})
}

func TestSchemasThatCannotBeUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := new(rt.Registry)
		c := clientOf(r, "http://a")
		onDisk := `syntax = "proto3"; import "internal/protosource/confluent/meta.proto";`
		for want, s := range map[string]rt.Schema{
			"which Forebay cannot read":                {Text: `{"type":"nothing"}`},
			`unsupported schema type "XML"`:            {Type: "XML", Text: "<a/>"},
			"which is not among its references":        {Type: "PROTOBUF", Text: onDisk},
			"which is too large":                       {Type: "JSON", Text: strings.Repeat(" ", maxText+1)},
			`not have version 3 of subject "a/b", whi`: {Text: `"X"`, References: []rt.Reference{{Name: "X", Subject: "a/b", Version: 3}}},
		} {
			wantError(t, c.Fetch(t.Context(), r.Add("s", s)), want)
		}
		cycle := rt.Schema{Text: `"X"`, References: []rt.Reference{{Name: "X", Subject: "cycle", Version: 1}}}
		wantError(t, c.Fetch(t.Context(), r.Add("cycle", cycle)), "cannot read")
	})
}

type rotated struct{}

func (rotated) Reread(string) (setting.Secret, bool) { return "rotated", true }

func TestTLSAndCredentials(t *testing.T) {
	r := new(rt.Registry)
	id := r.Add("s", rt.Schema{Text: `"int"`})
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		sent := request.Header.Get("Authorization")
		if user, password, _ := request.BasicAuth(); sent != "Bearer rotated" && user+password != "mesesame" {
			http.Error(w, "you sent "+sent, http.StatusUnauthorized)
			return
		}
		r.ServeHTTP(w, request)
	}))
	defer server.Close()
	trust := &setting.ClientTLS{CA: filepath.Join(t.TempDir(), "ca.crt")}
	if err := os.WriteFile(trust.CA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	fetch := func(s sinks.Registry) error {
		s.URLs, s.Timeout = []string{server.URL}, setting.Duration(time.Minute)
		return New("main", s).Fetch(t.Context(), id)
	}
	if err := errors.Join(
		fetch(sinks.Registry{TLS: trust, User: "me", Password: "sesame"}),
		fetch(sinks.Registry{TLS: trust, Headers: map[string]sinks.Secret{"authorization": "Bearer rotated"}}),
		fetch(sinks.Registry{TLS: trust, Token: "expired", Secrets: rotated{}}),
	); err != nil {
		t.Error(err)
	}
	wantError(t, fetch(sinks.Registry{Token: "rotated"}), "certificate")
	err := fetch(sinks.Registry{TLS: trust, Token: "expired"})
	wantError(t, err, "401 Unauthorized: check the credentials (user and password, token")
	if strings.Contains(err.Error(), "expired") {
		t.Errorf("the error shows the token: %v", err)
	}
}

func TestOAuthTokensServeUntilTheyAreRefused(t *testing.T) {
	var issued atomic.Int64
	tokens := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":"t%d","expires_in":3600}`, issued.Add(1))
	}))
	defer tokens.Close()
	var sent []string
	c := clientOf(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent = append(sent, r.Header.Get("Authorization"))
		if len(sent) == 2 {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, `{"schema":"\"int\""}`)
	}), "http://a", "http://b")
	c.server.settings.OAuth = &sinks.OAuth{TokenURL: tokens.URL, ClientID: "id", ClientSecret: "s"}
	err := errors.Join(c.Fetch(t.Context(), 1), c.Fetch(t.Context(), 2))
	if err != nil || !slices.Equal(sent, []string{"Bearer t1", "Bearer t1", "Bearer t2"}) {
		t.Errorf("it sends %q, and gives %v", sent, err)
	}
}
