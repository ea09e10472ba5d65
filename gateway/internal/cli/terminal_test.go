package cli

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"unicode/utf8"

	"forebay/internal/api"
)

// hostileText has one of each kind: C0, DEL, C1, and characters that reorder or break the line.
const hostileText = "\x1b[2J\a\r\b\x7f\u009b31m\u0085\u202e\u2066\u2028"

func wantSafe(t *testing.T, what, text string) {
	t.Helper()
	if strings.ContainsAny(text, "\x1b\a\r\b\x7f\u009b\u0085\u202e\u2066\u2028") || !utf8.ValidString(text) {
		t.Errorf("%s prints %q", what, text)
	}
}

func TestNoCommandPrintsAControlCharacter(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body any
		switch r.URL.Path {
		case "/api/v1/status":
			body = api.Status{Gateway: hostileText, Reasons: []string{hostileText}, Lanes: []api.Lane{{Problem: hostileText, Sinks: []api.Sink{{Name: hostileText}}}}}
		case "/api/v1/parked":
			body = []api.Parked{{Reason: hostileText}}
		default:
			w.WriteHeader(http.StatusConflict)
			body = api.Problem{Error: hostileText}
		}
		_ = json.NewEncoder(w).Encode(body)
	}))
	defer server.Close()
	t.Setenv("FOREBAY_ADDR", server.URL)
	file := t.TempDir() + "/" + hostileText
	if err := os.WriteFile(file, []byte("[node]\n\"\\u001b[2J\u202e\" = 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"status", "status -o json", "sinks list", "parked list", "parked list -o json", "gaps list", "sinks pause a", "operator peers",
		"validate -c " + file, "run -c " + file, "wal ls --data-dir " + file, "version " + hostileText, "--" + hostileText,
	} {
		var out bytes.Buffer
		(&program{out: &out, err: &out}).run(t.Context(), strings.Split(line, " "))
		wantSafe(t, line, out.String())
		if !strings.Contains(out.String(), "[2J") {
			t.Errorf("%q leaves the text out: %q", line, &out)
		}
		var parked []api.Parked
		if line == "parked list -o json" && (json.Unmarshal(out.Bytes(), &parked) != nil || parked[0].Reason != hostileText) {
			t.Errorf("the JSON has another meaning: %s", &out)
		}
	}
}
