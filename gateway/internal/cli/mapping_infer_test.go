package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The HTTP sink accepts columns, but rejects mapping.rest.
func TestInferSuggestsNoRestColumnForAnHTTPSink(t *testing.T) {
	const text = `node.dataDir = 'data'
receivers.web.http.listen = '127.0.0.1:1'
[sinks.s]
http.url = "http://127.0.0.1:1"
mapping = { fields = 'json' }
`
	path := filepath.Join(t.TempDir(), "forebay.toml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	code, out, said := forebay(t, `{"a":1}`+"\n", "mapping", "infer", "-c", path, "--sink", "s")
	if code != exitOK || !strings.Contains(out, `name = "a"`) || strings.Contains(out, "# rest") {
		t.Errorf("exit code %d:\n%s%s", code, out, said)
	}
}
