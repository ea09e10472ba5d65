package cli

import (
	"archive/tar"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/api/apiclient"
)

// bundle runs support bundle and returns its files, by their names within the top folder.
func bundle(t *testing.T, stdin string, flags ...string) map[string]string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "bundle.tar.gz")
	code, out, say := forebay(t, stdin, append([]string{"support", "bundle", path, "-o", "json"}, flags...)...)
	info, err := os.Stat(path)
	if code != exitOK || err != nil || info.Mode().Perm() != 0o600 {
		t.Fatalf("exit code %d, %v, %v\n%s%s", code, err, info, out, say)
	}
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	return bundleFiles(t, f, out)
}

// bundleFiles unpacks a bundle, and adds the command's summary.
func bundleFiles(t *testing.T, packed io.Reader, summary string) map[string]string {
	t.Helper()
	unpacked, err := gzip.NewReader(packed)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{"stdout.json": summary}
	for archive := tar.NewReader(unpacked); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		text, failed := io.ReadAll(archive)
		if err != nil || failed != nil {
			t.Fatal(err, failed)
		}
		_, name, _ := strings.Cut(header.Name, "/")
		files[name] = string(text)
		if strings.HasSuffix(name, ".json") && !json.Valid(text) {
			t.Errorf("%s is no JSON: %s", name, text)
		}
	}
}

// wantIn checks that each file has some words.
func wantIn(t *testing.T, files, words map[string]string) {
	t.Helper()
	for name, want := range words {
		if !strings.Contains(files[name], want) {
			t.Errorf("%s lacks %q: %.1000s\n%s", name, want, files[name], files["manifest.json"])
		}
	}
}

func TestABundleHoldsNoSecretAndNoRecord(t *testing.T) {
	const fromFile, fromEnv, inDSN = "secret-of-a-file", "secret-of-a-variable", "secret-in-a-dsn"
	// This store repeats the key that it was given, as some servers do.
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Minio-Error-Code", "AccessDenied")
		w.Header().Set("X-Minio-Error-Desc", "no such key as "+fromFile)
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, "<Error><Code>AccessDenied</Code><Message>no such key as %s</Message></Error>", fromFile)
	}))
	defer store.Close()
	keyFile := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(keyFile, []byte(fromFile+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("BUNDLE_PASSWORD", fromEnv)
	d, stop := troubledNode(t, fmt.Sprintf(`[sinks.store.s3]
endpoint = %q
region = "here"
bucket = "clicks"
accessKey = "forebay"
secretKey = "${file:%s}"
[sinks.db]
postgres = { dsn = "postgres://u:%s@127.0.0.1:1/db", password = "${env:BUNDLE_PASSWORD}", table = "t" }
mapping.columns = [{ name = "v", value = "value" }]
`, store.URL, keyFile, inDSN))
	d.await("the store's words in the status", func() bool {
		status, _ := d.client.Status(t.Context())
		return strings.Contains(fmt.Sprint(status), fromFile)
	})
	clean := func(files map[string]string) {
		t.Helper()
		for name, text := range files {
			for _, secret := range []string{changeToken, readToken, fromFile, fromEnv, inDSN, refusedValue} {
				if strings.Contains(text, secret) || strings.Contains(text, base64.RawStdEncoding.EncodeToString([]byte(secret))[:16]) {
					t.Errorf("%s has %s", name, secret)
				}
			}
		}
	}
	config := d.path("forebay.toml")
	files := bundle(t, "", "-c", config) // it takes address and token from the file
	clean(files)
	wantIn(t, files, map[string]string{
		"nodes/n1/status.json": "no such key as [redacted]", "nodes/n1/parked.json": "int(‹…›): not an integer",
		"nodes/n1/log.txt": "forebay is starting", "nodes/n1/config.toml": "readToken = '[redacted]'", "nodes/n1/gaps.json": `"pending": true`,
		"nodes/n1/metrics.txt": "forebay_build_info", "nodes/n1/goroutine.txt": "supportReport(...)", "nodes/n1/heap.txt": "HeapAlloc",
		"nodes/n1/config-history.json": "[",
		"nodes/n1/batches-0.json":      "clicks", "nodes/n1/files.txt": "node.json", "nodes/n1/system.json": "cpus", "disk/wal-0.json": "segments",
	})
	t.Setenv("FOREBAY_TOKEN", readToken)
	if _, errs, code := d.command("support bundle " + d.path("none.tar.gz")); code != exitFailure || !strings.Contains(errs, "the read-only token") {
		t.Errorf("with the read token: exit code %d, %s", code, errs)
	}

	stop()
	journal := "time=2026-01-01T00:00:00Z level=ERROR msg=\"forebay is exiting\" error=\"" + fromEnv + " ‹" + refusedValue + "›\"\r\n" +
		`{"topic":"clicks","value":"` + refusedValue + "\"}\n" + refusedValue + "\n" +
		"goroutine 7 [running]:\nforebay/wal.(*Log).Append(0xc0001, {0x34313131, 0x4})\n\t/src/wal/log.go:12 +0x1d\n"
	files = bundle(t, journal, "-c", config, "--log", "-")
	clean(files)
	wantIn(t, files, map[string]string{
		"disk/log.txt": "[redacted] ‹…›\"\ngoroutine 7 [running]:\nforebay/wal.(*Log).Append(...)\n\t/src/wal/log.go:12", "disk/config.toml": "[sinks.db.postgres]",
		"disk/wal-0.json": `"parked": 2`, "disk/owner.json": "n1", "manifest.json": "cannot reach a Forebay node",
	})
	// A node is often down because its file is wrong.
	d.withNode("logLevel = \"" + inDSN + "\"\n")
	files = bundle(t, "", "-c", config)
	clean(files)
	wantIn(t, files, map[string]string{"manifest.json": "line 2 is invalid", "disk/files.txt": "node.json"})
	wantIn(t, bundle(t, "", "--data-dir", d.path("data")), map[string]string{"manifest.json": "no node was queried", "disk/wal-0.json": "segments"})

	if _, errs, code := d.command("support bundle " + d.path("none.tar.gz")); code != exitUnavailable || !strings.Contains(errs, "--config FILE") {
		t.Errorf("without a node: exit code %d, %s", code, errs)
	}
	if _, err := os.Stat(d.path("none.tar.gz")); err == nil {
		t.Error("an empty bundle was written")
	}
	if code, _, say := forebay(t, "", "support", "bundle", config, "--data-dir", d.path("data")); code != exitFailure || !strings.Contains(say, "file exists") {
		t.Errorf("over a file: exit code %d, %s", code, say)
	}
}

// A cluster runs on its own certificates, and --ca verifies them. A command with several addresses
// works while one node is down. A support bundle covers all nodes.
func TestAClusterOnItsOwnCertificates(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	certs := f.path("certs")
	wants(t, exitOK, "forebay operator certificates "+certs+" n1 n2 n3")
	for i := range 3 {
		f.node[i] = "clusterTLS = true\n"
		f.more[i] = fmt.Sprintf(`tls = { cert = "%[1]s/n%[2]d.crt", key = "%[1]s/n%[2]d.key", ca = "%[1]s/ca.crt" }`, certs, i+1)
	}
	f.start(0, 1, 2)
	ca, all := certs+"/ca.crt", strings.Join(f.http[:3], ",")
	flags := " --ca " + ca + " --addr " + all
	wants(t, exitOK, "forebay operator peers --wait"+flags)
	if out := wants(t, exitUnavailable, "forebay status --addr https://"+f.http[0]); !strings.Contains(out, "--ca") {
		t.Errorf("without the authority: %s", out)
	}
	wants(t, exitUsage, "forebay operator peers --wait --addr "+all+" --ca "+certs+"/ca.key")

	files := bundle(t, "", "-c", f.config(1))
	for _, node := range []string{"n1", "n2", "n3"} {
		wantIn(t, files, map[string]string{"nodes/" + node + "/log.txt": "node=" + node, "nodes/" + node + "/status-own.json": `"node": "` + node})
	}
	f.stop(0)
	client := apiclient.Connect(apiclient.Target{Addresses: all, CA: ca})
	f.await("a change through another node", func() bool { return client.PauseSink(t.Context(), "out", true) == nil })
	wants(t, exitOK, "forebay status"+flags)
	wantIn(t, bundle(t, "", "--ca", ca, "--addr", f.http[2]), map[string]string{
		"manifest.json": "n1 is not responding", "nodes/n2/config.toml": "clusterTLS = true", "nodes/n3/config.toml": "id = 'n3'",
	})
}

func TestABundleGoesToStdout(t *testing.T) {
	gone := httptest.NewServer(http.NotFoundHandler())
	gone.Close()
	code, out, say := forebay(t, "", "support", "bundle", "-", "--data-dir", t.TempDir(), "--addr", gone.URL)
	if code != exitOK || !strings.HasPrefix(say, "wrote to stdout: ") {
		t.Fatalf("exit code %d: %s", code, say)
	}
	wantIn(t, bundleFiles(t, strings.NewReader(out), say), map[string]string{"manifest.json": `"version": 1`})
}
