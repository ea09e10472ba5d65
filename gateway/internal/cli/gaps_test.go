package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"forebay/internal/api"
)

func TestASkipSaysThatRecordsMayBeUnread(t *testing.T) {
	t.Parallel()
	for reason, want := range map[string]bool{"truncated": true, "expired": false} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(api.Gap{Topic: "clicks", Partition: 2, First: 70, Last: 99, Reason: reason})
		}))
		t.Cleanup(node.Close)
		for _, flag := range []string{"", " --dry-run"} {
			out, _ := shell(t, "forebay gaps skip clicks 2 --addr "+node.Listener.Addr().String()+flag)
			if !strings.Contains(out, "offsets 70 to 99") || strings.Contains(out, "below offset 70 may never have been consumed") != want {
				t.Errorf("%s%s: %s", reason, flag, out)
			}
		}
	}
}
