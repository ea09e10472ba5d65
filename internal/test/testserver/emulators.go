package testserver

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
)

// The account that Azurite serves, at http://Addr/AzureAccount.
const (
	AzureAccount = "forebay"
	AzureKey     = "Zm9yZWJheS1zZWNyZXQ="
)

// FakeGCS starts fake-gcs-server on plain HTTP, with the empty bucket "lake". It checks no login,
// and keeps its objects in memory.
func FakeGCS(tb testing.TB) *Server {
	tb.Helper()
	program := installedBy(tb, "emulators", "gcs/bin/fake-gcs-server")
	s := newServer(tb, Options{})
	check(tb, os.MkdirAll(s.Dir+"/seed/lake", 0o755))
	s.command = []string{
		program, "-scheme", "http", "-host", "127.0.0.1", "-port", s.port(),
		"-backend", "memory", "-data", s.Dir + "/seed", "-log-level", "error",
	}
	s.ready = func(ctx context.Context) error { return answersOK(ctx, "http://"+s.Addr+"/storage/v1/b/lake") }
	s.Boot()
	return s
}

// Azurite starts Azure's emulator on plain HTTP, with the empty container "lake". A kill loses
// recent writes.
func Azurite(tb testing.TB) *Server {
	tb.Helper()
	script := installedBy(tb, "emulators", "azurite/node_modules/.bin/azurite-blob")
	s := newServer(tb, Options{})
	s.env = []string{"AZURITE_ACCOUNTS=" + AzureAccount + ":" + AzureKey}
	s.command = []string{
		Program(tb, "node"), script, "--silent", "--disableTelemetry",
		"--blobHost", "127.0.0.1", "--blobPort", s.port(), "--location", s.Dir,
	}
	s.ready = func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", s.Addr)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	s.Boot()
	makeContainer(tb, s.Addr)
	return s
}

func makeContainer(tb testing.TB, addr string) {
	tb.Helper()
	const path, version = "/" + AzureAccount + "/lake", "2021-12-02"
	key, err := base64.StdEncoding.DecodeString(AzureKey)
	check(tb, err)
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("PUT" + strings.Repeat("\n", 12) + "x-ms-version:" + version + "\n/" + AzureAccount + path + "\nrestype:container"))
	request, err := http.NewRequestWithContext(tb.Context(), http.MethodPut, "http://"+addr+path+"?restype=container", nil)
	check(tb, err)
	request.Close = true
	request.Header.Set("X-Ms-Version", version)
	request.Header.Set("Authorization", "SharedKey "+AzureAccount+":"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	answer, err := http.DefaultClient.Do(request)
	check(tb, err)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusCreated {
		tb.Fatalf("making a container in Azurite: %s", answer.Status)
	}
}
