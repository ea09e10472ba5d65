package config_test

import (
	"os"
	"path/filepath"
	"testing"

	"forebay/gateway/internal/config"
)

func TestScrubberFindsSecretsInOtherText(t *testing.T) {
	dir := t.TempDir()
	write := func(secret string) {
		if err := os.WriteFile(filepath.Join(dir, "key"), []byte(secret), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("first-secret")
	f, _ := config.Parse(filepath.Join(dir, "forebay.toml"), []byte(`node = { token = 'with "quotes"', readToken = "short" }
sinks.db.postgres.password = "${file:key}"`), builtInKinds())
	write("first-secret-rotated")
	scrub := config.Scrubber(f, nil)
	for text, want := range map[string]string{
		"first-secret, first-secret-rotated":                "[redacted], [redacted]",
		`with "quotes" "with \"quotes\"" with+%22quotes%22`: `[redacted] "[redacted]" [redacted]`,
		`Get "https://u:p@ss@host:1/a?key=k": refused`:      `Get "https://u:[redacted]@host:1/a?[redacted]": refused`,
		"a short word at http://host:1/a":                   "a short word at http://host:1/a",
	} {
		if got := scrub(text); got != want {
			t.Errorf("%s became %s", text, got)
		}
	}
}
