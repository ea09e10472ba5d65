package cli

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"forebay/internal/base/loopback"
	"forebay/internal/test/await"
	"forebay/sinks"
)

// spySettings is the table of an added kind. Its sinks note each Open.
type spySettings struct {
	Box    string                  `toml:"box"`
	Mode   string                  `toml:"mode"`
	Token  sinks.Secret            `toml:"token"`
	Labels map[string]sinks.Column `toml:"labels"`
	opened *sync.Map
}

func (s *spySettings) Validate(_ sinks.Setup, report sinks.Report) {
	sinks.OneOf(report, "mode", s.Mode, "slow", "fast")
}

func (s *spySettings) Place() sinks.Place                               { return sinks.Place{Key: "box"} }
func (s *spySettings) Check(context.Context, sinks.Env) (string, error) { return s.Box, nil }
func (s *spySettings) New(env sinks.Env) (sinks.Sink, error) {
	return &spySink{settings: s, env: env}, nil
}

type spySink struct {
	settings *spySettings
	env      sinks.Env
	guarded  bool
}

// spyOpening is what a spySink had at its Open.
type spyOpening struct {
	box, columns string
	guarded      bool
}

func (s *spySink) Open(context.Context, sinks.Identity) error {
	s.env.Logger.Warn("refused", "answer", "the server repeats "+string(s.settings.Token))
	s.settings.opened.Store(spyOpening{s.settings.Box, strings.Join(sinks.Columns(s.env.Mapper), " "), s.guarded}, true)
	return nil
}

func (s *spySink) Deliver(ctx context.Context, _ sinks.Batch, settle sinks.Settle) error {
	return settle(ctx, nil)
}
func (s *spySink) Close() error                          { return nil }
func (s *spySink) Destination() string                   { return s.settings.Box }
func (s *spySink) SetSource(func(string) []sinks.Reader) { s.guarded = true }

func (s *spySink) Preview(context.Context) (sinks.Preview, error) {
	line := func(dst []byte, row *sinks.Row) ([]byte, error) {
		return fmt.Appendf(dst, "spied %s\n", row.Value), nil
	}
	return sinks.Preview{Mapper: s.env.Mapper, Line: line}, nil
}

const (
	spyToken   = "open-sesame"
	spyExample = `sinks.a.spy = { box = "a", token = "` + spyToken + `", labels.x.name = "y" }` + "\n"
)

// extended is the program with the kind spy, and its configuration.
type extended struct {
	t                  *testing.T
	dir, file, address string
	extra              []sinks.Kind
	opened             sync.Map // of spyOpening
}

func newExtended(t *testing.T) *extended {
	t.Helper()
	address, err := loopback.Free()
	if err != nil {
		t.Fatal(err)
	}
	e := &extended{t: t, dir: t.TempDir(), address: address}
	e.file = filepath.Join(e.dir, "forebay.toml")
	e.extra = []sinks.Kind{{
		Name: "spy", Aliases: []string{"agent"}, Guarantee: sinks.AtLeastOnce, Example: spyExample,
		Defaults: func() sinks.Settings { return &spySettings{Mode: "slow", opened: &e.opened} },
	}}
	return e
}

func (e *extended) configure(more string) {
	e.t.Helper()
	text := fmt.Appendf(nil, `node = { dataDir = %q, http = %q }
wal.minFree = "64MiB"
receivers.web.http = { listen = "127.0.0.1:0", topics = ["t"] }
%s`, filepath.Join(e.dir, "data"), e.address, more)
	if err := os.WriteFile(e.file, text, 0o600); err != nil {
		e.t.Fatal(err)
	}
}

// command runs a command line, in which FILE stands for the configuration.
func (e *extended) command(line string) (code int, said string) {
	var out, errs bytes.Buffer
	p := &program{in: strings.NewReader("tea\n"), out: &out, err: &errs, extra: e.extra}
	code = p.run(e.t.Context(), strings.Fields(strings.ReplaceAll(line, "FILE", e.file)))
	return code, out.String() + errs.String()
}

func (e *extended) says(line string, wantCode int, want string) string {
	e.t.Helper()
	code, said := e.command(line)
	if code != wantCode || !strings.Contains(said, want) {
		e.t.Errorf("%s: exit code %d, want %d and %q:\n%s", line, code, wantCode, want, said)
	}
	return said
}

// start runs the node until the test ends.
func (e *extended) start() {
	e.t.Helper()
	var running sync.WaitGroup
	running.Go(func() { e.says("run -c FILE", exitOK, "forebay is starting") })
	e.t.Cleanup(running.Wait)
	await.That(e.t, "the node to be ready", func() bool {
		code, _ := e.command("status --check --addr " + e.address)
		return code == exitOK || e.t.Failed()
	})
}

func (e *extended) awaitOpened(box string) {
	e.t.Helper()
	await.That(e.t, "box "+box+" to be opened", func() bool {
		for opening := range e.opened.Range {
			if opening.(spyOpening).box == box {
				return true
			}
		}
		return e.t.Failed()
	})
}

func TestEveryCommandKnowsAnAddedKind(t *testing.T) {
	e := newExtended(t)
	e.says("config example", exitOK, "stdout\nspy\n")
	e.says("config example Agent", exitOK, spyExample)
	e.configure(`sinks.a.spy.mode = "quick"`)
	e.says("validate -c FILE", exitBadConfig, "forebay.toml:4: sinks.a.spy.mode")
	e.configure(spyExample)
	e.start()
	e.configure(spyExample + `sinks.b.spy.box = "b"`)
	for _, c := range [][2]string{
		{"validate -c FILE", "is valid"},
		{"config reload -c FILE", "sinks.b"},
		{"config show -c FILE", "mode = 'slow'"},
		{"config show --addr " + e.address, "[sinks.b.spy]"},
		{"mapping test -c FILE --sink a", "spied tea"},
		{"health -c FILE", ""},
		{"wal ls -c FILE", ""},
		{"support bundle -c FILE FILE.tar.gz", "1 running node"},
	} {
		if said := e.says(c[0], exitOK, c[1]); strings.Contains(said, spyToken) {
			t.Errorf("%s shows the secret:\n%s", c[0], said)
		}
	}
	e.awaitOpened("b")

	packed, err := os.ReadFile(e.file + ".tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	unpacked, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	all, err := io.ReadAll(unpacked)
	for text, want := range map[string]bool{"[sinks.a.spy]": true, "the server repeats [redacted]": true, spyToken: false} {
		if err != nil || bytes.Contains(all, []byte(text)) != want {
			t.Errorf("the bundle has %q: want %t (%v)", text, want, err)
		}
	}
}

func TestTheSchemaHasAnAddedKind(t *testing.T) {
	printed := newExtended(t).says("config schema", exitOK, `"default": "slow"`)
	document, err := jsonschema.UnmarshalJSON(strings.NewReader(printed))
	compiler := jsonschema.NewCompiler()
	if err := errors.Join(err, compiler.AddResource("urn:schema", document)); err != nil {
		t.Fatal(err)
	}
	schema := compiler.MustCompile("urn:schema")
	for text, valid := range map[string]bool{
		spyExample: true, `sinks.a.file.dir = "d"`: true,
		`sinks.a.spy.mode = "quick"`: false, `sinks.a.spy.bocks = "a"`: false,
	} {
		if err := schema.Validate(parseTOML(t, text)); (err == nil) != valid {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestAnAddedKindWithATakenNameEndsTheProgram(t *testing.T) {
	e := newExtended(t)
	e.extra[0].Name = "file"
	e.says("config example", exitFailure, `cannot register sink kind "file": its Name is already used by a built-in kind`)
}
