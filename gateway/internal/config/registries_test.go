package config_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/gateway/internal/config"
)

const withRegistry = `
node.dataDir = "data"
receiver.kafka = { brokers = ["localhost:9092"], topics = ["t"] }
[sinks.s]
stdout = {}
mapping.value = "avro(value)"
`

func TestRulesOfARegistry(t *testing.T) {
	for text, want := range map[string]string{
		`[registries.r]`: "registries.r.urls: is required",
		`[registries.r]` + "\nurls = ['localhost:8081']":                     "URL 1 is invalid: expected http or https",
		`[registries.r]` + "\nurls = ['http://a', 'http://me:sesame@b']":     "URL 2 contains credentials",
		`[registries.r]` + "\nurls = ['http://a']\ntls = {}":                 "use https",
		`[registries.r]` + "\nurls = ['http://a']\nuser = 'me'":              "user and password must be set together",
		`[registries.r]` + "\nuser = 'me'\ntoken = 'sesame'":                 "use only one authentication method",
		"[registries.r]\nheaders = { 'a b' = 'sesame' }":                     "invalid HTTP header name",
		"[registries.r]\nheaders.a = \"sesame\\n\"":                          "must not contain a line break",
		"[registries.r]\nheaders = { a = 'sesame', A = 'sesame' }":           "is defined twice",
		"[registries.r]\ntoken = 't'\nheaders.Authorization = 'sesame'":      "cannot be combined with user or token",
		"[registries.r]\noauth.clientSecret = 'sesame'":                      "oauth.tokenURL: is required",
		"[registries.r]\noauth.tokenFile = 'f'":                              "oauth.tokenFile: unknown key",
		"[registries.r]\noauth = {}\ntoken = 'sesame'":                       "oauth: cannot be combined with user or token",
		"[registries.r]\noauth = {}\nheaders.Authorization = 'sesame'":       "cannot be combined with oauth",
		"[registries.r]\ncontext = ':.shop:'":                                "specify only the name",
		"mapping.schema = { subject = 's', version = 'latest' }":             "specify a version number",
		"delivery = 'at-most-once'\n[registries.r]\nurls = ['http://a/api']": "could lose a batch",
	} {
		_, err := config.Parse("a.toml", []byte(withRegistry+text), builtInKinds())
		wantWords(t, err, want)
		if err != nil && strings.Contains(err.Error(), "sesame") {
			t.Errorf("the error shows a secret: %v", err)
		}
	}
}

func TestARegistryReachesItsSinksAndHidesItsSecret(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "ca.crt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := config.Parse(filepath.Join(dir, "a.toml"), []byte(withRegistry+"[registries.r]\nurls = ['https://a']\ntoken = 'sesame'\ntls.ca = 'ca.crt'\nheaders.X-Key = 'open sesame'"), builtInKinds())
	if err != nil {
		t.Fatal(err)
	}
	if r := f.Sinks["s"].Mapping.Registries["r"]; r.Token != "sesame" || r.TLS.CA != filepath.Join(dir, "ca.crt") || r.Timeout.String() != "10s" {
		t.Errorf("the mapping has %+v", r)
	}
	if v := f.Values()["registries.r.headers.X-Key"]; !v.Credential || strings.Contains(v.Shown+config.Scrubber(f)("open sesame"), "sesame") {
		t.Errorf("the header is not kept secret: %+v", v)
	}
	if shown, err := f.Render(); err != nil || strings.Contains(shown, "sesame") || !strings.Contains(shown, "[registries.r]") {
		t.Errorf("%v\n%s", err, shown)
	}
}
