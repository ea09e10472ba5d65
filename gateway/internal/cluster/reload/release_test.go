package reload

import (
	"testing"

	"forebay/gateway/internal/config"
	"forebay/internal/base/setting"
	"forebay/internal/test/releaselist"
	"forebay/sinks"
)

func TestAFileOfTheLastReleaseKeepsItsFingerprint(t *testing.T) {
	// Each release has computed the fingerprint of its own file.
	fingerprints := map[string]string{"0.3": "9fda1ec654244b18", "0.4": "9ffcc208fb81b854", "0.5": "355141fbbb37f59f", "0.6": "5f7a74ed897b8417"}
	for _, r := range releaselist.All()[1:] { // 0.2 has no reloads
		version := r.Minor.String()
		f, err := config.Load("testdata/tables-"+version+".toml", builtInKinds())
		if err != nil {
			t.Fatal(err)
		}
		if got, want := NewSnapshot(f).Fingerprint, fingerprints[version]; got != want {
			t.Errorf("%s: the fingerprint is %s, want %s: tag new keys with since, and keep old defaults", version, got, want)
		}
	}
}

// plainSettings is a sink's table in one release, and grownSettings in the next.
type (
	plainSettings struct{ inert }
	grownSettings struct {
		inert
		Rows  int `toml:"rows" since:"0.5"`
		Flush struct {
			Every int `toml:"every"`
		} `toml:"flush" since:"0.4"`
	}
	inert struct{ sinks.Settings }
)

func (inert) Validate(sinks.Setup, setting.Report) {}
func (inert) Place() sinks.Place                   { return sinks.Place{Shared: true} }

func TestNewKeysCountOnlyIfTheyAreSet(t *testing.T) {
	fingerprint := func(defaults func() sinks.Settings, keys string) string {
		t.Helper()
		const head = "node.dataDir = '/d'\nreceiver.kafka = { brokers = ['h:1'], topics = ['t'] }\n[sinks.s.queue]\n"
		queue := sinks.Kind{Name: "queue", Guarantee: sinks.AtLeastOnce, Defaults: defaults}
		f, err := config.Parse("forebay.toml", []byte(head+keys), builtInKinds().With(queue))
		if err != nil {
			t.Fatal(err)
		}
		return NewSnapshot(f).Fingerprint
	}
	old := fingerprint(func() sinks.Settings { return &plainSettings{} }, "")
	for keys, same := range map[string]bool{
		"": true, "rows = 7": false, "flush.every = 2": false, "flush = { every = 2 }": false,
	} {
		if got := fingerprint(func() sinks.Settings { return &grownSettings{Rows: 5} }, keys); (got == old) != same {
			t.Errorf("with %q the fingerprint is %s, and the earlier release has %s", keys, got, old)
		}
	}
}
