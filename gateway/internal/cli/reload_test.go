package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/base/certs"
)

func (d *harness) edit(from, to string) {
	d.t.Helper()
	change(d.t, d.path("forebay.toml"), func(text []byte) []byte { return bytes.Replace(text, []byte(from), []byte(to), 1) })
}

func TestTheDryRunOfAReloadShowsThePlan(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	d.run(fmt.Sprintf("[sinks.rows]\nmapping.fields = \"json\"\nsqlite = { path = %q, table = \"clicks\" }\n", d.path("rows.db")))
	d.produce(0, `{"id":"1","page":"a"}`)
	d.await("the row", func() bool { return d.table(d.path("rows.db"), "SELECT id, page FROM clicks")["1"] == "a" })
	views := &kgo.Record{Topic: "views", Value: []byte(`{"id":"2","seconds":3}`)}
	_, err := kadm.NewClient(d.cl).CreateTopic(t.Context(), 1, 1, nil, views.Topic)
	if err = errors.Join(err, d.cl.ProduceSync(t.Context(), views).FirstErr()); err != nil {
		t.Fatal(err)
	}
	d.edit(`["clicks"]`, `["clicks", "views"]`)
	d.edit(`table = "clicks"`, `table = "clicks", addColumns = true`)
	out, errs, code := d.command("config reload --dry-run")
	said := strings.Join(strings.Fields(out+errs), " ")
	for _, want := range []string{
		"2 partitions of clicks at the offsets in the log",
		"1 partition of views at the oldest record, because the log does not know the partition, with 1 record to consume",
		"sink rows receives clicks and views; NEW: views",
		`writes the existing table "clicks"; ADDS seconds`,
		"sink rows does not list its topics, so it also writes views",
	} {
		if code != exitOK || !strings.Contains(said, want) {
			t.Errorf("the exit code is %d, and the output should contain %q:\n%s%s", code, want, out, errs)
		}
	}
}

func TestReloadHistoryAndLimit(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	d.run(fmt.Sprintf("[sinks.files.file]\ndir = %q\n", d.path("files")))
	var said strings.Builder
	play := func(lines ...string) {
		for _, line := range lines {
			out, errs, code := d.command(line)
			fmt.Fprintf(&said, "$ %s (%d)\n%s%s", line, code, out, errs)
		}
	}
	play("config history", "config reload")
	d.edit("maxRate = 5000", "maxRate = 7000")
	play("config reload --dry-run", "config reload", "receiver limit --max-rate 20000 --for 1h")
	if out, _, _ := d.command("status"); !strings.Contains(out, "override: maxRate is 20000/s until") || !strings.Contains(out, "limit 20000/s") {
		t.Errorf("the status does not show the limit:\n%s", out)
	}
	d.edit("[node]", "[node]\nmemory = \"1GiB\"")
	play("config reload", "receiver limit --for 1h", "receiver limit --receiver web --max-rate 1", "receiver limit --clear", "receiver limit", "config history")
	got := strings.NewReplacer(d.dir, "DIR", operatorName()[:min(len(operatorName()), 48)], "ME").Replace(said.String())
	got = regexp.MustCompile(`\d{4}-\S+Z`).ReplaceAllString(got, "TIME")
	got = regexp.MustCompile(`fingerprint \w{16}`).ReplaceAllString(got, "fingerprint F")
	const want = `$ config history (0)
no reloads or rate overrides have been recorded
$ config reload (0)
nothing to change: n1 is already running with the configuration in DIR/forebay.toml
$ config reload --dry-run (0)
a reload would apply these changes on n1:
  receiver.maxRate: 5000 -> 7000
$ config reload (0)
reloaded on n1: revision 1, fingerprint F
  receiver.maxRate: 5000 -> 7000
$ receiver limit --max-rate 20000 --for 1h (0)
override: maxRate is 20000/s until TIME (configured: 7000/s); set by ME from 127.0.0.1
$ config reload (1)
forebay: nothing was changed: on n1: node.memory cannot be changed while the node is running: buffers are sized at startup; revert the change in DIR/forebay.toml, or restart the node
$ receiver limit --for 1h (2)
forebay: --for requires --max-rate and a positive duration such as 1h
$ receiver limit --receiver web --max-rate 1 (1)
forebay: unknown receiver "web" (configured receivers: default)
$ receiver limit --clear (0)
no rate overrides are active
$ receiver limit (0)
no rate overrides are active
$ config history (0)
revision 3, TIME: limit by ME from 127.0.0.1
  receiver.maxRate: 20000 until TIME -> 7000 (from the configuration file)
revision 2, TIME: limit by ME from 127.0.0.1
  receiver.maxRate: 7000 (from the configuration file) -> 20000 until TIME
revision 1, TIME: reload by ME from 127.0.0.1, fingerprint F
  receiver.maxRate: 5000 -> 7000
  first batches: 0-1
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// sharedText is a log that a test can read while it is written.
type sharedText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (s *sharedText) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(p)
}

func (s *sharedText) has(words string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Contains(s.text.String(), words)
}

// The unit's ExecReload knows only the file. The token and the certificate in it are both new.
func TestAReloadFindsTheNodeInItsFile(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	for _, dir := range []string{"tls", "renewed"} {
		if err := certs.Make(d.path(dir), []string{"localhost"}, time.Hour); err != nil {
			t.Fatal(err)
		}
	}
	d.configure(fmt.Sprintf("[sinks.files.file]\ndir = %q\n", d.path("files")))
	d.edit("[node]", fmt.Sprintf("[node]\ntoken = \"old-token\"\ntls = { cert = %q, key = %q }", d.path("tls/localhost.crt"), d.path("tls/localhost.key")))
	ctx, cancel := context.WithCancel(t.Context())
	var log sharedText
	var running sync.WaitGroup
	running.Go(func() { (&program{out: &log, err: &log}).run(ctx, []string{"run", "-c", d.path("forebay.toml")}) })
	defer running.Wait()
	defer cancel()
	reload := func(file string) (string, int) {
		var out bytes.Buffer
		code := (&program{out: &out, err: &out}).run(bounded(t), []string{"config", "reload", "-c", file})
		return out.String(), code
	}
	d.await("a reload", func() bool { _, code := reload(d.path("forebay.toml")); return code == exitOK })

	for _, name := range []string{"localhost.crt", "localhost.key"} {
		copyFile(t, d.path("renewed/"+name), d.path("tls/"+name))
	}
	copyFile(t, d.path("forebay.toml"), d.path("old.toml"))
	d.edit(`"old-token"`, "\"new-token\"\nlogLevel = \"debug\"")
	out, code := reload(d.path("forebay.toml"))
	if code != exitOK || !strings.Contains(out, `node.token: "[redacted]" (content changed)`) || !strings.Contains(out, "node.tls.cert") {
		t.Fatalf("exit code %d: %s", code, out)
	}
	if out, code := reload(d.path("old.toml")); code == exitOK || !strings.Contains(out, "requires the token") {
		t.Errorf("with the old token, exit code %d: %s", code, out)
	}
	d.produce(0, "a")
	d.await("a line of the level debug", func() bool { return log.has("batch delivered") })
	if log.has("-token") || strings.Contains(out, "-token") {
		t.Error("a token was shown")
	}
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	text, err := os.ReadFile(from)
	if err == nil {
		err = os.WriteFile(to, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}
