package e2e_test

import (
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"forebay/gateway/internal/server/admin"
	"forebay/gateway/internal/server/page/pagetest"
	"forebay/internal/api"
)

func TestThePageIsGreenOnlyIfAllRecordsAreVerified(t *testing.T) {
	if os.Getenv("FOREBAY_E2E") == "" {
		t.Skip("needs Chromium: set FOREBAY_E2E=1")
	}
	const command = "forebay audit --from-kafka --sink since --strict -c forebay.toml"
	now, since := time.Now(), time.Now().Add(-50*time.Hour)
	n := pagetest.Since(time.Hour)
	n.Change = func(s *api.Status) {
		add := func(name string, a api.SinkAudit) {
			a.State, a.VerifiedTo, a.Compared = api.AuditVerified, &now, 10
			s.Lanes[0].Sinks = append(s.Lanes[0].Sinks, api.Sink{Name: name, State: "idle", Configured: true, Audit: &a})
		}
		add("whole", api.SinkAudit{})
		add("sampled", api.SinkAudit{Skipped: 10})
		add("since", api.SinkAudit{VerifiedSince: &since, VerifyOlder: "`" + command + "`", Except: []string{"backfilled records"}})
	}
	server, stop := n.Start(admin.Tokens{})
	site := httptest.NewServer(server.Handler)
	t.Cleanup(func() {
		stop()
		site.Close()
	})

	p := &pageTrial{browser: newBrowser(t)}
	p.open(site.URL + "/#/sinks")
	p.shows(".note code", command)
	look := func(label string) any {
		p.shows(".badge", label)
		return p.eval("getComputedStyle([...document.querySelectorAll('.badge')].find((e) => RegExp(%q).test(e.innerText)), '::before').backgroundColor", label)
	}
	for _, label := range []string{`^verified since \d{4}-`, "^partly verified$"} {
		if green := look("^verified$"); look(label) == green {
			t.Errorf("the badge %s has the color of a verified sink, %v", label, green)
		}
	}
	p.inspect("audit-sinks")
	p.open(site.URL + "/#/sinks/since")
	p.shows(".facts", `Verified since\s+\d{4}-[^]*backfilled records\s+To verify older records\s+`+command)
	p.inspect("audit-sink")
}
