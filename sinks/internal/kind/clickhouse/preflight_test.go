package clickhouse

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"forebay/internal/base/preflight"
	"forebay/sinks"
)

func TestTheAnswerToCheckGrantDecides(t *testing.T) {
	for name, c := range map[string]struct {
		answer string
		want   preflight.Status
	}{
		"granted": {"1", preflight.OK},
		"denied":  {"0", preflight.Failed},
		"old":     {"Syntax error", preflight.Unchecked},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPost && strings.HasPrefix(r.URL.Query().Get("query"), "CHECK GRANT INSERT ON") {
					_, _ = io.WriteString(w, c.answer+"\n")
				}
			}))
			defer server.Close()
			s := defaults()
			s.URL, s.Table = server.URL, "events"
			k, err := s.New(sinks.Env{})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = k.Close() }()
			var got preflight.Result
			report := preflight.Report(func(r preflight.Result) { got = r })
			k.(*sink).checkGrant(t.Context(), "INSERT", preflight.Failed, report.About("table"))
			if got.Status != c.want {
				t.Errorf("got %v, want %s", got, c.want)
			}
		})
	}
}
