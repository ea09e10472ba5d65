package config_test

import (
	"os"
	"path/filepath"
	"testing"

	"forebay/gateway/internal/config"
)

// The flag must work for any address that the node listens on.
func TestANodeIsFoundOnItsMachine(t *testing.T) {
	for http, want := range map[string]string{"127.0.0.1:8420": "", "127.0.0.1:0": "", ":8420": "", "0.0.0.0:9000": "--addr 127.0.0.1:9000", "[::]:9000": "--addr 127.0.0.1:9000", "10.0.0.1:8420": "--addr 10.0.0.1:8420"} {
		f := &config.File{Config: config.Default()}
		f.Node.HTTP = http
		if got := f.AddressFlag(); got != want {
			t.Errorf("node.http = %q: %q, want %q", http, got, want)
		}
	}
	f := &config.File{Config: config.Default()}
	f.Node.TLS = &config.ServerTLS{}
	if got := f.AddressFlag(); got != "--addr https://127.0.0.1:8420" {
		t.Errorf("with TLS: %q", got)
	}
}

func TestAConfigurationIsNamedFromAnywhere(t *testing.T) {
	f, _ := config.Parse("my config.toml", nil, builtInKinds())
	here, err := filepath.Abs(".")
	if want := "-c '" + here + "/my config.toml'"; err != nil || f.Flag() != want {
		t.Errorf("got %s, want %s; %v", f.Flag(), want, err)
	}
}

func TestAContactNeedsNoSecret(t *testing.T) {
	for _, token := range []string{"${env:FOREBAY_UNSET}", "${file:absent}"} {
		path := filepath.Join(t.TempDir(), "forebay.toml")
		text := "[node]\nid = 'n1'\ndataDir = 'data'\nhttp = '0.0.0.0:9420'\nreadToken = 'r'\ntoken = '" + token + "'\n"
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := config.LoadContact(path, builtInKinds()); err != nil || got != (config.Contact{Address: "127.0.0.1:9420"}) {
			t.Errorf("with %s: %+v, %v", token, got, err)
		}
	}
}
