package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/node"
	"forebay/internal/base/terminal"
)

// A secret in a refused record can be read only with the token. The test uses a real node whose
// sinks block, park and drop.
func TestARefusedSecretIsReadWithTheTokenOnly(t *testing.T) {
	const secret, token, why = "hunter2", "open-sesame-0123456789", "not an integer"
	// quoting is an expression whose error quotes the value.
	const quoting = `string(int(value))`
	d := newHarness(t)
	sinks := ""
	for _, policy := range []string{"block", "park", "drop"} {
		sinks += fmt.Sprintf("[sinks.%[1]s]\nrefused = %[1]q\n[sinks.%[1]s.file]\ndir = %[2]q\n[sinks.%[1]s.mapping]\nvalue = '%[3]s'\n", policy, d.path(policy), quoting)
	}
	d.configure(sinks)
	change(t, d.path("forebay.toml"), func(text []byte) []byte {
		return bytes.Replace(text, []byte("[node]\n"), []byte("[node]\nlogLevel = \"debug\"\ntoken = \""+token+"\"\n"), 1)
	})
	ctx, cancel := context.WithCancel(t.Context())
	var (
		log     bytes.Buffer
		running sync.WaitGroup
	)
	running.Go(func() { (&program{out: io.Discard, err: &log}).run(ctx, []string{"run", "-c", d.path("forebay.toml")}) })
	stop := func() { cancel(); running.Wait() }
	defer stop()
	d.awaitReady()
	d.produce(0, secret)
	d.awaitSinks("blocked", 1, "block")
	d.awaitSinks("idle", 2, "park", "drop")

	for path, quotes := range map[string]bool{
		"/api/v1/status": true, "/api/v1/batches": true, "/api/v1/parked": true, "/api/v1/parked?limit=1": true,
		"/api/v1/parked/0/1": false, "/-/ready": false, "/metrics": false, "/api/v1/gaps": false, "/api/v1/cluster": false,
	} {
		if body := d.get(path); strings.Contains(body, secret) || (quotes && !strings.Contains(body, why)) {
			t.Errorf("%s without the token: %s", path, body)
		}
	}
	for _, given := range []string{"", "another", token} {
		t.Setenv("FOREBAY_TOKEN", given)
		for _, line := range []string{"parked list", "parked list -o json", "status -o json", "sinks list -o json", "batches -o json"} {
			if out, errs, _ := d.command(line); strings.Contains(out+errs, secret) != (given == token) || !strings.Contains(out, why) {
				t.Errorf("%s with the token %q: %s%s", line, given, out, errs)
			}
		}
	}
	stop()
	if text := log.String(); strings.Contains(text, secret) || strings.Count(text, why) < 3 {
		t.Errorf("the log: %s", text)
	}
	if out, errs, _ := d.command("wal ls --entries -c " + d.path("forebay.toml")); !strings.Contains(out, secret) || strings.Contains(out, "‹") {
		t.Errorf("the log on disk: %s%s", out, errs)
	}
}

// get asks the node without a token.
func (d *harness) get(path string) string {
	d.t.Helper()
	request, err := http.NewRequestWithContext(d.t.Context(), http.MethodGet, "http://"+d.address+path, nil)
	if err != nil {
		d.t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		d.t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		d.t.Fatal(err)
	}
	return string(body)
}

func TestTheLogHoldsNoQuoteAndNoControlCharacter(t *testing.T) {
	const text = "int(‹hunter2›) " + hostileText
	for _, format := range []string{"text", "json"} {
		var log bytes.Buffer
		programLog := node.NewProgramLog(terminal.NewEscaper(&log), config.Node{LogLevel: "info", LogFormat: format})
		programLog.Logger.With("before", text).WithGroup("in").Error(text, "error", errors.New(text), "list", []string{text}, "cut", "‹hunter2", "last", 1)
		programLog.Close()
		line := log.String()
		if strings.Contains(line, "hunter2") || strings.Count(line, "int(‹…›)") != 4 || !strings.Contains(line, "last") || (format == "json" && !json.Valid(log.Bytes())) {
			t.Errorf("%s: %s", format, line)
		}
		wantSafe(t, format, line)
	}
}
