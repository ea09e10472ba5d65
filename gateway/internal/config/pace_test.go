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
	return config.Parse(path, []byte(text),
		sinks.Kind{Name: "table", Guarantee: sinks.ExactlyOnce, Defaults: defaults},
		sinks.Kind{Name: "store", Guarantee: sinks.ExactlyOnce, Defaults: defaults, Speculates: true},
	)
}

func TestWhichSinksMayOverlap(t *testing.T) {
	const on = "speculation.enabled = true\n"
	for text, want := range map[string]string{
		"stdout = {}\nconcurrency = 1\nmaxRate = 10":             "",
		"table = {}\nconcurrency = 64":                           "",
		"table = {}\nconcurrency = 2\ndelivery = 'at-most-once'": "",
		"store = {}\nconcurrency = 2\n" + on:                     "",
		"store = {}\nspeculation.multiplier = 2":                 "",

		"stdout = {}\nconcurrency = 2":         ":5: sinks.a.concurrency: a stdout sink works on one batch at a time",
		"table.upsert = true\nconcurrency = 2": ":5: sinks.a.concurrency: this sink must work on one batch at a time: an older upsert could",
		"table = {}\nconcurrency = 0":          "sinks.a.concurrency: is less than 1",
		"table = {}\nconcurrency = 65":         "sinks.a.concurrency: is more than 64",
		"table = {}\nmaxRate = -1":             "sinks.a.maxRate: is less than 0",

		"http.url = 'http://127.0.0.1:1'\nconcurrency = 2": "for several requests at a time, set http.inFlight",

		"table = {}\n" + on:                            ":5: sinks.a.speculation.enabled: a table sink cannot make two attempts",
		"store.upsert = true\n" + on:                   "one attempt at a time: an older upsert could",
		"store = {}\ndelivery = 'at-most-once'\n" + on: "delivery is at-most-once",
		"store = {}\nspeculation.quantile = 90":        "sinks.a.speculation.quantile: wants a share from 0 to 1",
		"store = {}\nspeculation.quantile = nan":       "sinks.a.speculation.quantile: wants a share from 0 to 1",
		"store = {}\nspeculation.multiplier = 0.5":     "sinks.a.speculation.multiplier: wants a number from 1",
		"store = {}\nspeculation.interval = '0s'":      "sinks.a.speculation.interval: is less than 1ms",
	} {
		_, err := parseWithServers("forebay.toml", beforeSinks+"[sinks.a]\n"+text)
		if want != "" {
			wantWords(t, err, want)
		} else if err != nil {
			t.Errorf("%s\ngives %v", text, err)
		}
	}
}
