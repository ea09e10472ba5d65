package hdfs

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/store"
)

func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// stopped returns the address of a server that has ended.
func stopped() string {
	server := httptest.NewServer(nil)
	server.Close()
	return server.URL
}

func answering(t *testing.T, status int, body string) string {
	return serve(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) })
}

func standby(t *testing.T, asked *atomic.Int64) string {
	return serve(t, func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		http.Error(w, `{"RemoteException":{"exception":"StandbyException",
			"message":"Operation category READ is not supported in state standby."}}`, http.StatusForbidden)
	})
}

func TestTheActiveNameNodeIsFoundAndKept(t *testing.T) {
	var asked atomic.Int64
	f := folderOf(t, settingsAt(stopped(), standby(t, &asked), answering(t, http.StatusOK, `{"boolean":true}`)))
	for range 3 {
		must(t, f.Delete(t.Context(), "x"))
	}
	if asked.Load() != 1 {
		t.Errorf("the standby was asked %d times", asked.Load())
	}
	says(t, tryOpen(t, settingsAt(standby(t, &asked))), "list every NameNode")
}

func TestADeadDataNodeIsLeftOut(t *testing.T) {
	var got atomic.Value
	alive := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got.Store(string(body))
		w.WriteHeader(http.StatusCreated)
	})
	f := folderOf(t, settingsAt(serve(t, func(w http.ResponseWriter, r *http.Request) {
		to := alive
		if r.Method == http.MethodGet || r.URL.Query().Get("excludedatanodes") == "" {
			to = stopped()
		}
		http.Redirect(w, r, to+"/?delegation=the-token", http.StatusTemporaryRedirect)
	})))
	_, err := f.PutPart(t.Context(), "x", "id", 1, []byte("a"))
	must(t, err)
	if _, err = f.PutLastPart(t.Context(), "x", "id", 2, []byte("b")); err != nil || got.Load() != "ab" {
		t.Errorf("the other DataNode got %q: %v", got.Load(), err)
	}
	_, err = f.Get(t.Context(), "x")
	says(t, err, "cannot connect to DataNode")
	if strings.Contains(fmt.Sprint(err), "the-token") {
		t.Error("the error shows the token")
	}
}

func TestACancelledStreamIsNotEnded(t *testing.T) {
	reading, read := make(chan struct{}), make(chan error, 1)
	dataNode := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		close(reading)
		_, err := io.Copy(io.Discard, r.Body)
		read <- err
	})
	f := folderOf(t, settingsAt(serve(t, http.RedirectHandler(dataNode, http.StatusTemporaryRedirect).ServeHTTP)))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := f.PutPart(ctx, "x", "id", 1, []byte("a"))
	must(t, err)
	go func() { <-reading; cancel() }()
	if _, err = f.PutLastPart(ctx, "x", "id", 3, []byte("c")); err == nil || <-read == nil {
		t.Errorf("a stream without its second part looks whole: %v", err)
	}
}

func TestAnotherServerIsNoEmptyDirectory(t *testing.T) {
	for body, status := range map[string]int{
		"no such page": http.StatusNotFound, "<html>": http.StatusOK, "{}": http.StatusOK,
		`{"FileStatuses":{"FileStatus":[{"pathSuffix":"a"}`: http.StatusOK,
	} {
		f := folderOf(t, settingsAt(answering(t, status, body)))
		_, listErr := f.fs.readDir(t.Context(), "/", "")
		for i, err := range []error{listErr, f.Delete(t.Context(), "x"), f.Complete(t.Context(), store.Upload{}), f.fs.create(t.Context(), "/x", payload{})} {
			if err == nil || errors.Is(err, store.ErrNotFound) {
				t.Errorf("%s: call %d gives %v", body, i, err)
			}
		}
	}
}

// TestARenameNeedsAServerThatKeepsTheName uses the rejections of Hadoop 3.5.0's NameNode and HttpFS.
func TestARenameNeedsAServerThatKeepsTheName(t *testing.T) {
	for _, tc := range []struct{ name, exception, message, wantError string }{
		{"NameNode", "IllegalArgumentException", `Failed to parse "forebay&probe" as a radix-10 long integer.`, ""},
		{"HttpFS", "IllegalArgumentException", "Parameter [offset], invalid value [forebay&amp;probe]", "list the NameNodes"},
		{"another failure", "IOException", "Too many open files", "Too many open files"},
		{"a missing file", "FileNotFoundException", "Path is not a file: /", "Path is not a file"},
		{"no rejection", "", "", "not a WebHDFS endpoint"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var renamed atomic.Bool
			f := folderOf(t, settingsAt(serve(t, func(w http.ResponseWriter, r *http.Request) {
				isRename := r.URL.Query().Get("op") == "RENAME"
				if isRename {
					renamed.Store(true)
				}
				if isRename || tc.exception == "" {
					_, _ = io.WriteString(w, `{"boolean":true}`)
					return
				}
				body := fmt.Sprintf(`{"RemoteException":{"exception":%q,"message":%q}}`, tc.exception, tc.message)
				http.Error(w, body, http.StatusBadRequest)
			})))
			err := f.fs.rename(t.Context(), "/from", "/data", "c=A&B/x")
			if renamed.Load() != (tc.wantError == "") {
				t.Fatalf("renamed: %t, error: %v", renamed.Load(), err)
			}
			if tc.wantError == "" {
				must(t, err)
				return
			}
			says(t, err, tc.wantError)
			if errors.Is(err, store.ErrNotFound) {
				t.Errorf("the file counts as lost: %v", err)
			}
		})
	}
}

func TestAGatewayWithPasswords(t *testing.T) {
	plain := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("a request went without TLS") })
	knox := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch _, password, _ := r.BasicAuth(); {
		case password != "right":
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == "/gateway/default/webhdfs/v1/x":
			http.Redirect(w, r, "https://"+r.Host+"/data", http.StatusTemporaryRedirect)
		case r.URL.Path == "/data":
			w.WriteHeader(http.StatusCreated)
		default:
			http.Redirect(w, r, plain, http.StatusTemporaryRedirect)
		}
	}))
	defer knox.Close()
	s := settingsAt(knox.URL + "/gateway/default")
	s.Password, s.TLS = "right", &setting.ClientTLS{CA: t.TempDir() + "/ca.pem"}
	must(t, os.WriteFile(s.TLS.CA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: knox.Certificate().Raw}), 0o600))
	must(t, folderOf(t, s).fs.create(t.Context(), "/x", payload{}))
	says(t, folderOf(t, s).fs.create(t.Context(), "/y", payload{}), "does not use TLS")
	s.Password = "wrong"
	says(t, tryOpen(t, s), "check the user and password settings")
}

func TestBadSettings(t *testing.T) {
	for want, change := range map[string]func(*Settings){
		`such as "http://nn:9870"`:           func(s *Settings) { s.NameNodes[0] = "hdfs://nn:8020" },
		`use "https://nn:50470"`:             func(s *Settings) { s.NameNodes[0] = "swebhdfs://nn:50470" },
		"nameNodes: expected an http":        func(s *Settings) { s.NameNodes[0] = "nn:9870" },
		`dir: expected only the path, "/a"`:  func(s *Settings) { s.Dir = "hdfs://nn:8020/a" },
		`dir: "a" is not`:                    func(s *Settings) { s.Dir = "a" },
		`dir: "/a/.." is not`:                func(s *Settings) { s.Dir = "/a/.." },
		"dir: does not support placeholders": func(s *Settings) { s.Dir = "/a/%Y-%m-%d" },
		"is inside dir":                      func(s *Settings) { s.StateDir = s.Dir + "/state" },
		"path: ":                             func(s *Settings) { s.Path = "{hour}:{minute}" },
		"password: would be sent":            func(s *Settings) { s.Password = "x" },
		"kerberos: requires exactly one":     func(s *Settings) { s.Kerberos = &setting.Kerberos{} },
		`umask: invalid umask "644"`:         func(s *Settings) { s.Umask = "644" },
	} {
		s := settingsAt("http://nn:9870")
		change(s)
		var got []string
		s.Validate(sinks.Setup{}, func(key, text string, args ...any) { got = append(got, key+": "+fmt.Sprintf(text, args...)) })
		if len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
