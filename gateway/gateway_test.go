package gateway_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"forebay/gateway"
	"forebay/internal/base/loopback"
	"forebay/internal/test/await"
	"forebay/sinks"
	"forebay/sinks/stdout"
)

// teeSettings builds a stdout sink that writes elsewhere.
type teeSettings struct {
	stdout.Settings
	to io.Writer
}

func (s *teeSettings) New(env sinks.Env) (sinks.Sink, error) {
	env.Stdout = s.to
	return s.Settings.New(env)
}

func TestRunDeliversToAnAddedKind(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(t.TempDir())
	out, err := os.Create("out")
	must(err)
	defer out.Close()
	tee := sinks.Kind{
		Name: "tee", Guarantee: sinks.AtLeastOnce,
		Defaults: func() sinks.Settings { return &teeSettings{to: out} },
		Example:  `sinks.out.tee = { format = "raw", encoding = "utf8" }`,
	}
	address, err := loopback.Free()
	must(err)
	must(os.WriteFile("a.toml", fmt.Appendf(nil, `node = { dataDir = "data", http = "127.0.0.1:0" }
wal = { minFree = "64MiB", retention = "1h" }
batch.interval = "100ms"
receivers.web.http = { listen = %q, topics = ["t"] }
%s`, address, tee.Example), 0o600))

	for want, o := range map[string]gateway.Options{
		"ConfigFile is required":   {},
		"a.toml:5: sinks.out.tee":  {ConfigFile: "a.toml"},
		"its Name is already used": {ConfigFile: "a.toml", Kinds: []sinks.Kind{tee, tee}},
	} {
		if err := gateway.Run(t.Context(), o); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}

	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		ended <- gateway.Run(ctx, gateway.Options{ConfigFile: "a.toml", Kinds: []sinks.Kind{tee}, Log: t.Output()})
	}()
	defer func() { stop(); must(<-ended) }()
	await.That(t, "the post to be taken", func() bool {
		if len(ended) > 0 {
			t.Fatal("the node has ended")
		}
		answer, err := http.Post("http://"+address+"/topics/t", "text/plain", strings.NewReader("tea\n"))
		return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
	})
	await.That(t, "the record to arrive", func() bool {
		text, _ := os.ReadFile("out")
		return strings.HasPrefix(string(text), "tea\n")
	})
}
