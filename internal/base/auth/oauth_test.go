package auth

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/base/setting"
)

func TestATokenMayBeAnyValueOfAHeader(t *testing.T) {
	for token, accepted := range map[string]bool{
		"a.b-c_d==": true, "00D!hunter2": true, `1|a:b=c%2F$*#@"`: true, "key hunter2": true, "café": true,
		"": false, "hunter2\nhunter2": false, "hunter2\r\nX-Role: admin": false, "hunter2\x00": false, "hunter2\x7f": false,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(map[string]string{"access_token": token})
		}))
		t.Cleanup(server.Close)
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, source := range []*setting.OAuth{{TokenURL: server.URL, ClientID: "id", ClientSecret: "s"}, {TokenFile: file}} {
			got, _, err := OAuthToken(t.Context(), source, nil)
			switch {
			case accepted && (err != nil || got != token):
				t.Errorf("%q from %s gives %q, %v", token, Origin(source), got, err)
			case !accepted && (err == nil || strings.Contains(err.Error(), "hunter2")):
				t.Errorf("%q from %s gives %v, want an error that does not quote it", token, Origin(source), err)
			}
		}
	}
}
