package config_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/config"
	"forebay/sinks"
)

// loadWithServers writes a configuration into dir and loads it.
func loadWithServers(t *testing.T, dir, text string) *config.File {
	t.Helper()
	f, err := parseWithServers(write(t, filepath.Join(dir, "forebay.toml"), beforeSinks+text), beforeSinks+text)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// wantDSN expects what sink a gets for its next connection.
func wantDSN(t *testing.T, f *config.File, when, want string) {
	t.Helper()
	sink := f.Sinks["a"]
	env := sinks.Env{Reread: sink.Secrets.Reread}
	if got := env.Secret("dsn", sink.Settings().(*serverSettings).DSN); got != want {
		t.Errorf("%s: the secret is %q, want %q", when, got, want)
	}
}

func TestASecretFromAFileIsReadAgain(t *testing.T) {
	t.Setenv("FOREBAY_TEST_USER", "alice")
	dir := t.TempDir()
	password := write(t, filepath.Join(dir, "password"), "hunter1\n")
	f := loadWithServers(t, dir, `[sinks.a.table]
dsn = "db://${env:FOREBAY_TEST_USER}:${file:password}@hunter-db/x"
tokens = { file = "${file:password}", literal = "hunter0" }
[sinks.b.table]
dsn = "hunter0"
`)
	const loaded = "db://alice:hunter1@hunter-db/x"
	wantDSN(t, f, "at the start", loaded)
	write(t, password, "${env:HOME}2\r\n")
	wantDSN(t, f, "after a change", "db://alice:${env:HOME}2@hunter-db/x")
	for _, c := range []struct {
		sink, key string
		want      bool
	}{{"a", "tokens.file", true}, {"a", "tokens.literal", false}, {"a", "nothing", false}, {"b", "dsn", false}} {
		if _, ok := f.Sinks[c.sink].Secrets.Reread(c.key); ok != c.want {
			t.Errorf("%s of sink %s is read again: %v", c.key, c.sink, ok)
		}
	}
	write(t, password, "")
	wantDSN(t, f, "while the file is empty", loaded)
	if err := os.Remove(password); err != nil {
		t.Fatal(err)
	}
	wantDSN(t, f, "while the file is missing", loaded)
	if err := os.Symlink(write(t, filepath.Join(dir, "other"), "hunter3"), password); err != nil {
		t.Fatal(err)
	}
	wantDSN(t, f, "through a new link", "db://alice:hunter3@hunter-db/x")
	if shown := fmt.Sprintf("%+v %#v", f.Sinks["a"], f.Sinks["a"].Secrets); strings.Contains(shown, "hunter") {
		t.Errorf("a secret shows in %s", shown)
	}
}

func TestAPipeIsNeverReadTwice(t *testing.T) {
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	// This reader keeps the text in the pipe after its writer has gone.
	keeper, err := os.OpenFile(pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer keeper.Close()
	write(t, pipe, "first")
	password := write(t, filepath.Join(dir, "password"), "1")
	f := loadWithServers(t, dir, "[sinks.a.table]\ndsn = '${file:pipe}:${file:password}'")
	write(t, pipe, "second")
	write(t, password, "2")
	wantDSN(t, f, "after a change", "first:2")
	if _, err := f.Reload(); err != nil {
		t.Error(err)
	}
	left := make([]byte, 16)
	if n, err := keeper.Read(left); string(left[:n]) != "second" {
		t.Errorf("the pipe holds %q, %v", left[:n], err)
	}
}

func TestARotatedSecretIsNoChangeOfTheConfiguration(t *testing.T) {
	dir := t.TempDir()
	password, when := write(t, filepath.Join(dir, "password"), "1"), write(t, filepath.Join(dir, "when"), "true")
	f := loadWithServers(t, dir, "[sinks.a]\ntable.dsn = '${file:password}'\nmapping.when = '${file:when}'")
	write(t, password, "2")
	write(t, when, "false")
	again, err := f.Reload()
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(f.Sinks["a"].Tables, again.Sinks["a"].Tables); diff != "" || again.Sinks["a"].Mapping.When != "false" {
		t.Errorf("the mapping is %+v, and the tables differ by:\n%s", again.Sinks["a"].Mapping, diff)
	}
}

func TestTheReceiversPasswordIsReadAgain(t *testing.T) {
	dir := t.TempDir()
	password := write(t, filepath.Join(dir, "password"), "1")
	fromFile := mustLoad(t, write(t, filepath.Join(dir, "a.toml"), withPassword("${file:password}")))
	literal := mustLoad(t, write(t, filepath.Join(dir, "b.toml"), withPassword("0")))
	write(t, password, "2")
	current := func(f *config.File) string {
		return f.CurrentSecret("receiver.kafka.sasl.password", f.Receiver.Kafka.SASL.Password)
	}
	if a, b := current(fromFile), current(literal); a != "2" || b != "0" {
		t.Errorf("the passwords are %q and %q", a, b)
	}
}
