package gcs

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/cloud/cloudtest"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

func TestLogins(t *testing.T) {
	var issued atomic.Int64
	addr := cloudtest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		const token = `{"access_token":"%s","token_type":"Bearer","expires_in":3600}`
		switch {
		case r.URL.Path == "/token" && r.FormValue("assertion") != "":
			fmt.Fprintf(w, token, fmt.Sprint("key", issued.Add(1)))
		case r.Header.Get("Metadata-Flavor") == "Google":
			fmt.Fprintf(w, token, "machine")
		case path.Base(r.URL.Path) == "refused":
			w.WriteHeader(http.StatusUnauthorized)
		default:
			fmt.Fprint(w, r.Header.Get("Authorization"))
		}
	})
	// These keep the default chain away from this machine's credentials and metadata service.
	t.Setenv("GCE_METADATA_HOST", addr)
	t.Setenv("HOME", t.TempDir())
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", "")
	key, err := rsa.GenerateKey(rand.Reader, 1024)
	must(t, err)
	file := t.TempDir() + "/key.json"
	must(t, os.WriteFile(file, fmt.Appendf(nil, `{"type":"service_account","client_email":"a@b","token_uri":"http://%s/token","private_key":%q}`,
		addr, pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})), 0o600))

	given := map[string]string{"gcs.service.host": "http://" + addr}
	open := func(a Access) store.Store {
		s, err := a.OpenLocation(t.Context(), sinks.Env{}, &url.URL{Scheme: "gs", Host: "lake", Path: "/a"},
			func(context.Context) (map[string]string, error) { return given, nil })
		must(t, err)
		t.Cleanup(s.Close)
		return s
	}
	sends := func(s store.Store, want string) {
		t.Helper()
		if got, err := s.Get(t.Context(), "file"); strings.TrimPrefix(string(got), "Bearer ") != want || err != nil {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
	sends(open(Access{}), "machine")
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", file)
	s := open(Access{})
	sends(s, "key1")
	sends(s, "key1")
	_, err = s.Get(t.Context(), "refused")
	cloudtest.Says(t, err, "rejected the credentials")
	sends(s, "key2")
	for _, token := range []string{"vended", "renewed"} {
		given["gcs.oauth2.token"] = token
		sends(s, token)
	}
	sends(open(Access{CredentialsFile: file}), "key3")
	sends(open(Access{Anonymous: true}), "")
}

func TestRefusals(t *testing.T) {
	for says, status := range map[string]int{"the bucket does not exist": 404, "objectUser": 403, "an organization policy": 412} {
		b := bucketOf(t, settingsAt(cloudtest.Serve(t, func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, `{"error":{"message":"constraints/gcp.restrictNonCmekServices"}}`, status)
		})))
		cloudtest.Says(t, b.PutIfAbsent(t.Context(), "file", nil), says)
	}
}

func TestAFailedPreconditionWithoutAFileKeepsTheParts(t *testing.T) {
	b := bucketOf(t, settingsAt(cloudtest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(map[string]int{"POST": 412, "GET": 404, "DELETE": 403}[r.Method])
	})))
	cloudtest.Says(t, b.Complete(t.Context(), store.Upload{Name: "file", Tags: []string{"1"}}), "the object does not exist")
}

func TestListingsHavePagesAndRateLimits(t *testing.T) {
	var limited atomic.Bool
	s := settingsAt(cloudtest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		if !limited.Swap(true) {
			w.WriteHeader(http.StatusTooManyRequests)
		}
		fmt.Fprint(w, map[string]string{
			"":  `{"items":[{"name":"p/"},{"name":"p/a"}],"nextPageToken":"1"}`,
			"1": `{"nextPageToken":"2"}`,
			"2": `{"items":[{"name":"p/b"}]}`,
		}[r.FormValue("pageToken")])
	}))
	s.Prefix = "p"
	if got := storetest.Names(t, bucketOf(t, s), ""); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("got %q", got)
	}
}

func TestBadSettings(t *testing.T) {
	for key, change := range map[string]func(*Settings){
		"bucket":          func(s *Settings) { s.Bucket = "gs://lake" },
		"prefix":          func(s *Settings) { s.Prefix = "a/../b" },
		"statePrefix":     func(s *Settings) { s.StatePrefix = s.Prefix + "/state" },
		"endpoint":        func(s *Settings) { s.Endpoint = "localhost:4443" },
		"storageClass":    func(s *Settings) { s.StorageClass = "GLACIER" },
		"credentialsFile": func(s *Settings) { s.Anonymous, s.CredentialsFile = false, "kind.go" },
	} {
		s := settingsAt("127.0.0.1:1")
		change(s)
		if got := cloudtest.Problems(t, s); got != key {
			t.Errorf("got problems of %q, want one of %q", got, key)
		}
	}
}

func TestAWebServersPageIsNoMissingBucket(t *testing.T) {
	b := bucketOf(t, settingsAt(cloudtest.Serve(t, func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "<html>Not here</html>", http.StatusNotFound)
	})))
	if err := b.PutIfAbsent(t.Context(), "file", nil); err == nil || !strings.Contains(err.Error(), "check the endpoint setting") {
		t.Errorf("got %v, want advice about endpoint", err)
	}
}
