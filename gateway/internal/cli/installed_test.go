package cli

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func TestHealthExitsWithZeroOrOne(t *testing.T) {
	healthy := http.NewServeMux()
	healthy.HandleFunc("GET /-/healthy", func(http.ResponseWriter, *http.Request) {})
	plain, secure, other := httptest.NewServer(healthy), httptest.NewTLSServer(healthy), httptest.NewServer(http.NewServeMux())
	defer plain.Close()
	defer secure.Close()
	defer other.Close()
	at := func(s *httptest.Server) string { return s.Listener.Addr().String() }
	for name, c := range map[string]struct{ address, more, complaint string }{
		"plain":          {at(plain), "", ""},
		"every address":  {strings.TrimPrefix(at(plain), "127.0.0.1"), "insecure = true", ""},
		"TLS":            {at(secure), `tls = { cert = "n.crt", key = "n.key" }`, ""},
		"another server": {at(other), "", "responded with 404"},
		"no TLS there":   {at(plain), `tls = { cert = "n.crt", key = "n.key" }`, "is not responding"},
		"a bad file":     {at(plain), "colour = 1", "colour"},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "forebay.toml")
			text := fmt.Sprintf("[node]\ndataDir = 'd'\nhttp = %q\n%s\n[receiver.kafka]\nbrokers = ['127.0.0.1:1']\ntopics = ['t']\n[sinks.s.stdout]\n", c.address, c.more)
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			var said bytes.Buffer
			code := (&program{out: &said, err: &said}).run(t.Context(), []string{"health", "-c", path})
			if want := min(len(c.complaint), 1); code != want || !strings.Contains(said.String(), c.complaint) {
				t.Errorf("exit code %d, want %d and %q:\n%s", code, want, c.complaint, &said)
			}
		})
	}
}

func TestManPagesHaveEveryCommandAndFlag(t *testing.T) {
	dir := t.TempDir()
	var said bytes.Buffer
	if code := (&program{out: &said, err: &said}).run(t.Context(), []string{"man", dir}); code != 0 {
		t.Fatal(&said)
	}
	var check func(c *cobra.Command)
	check = func(c *cobra.Command) {
		page, err := os.ReadFile(filepath.Join(dir, manName(c)+".1"))
		if err != nil {
			t.Fatal(err)
		}
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && !bytes.Contains(page, []byte(roff("--"+f.Name))) {
				t.Errorf("%s lacks --%s", manName(c), f.Name)
			}
		})
		for _, sub := range c.Commands() {
			if sub.IsAvailableCommand() {
				check(sub)
			}
		}
	}
	check(docCommandTree())
	got := roffParagraphs(".key and\n'a\\b' …\n\n  forebay run -c x")
	if want := "\\&.key and\n\\(aqa\\eb\\(aq \\[u2026]\n.PP\n.nf\n  forebay run \\-c x\n.fi"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
