package node

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/setup/validate"
	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/kinds"
)

// queueSettings is the table of a made-up kind. It has each type of key that a kind may use.
type queueSettings struct {
	Brokers   []string                  `toml:"brokers"`
	Topic     string                    `toml:"topic"`
	Acks      queueAcks                 `toml:"acks"`
	Fallbacks []queueAcks               `toml:"fallbacks"`
	Port      int                       `toml:"port"`
	Share     float64                   `toml:"share"`
	Linger    setting.Duration          `toml:"linger"`
	Buffer    setting.Size              `toml:"buffer"`
	Create    bool                      `toml:"create"`
	Tokens    []setting.Secret          `toml:"tokens"`
	Headers   map[string]setting.Secret `toml:"headers"`
	TLS       *setting.ClientTLS        `toml:"tls"`
	SASL      *setting.SASL             `toml:"sasl"`
}

type queueAcks string

func queueKind() sinks.Kind {
	return sinks.Kind{
		Name: "queue", Guarantee: sinks.ExactlyOnce,
		Defaults: func() sinks.Settings {
			return &queueSettings{Acks: "all", Linger: setting.Duration(time.Second), Create: true}
		},
	}
}

func (s *queueSettings) Validate(setup sinks.Setup, report setting.Report) {
	setting.Required(report, "topic", s.Topic, `"clean"`)
	setting.OneOf(report, "acks", s.Acks, "all", "one")
	s.TLS.Validate(report.Under("tls"))
	s.SASL.Validate(report.Under("sasl"))
	if slices.Equal(s.Brokers, setup.Brokers) && slices.Contains(setup.Topics, s.Topic) {
		report("topic", "is read by this gateway")
	}
	if setup.Cluster && len(setup.Mapping.Columns) > 0 {
		report("", "takes no columns in a cluster")
	}
}

func (s *queueSettings) Place() sinks.Place { return sinks.Place{Key: "topic", Shared: true} }

func (s *queueSettings) Check(context.Context, sinks.Env) (destination string, err error) {
	if s.Port == 1 {
		err = &sinks.SettingError{Key: "port", Err: errors.New("is reserved")}
	}
	return "queue:" + s.Topic, err
}

func (s *queueSettings) New(env sinks.Env) (sinks.Sink, error) {
	return &queueSink{settings: s, env: env}, nil
}

type queueSink struct {
	sinks.Sink
	settings *queueSettings
	env      sinks.Env
}

// beforeSinks is a cluster's configuration without its sinks. It has five lines.
const beforeSinks = `node.dataDir = "data"
cluster.peers = { n1 = "127.0.0.1:1", n2 = "127.0.0.1:2", n3 = "127.0.0.1:3" }
receiver.kafka.brokers = ["127.0.0.1:9092"]
receiver.kafka.topics = ["clicks"]

`

// parseWithQueue is Parse with one more line in the list of kinds.
func parseWithQueue(path, sinks string) (*config.File, error) {
	return validate.Check(config.Parse(path, []byte(beforeSinks+sinks), builtInKinds().With(queueKind())))
}

func TestANewKindIsLoadedShownAndBuilt(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"password": "hunter2\n", "brokers": "a:1,b:2", "acks": "one", "port": "5672", "ca.pem": "",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f, err := parseWithQueue(filepath.Join(dir, "forebay.toml"), `[sinks.q]
mapping.when = "value != nil"
[sinks.q.queue]
brokers = "${file:brokers}"
topic = "clean"
acks = ""
fallbacks = ["${file:acks}", "all"]
port = "${file:port}"
share = 0.5
buffer = "2MiB"
tokens = ["hunter3", "a,${file:password}"]
headers = { auth = "hunter4" }
tls.ca = "ca.pem"
sasl = { mechanism = "PLAIN", user = "u", password = "${file:password}" }
`)
	if err != nil {
		t.Fatal(err)
	}

	sink, err := sinkbuild.NewValue("q", f.Sinks["q"], io.Discard, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	want := &queueSettings{
		Brokers: []string{"a:1", "b:2"}, Topic: "clean", Acks: "all", Fallbacks: []queueAcks{"one", "all"},
		Port: 5672, Share: 0.5, Linger: setting.Duration(time.Second), Buffer: 2 << 20, Create: true,
		Tokens: []setting.Secret{"hunter3", "a,hunter2"}, Headers: map[string]setting.Secret{"auth": "hunter4"},
		TLS:  &setting.ClientTLS{CA: filepath.Join(dir, "ca.pem")},
		SASL: &setting.SASL{Mechanism: "PLAIN", User: "u", Password: "hunter2"},
	}
	built := sink.(*queueSink)
	if diff := cmp.Diff(want, built.settings); diff != "" || built.env.Mapper == nil {
		t.Errorf("built with the mapper %v and these settings (-want +got):\n%s", built.env.Mapper, diff)
	}

	shown, err := f.Render()
	if err != nil || strings.Contains(shown, "hunter") {
		t.Fatalf("%v, or a secret shows in:\n%s", err, shown)
	}
	for _, line := range []string{
		"delivery = 'exactly-once'", "[sinks.q.queue]", "brokers = ['${file:brokers}']", "acks = 'all'",
		"linger = '1s'", "buffer = '2MiB'", "auth = '[redacted]'", "[sinks.q.queue.tls]", "ca = 'ca.pem'",
		"password = '${file:password}'",
	} {
		if !strings.Contains(shown, "\n"+line+"\n") {
			t.Errorf("the line %s is missing in:\n%s", line, shown)
		}
	}
}

func TestANewKindHasItsProblemsNamed(t *testing.T) {
	const table = "[sinks.q.queue]\ntopic = 'clean'\n" // lines 6 and 7
	for text, want := range map[string]string{
		"[sinks.q]":                 ":6: sinks.q: the sink's kind is not specified: add one of [sinks.q.file], ",
		"[sinks.q]\ntype = 'x'":     " and [sinks.q.queue]",
		"[sinks.q]\ntype = 'Queue'": "replace this line with [sinks.q.queue]",
		"[sinks.q.queu]":            ":6: sinks.q.queu: unknown key; did you mean queue?",
		"[sinks.q]\nlinger = '1s'":  ":7: sinks.q.linger: unknown key; set linger in [sinks.q.queue]",
		"[sinks.q.queue]":           `:6: sinks.q.queue.topic: is required, such as "clean"`,

		table + "lingre = '1s'":        ":8: sinks.q.queue.lingre: unknown key; did you mean linger?",
		table + "linger = 5":           ":8: sinks.q.queue.linger: expected a string with a unit",
		table + "share = 'half'":       ":8: sinks.q.queue.share: expected a number, but found a string",
		table + "acks = 'two'":         `:8: sinks.q.queue.acks: invalid value "two": expected one of all, one`,
		table + "port = 1":             ":8: sinks.q.queue.port: is reserved",
		table + "tls.sert = 'a'":       ":8: sinks.q.queue.tls.sert: unknown key; did you mean cert?",
		table + "tls.cert = 'a'":       ":8: sinks.q.queue.tls: cert and key must be set together",
		table + "tls.ca = '/dev/null'": ":8: sinks.q.queue.tls: /dev/null is not a regular file",

		table + "[sinks.r.queue]\ntopic = 'clean'":                         ":9: sinks.r.queue.topic: writes to the same destination as sinks.q",
		table + "[sinks.q.mapping]\ncolumns = [{name = 'a', value = '1'}]": ":6: sinks.q.queue: takes no columns in a cluster",
		"[sinks.q.queue]\nbrokers = ['127.0.0.1:9092']\ntopic = 'clicks'":  ":8: sinks.q.queue.topic: is read by this gateway",
	} {
		if _, err := parseWithQueue("forebay.toml", text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngives %v\nwant %q in it", text, err, want)
		}
	}
}

func TestTheExampleOfEachKindIsValid(t *testing.T) {
	alone := strings.Replace(beforeSinks, "cluster.", "# cluster.", 1)
	for _, kind := range kinds.All() {
		f, err := Parse("forebay.toml", []byte(alone+kind.Example))
		if err != nil {
			t.Errorf("%s: %v", kind.Name, err)
			continue
		}
		for name, c := range f.Sinks {
			if c.Kind() != kind.Name {
				t.Errorf("the example of %s has the %s sink %s", kind.Name, c.Kind(), name)
			}
		}
	}
}
