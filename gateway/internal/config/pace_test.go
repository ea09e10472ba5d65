package config_test

import (
	"context"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/internal/base/setting"
	"forebay/sinks"
)

// serverSettings is the table of a made-up kind that overlaps, except for upserts.
type serverSettings struct {
	Upsert bool                      `toml:"upsert"`
	DSN    setting.Secret            `toml:"dsn"`
	Tokens map[string]setting.Secret `toml:"tokens"`
}

func (*serverSettings) Validate(sinks.Setup, setting.Report)             {}
func (*serverSettings) Place() sinks.Place                               { return sinks.Place{Shared: true} }
func (*serverSettings) Check(context.Context, sinks.Env) (string, error) { return "", nil }
func (*serverSettings) New(sinks.Env) (sinks.Sink, error)                { return nil, nil }

func (s *serverSettings) NoOverlap() string {
	if s.Upsert {
		return "an older upsert could overwrite a newer one"
	}
	return ""
}

const beforeSinks = `node.dataDir = "data"
receiver.kafka = { brokers = ["127.0.0.1:9092"], topics = ["clicks"] }
`

// parseWithServers knows two more kinds: table, and store, which also speculates.
func parseWithServers(path, text string) (*config.File, error) {
	defaults := func() sinks.Settings { return &serverSettings{} }
	return config.Parse(path, []byte(text), builtInKinds().With(
		sinks.Kind{Name: "table", Guarantee: sinks.ExactlyOnce, Defaults: defaults},
		sinks.Kind{Name: "store", Guarantee: sinks.ExactlyOnce, Defaults: defaults, Speculates: true},
	))
}

func TestWhichSinksMayOverlap(t *testing.T) {
	const on = "speculation.enabled = true\n"
	for text, want := range map[string]string{
		"stdout = {}\nconcurrency = 1\nmaxRate = 10":             "",
		"table = {}\nconcurrency = 64":                           "",
		"table = {}\nconcurrency = 2\ndelivery = 'at-most-once'": "",
		"store = {}\nconcurrency = 2\n" + on:                     "",
		"store = {}\nspeculation.multiplier = 2":                 "",

		"stdout = {}\nconcurrency = 2":         ":5: sinks.a.concurrency: sink kind stdout delivers one batch at a time",
		"table.upsert = true\nconcurrency = 2": ":5: sinks.a.concurrency: this sink must deliver one batch at a time: an older upsert could",
		"table = {}\nconcurrency = 0":          "sinks.a.concurrency: must be at least 1",
		"table = {}\nconcurrency = 65":         "sinks.a.concurrency: must be at most 64",
		"table = {}\nmaxRate = -1":             "sinks.a.maxRate: must be at least 0",

		"http.url = 'http://127.0.0.1:1'\nconcurrency = 2": "set http.inFlight if you want concurrent requests",

		"table = {}\n" + on:                            ":5: sinks.a.speculation.enabled: sink kind table does not support two concurrent attempts",
		"store.upsert = true\n" + on:                   "cannot run concurrent delivery attempts: an older upsert could",
		"store = {}\ndelivery = 'at-most-once'\n" + on: "at-most-once delivery does not allow",
		"store = {}\nspeculation.quantile = 90":        "sinks.a.speculation.quantile: must be a fraction between 0 and 1",
		"store = {}\nspeculation.quantile = nan":       "sinks.a.speculation.quantile: must be a fraction between 0 and 1",
		"store = {}\nspeculation.multiplier = 0.5":     "sinks.a.speculation.multiplier: must be between 1 and",
		"store = {}\nspeculation.interval = '0s'":      "sinks.a.speculation.interval: must be at least 1ms",
	} {
		_, err := parseWithServers("forebay.toml", beforeSinks+"[sinks.a]\n"+text)
		if want != "" {
			wantWords(t, err, want)
		} else if err != nil {
			t.Errorf("%s\ngives %v", text, err)
		}
	}
}

func TestRequestsAtOnceIsTheInFlightOfAnHTTPSink(t *testing.T) {
	f, err := config.Parse("f.toml", []byte(beforeSinks+`sinks.a.http = { url = "http://127.0.0.1:1", inFlight = 64 }`), builtInKinds())
	if err != nil {
		t.Fatal(err)
	}
	if got := f.Sinks["a"].RequestsAtOnce(); got != 64 {
		t.Errorf("got %d requests at once, want 64", got)
	}
}
