package config_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"forebay/gateway/internal/config"
	"forebay/sinks/kinds"
)

// builtInKinds returns all kinds of sink that are part of Forebay.
func builtInKinds() config.Kinds { return config.BuiltIn(kinds.All()...) }

var update = flag.Bool("update", false, "rewrite the golden files")

// golden compares with a file of testdata, or rewrites it.
func golden(t *testing.T, path, got string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", path, diff)
	}
}

func TestEachBadFileSaysWhatIsWrong(t *testing.T) {
	t.Chdir("testdata")
	files, err := filepath.Glob("*.bad.toml")
	if err != nil || len(files) < 50 {
		t.Fatalf("found %d bad files, %v", len(files), err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(file, ".bad.toml"), func(t *testing.T) {
			_, err := config.Load(file, builtInKinds())
			if err == nil {
				t.Fatal("was taken for good")
			}
			if !errors.Is(err, config.ErrInvalid) {
				t.Errorf("%v is no ErrInvalid", err)
			}
			golden(t, strings.TrimSuffix(file, ".toml")+".txt", err.Error()+"\n")
		})
	}
}

func TestEveryKeyIsTaken(t *testing.T) {
	t.Setenv("FOREBAY_TEST_USER", "alice")
	t.Chdir("testdata")
	f, err := config.Load("whole.toml", builtInKinds())
	if err != nil {
		t.Fatal(err)
	}
	if got := f.Node.Token; string(got) != "s3cret" {
		t.Errorf("the token of a file reads %q", string(got))
	}
	if f.Receiver.Kafka.SASL.User != "alice" || string(f.Receiver.Kafka.SASL.Password) != "hunter2" {
		t.Errorf("SASL reads %q %q", f.Receiver.Kafka.SASL.User, string(f.Receiver.Kafka.SASL.Password))
	}
	if got := time.Duration(f.WAL.Retention); got != 7*24*time.Hour {
		t.Errorf("7d reads %v", got)
	}
	if f.WAL.MaxBytes != 100e9 || f.WAL.MinFree != 0 {
		t.Errorf("100GB and 0 read %d and %d", f.WAL.MaxBytes, f.WAL.MinFree)
	}
	if got := f.Sinks["pages"].Mapping.Columns[1].Name; got != "score" {
		t.Errorf("the second column reads %q", got)
	}
	text, err := f.Render()
	if err != nil {
		t.Fatal(err)
	}
	for _, secret := range []string{"s3cret", "hunter2", "alice"} {
		if strings.Contains(text, secret) {
			t.Errorf("the rendered configuration shows %q", secret)
		}
	}
	golden(t, "whole.txt", text)
}

// A secret stays hidden, whatever prints the configuration.
func TestASecretNeverShows(t *testing.T) {
	var c config.Config
	c.Node.Token = "hunter2"
	c.Receiver.Kafka.SASL = &config.SASL{Password: "hunter2"}
	var logged bytes.Buffer
	slog.New(slog.NewTextHandler(&logged, nil)).Info("text", "config", c, "node", c.Node, "token", c.Node.Token)
	slog.New(slog.NewJSONHandler(&logged, nil)).Info("json", "config", c, "node", c.Node, "token", c.Node.Token)
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%X", "%d"} {
		for _, value := range []any{c.Node.Token, c.Node, *c.Receiver.Kafka.SASL} {
			fmt.Fprintf(&logged, verb+"\n", value)
		}
	}
	if text := logged.String(); strings.Contains(text, "hunter2") || strings.Contains(strings.ToLower(text), "68756e74657232") {
		t.Errorf("the secret shows in:\n%s", text)
	}
}

// The literal text beside a reference is secret too, so neither part is shown.
func TestASecretOfTwoParts(t *testing.T) {
	t.Setenv("FOREBAY_TEST_TAIL", "ter2")
	f, err := config.Parse("forebay.toml", []byte(`
[node]
dataDir = "/var/lib/forebay"
token = "hun${env:FOREBAY_TEST_TAIL}"
[receiver.kafka]
brokers = ["localhost:9092"]
topics = ["clicks"]
[sinks.files.file]
dir = "/out"
`), builtInKinds())
	if err != nil {
		t.Fatal(err)
	}
	text, err := f.Render()
	if err != nil {
		t.Fatal(err)
	}
	if string(f.Node.Token) != "hunter2" || strings.Contains(text, "hun") || !strings.Contains(text, "token = '[redacted]'") {
		t.Errorf("the token %q is shown in:\n%s", string(f.Node.Token), text)
	}
}

func TestDefaultsAreSaid(t *testing.T) {
	f, err := config.Parse("forebay.toml", []byte(`
[node]
dataDir = "/var/lib/forebay"
[receiver.kafka]
brokers = ["localhost:9092"]
topics = ["clicks"]
[sinks.files.file]
dir = "/out"
`), builtInKinds())
	if err != nil {
		t.Fatal(err)
	}
	text, err := f.Render()
	if err != nil {
		t.Fatal(err)
	}
	golden(t, filepath.Join("testdata", "defaults.txt"), text)
	again, err := config.Parse("rendered.toml", []byte(text), builtInKinds())
	if err != nil {
		t.Fatalf("what was rendered does not read: %v", err)
	}
	if diff := cmp.Diff(f.Config, again.Config, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("what was rendered reads as something else (-want +got):\n%s", diff)
	}
}

// A directory must be shared as soon as two nodes may write to it.
func TestANodeThatJoinsOnePeerNeedsASharedDirectory(t *testing.T) {
	for id, joins := range map[string]bool{"n1": false, "n2": true} {
		_, err := config.Parse("forebay.toml", fmt.Appendf(nil, `
node = { id = %q, dataDir = "/var/lib/forebay" }
cluster = { peers = { n1 = "127.0.0.1:8421" }, listen = "127.0.0.1:8421" }
receiver.kafka = { brokers = ["localhost:9092"], topics = ["clicks"] }
sinks.files.file.dir = "/out"
`, id), builtInKinds())
		if (joins && (err == nil || !strings.Contains(err.Error(), "shared"))) || (!joins && err != nil) {
			t.Errorf("%s: %v", id, err)
		}
	}
}

// All nodes have the same file, except for their ids.
func TestAClusterFillsInWhatFollowsFromIt(t *testing.T) {
	for _, c := range []struct {
		id, listen string
	}{{"n1", ""}, {"n2", ""}, {"n4", "127.0.0.1:8424"}} {
		t.Setenv("FOREBAY_TEST_NODE", c.id)
		listen, want := "", "127.0.0.1:842"+c.id[1:]
		if c.listen != "" {
			listen = fmt.Sprintf("listen = %q", c.listen)
		}
		f, err := config.Parse("forebay.toml", fmt.Appendf(nil, `
[node]
id = "${env:FOREBAY_TEST_NODE}"
dataDir = "/var/lib/forebay"
[cluster]
peers = { n1 = "127.0.0.1:8421", n2 = "127.0.0.1:8422", n3 = "127.0.0.1:8423" }
%s
[receiver.kafka]
brokers = ["localhost:9092"]
topics = ["clicks"]
[sinks.files.file]
dir = "/out"
shared = true
`, listen), builtInKinds())
		if err != nil {
			t.Fatal(err)
		}
		if f.Cluster.Listen != want || f.WAL.OnCorruption != "repair" {
			t.Errorf("%s listens at %s, not %s; on corruption: %s", c.id, f.Cluster.Listen, want, f.WAL.OnCorruption)
		}
		if text, err := f.Render(); err != nil || !strings.Contains(text, "listen = '"+want+"'") {
			t.Errorf("%v, rendered as:\n%s", err, text)
		}
	}
}

func TestChecksCarryTheLine(t *testing.T) {
	t.Setenv("FOREBAY_TEST_USER", "alice")
	t.Chdir("testdata")
	f, err := config.Load("whole.toml", builtInKinds())
	if err != nil {
		t.Fatal(err)
	}
	err = f.Check(nil, func(report config.Report) {
		report("sinks.pages.mapping.columns[1].value", "does not compile")
	})
	if want := "whole.toml:77: sinks.pages.mapping.columns[1].value: does not compile"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func FuzzParse(f *testing.F) {
	files, _ := filepath.Glob("testdata/*.toml")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	f.Fuzz(func(_ *testing.T, text []byte) {
		_, _ = config.Parse("fuzz.toml", text, builtInKinds())
	})
}
