package e2e_test

import (
	"fmt"
	"os"
	"testing"

	"forebay/gateway/internal/server/page/pagetest"
	"forebay/internal/api"
	"forebay/internal/notice"
)

// sixtyTroubledSinks has sixty failing sinks, of which one has its own error. Each sink also has a
// warning with one of twenty codes, and an acknowledged one.
func sixtyTroubledSinks(s *api.Status) {
	var codes []notice.Code
	for _, code := range notice.Codes() {
		if code.Kind() == notice.SinkDestination.Kind() && code != notice.SlowLookups {
			codes = append(codes, code)
		}
	}
	for i := range 60 {
		sink := api.Sink{
			Name: fmt.Sprintf("s%02d", i), State: "retrying", Configured: true, LastError: longError, Acknowledge: []notice.Code{notice.SlowLookups},
			Warnings: []notice.Notice{
				{Code: codes[i%20], Message: fmt.Sprintf("table t%02d does not fit", i), Next: fmt.Sprintf("Alter table t%02d", i)},
				{Code: notice.SlowLookups, Message: "the table has no index"},
			},
		}
		if i == 7 {
			sink.LastError = "the password is wrong"
		}
		s.Lanes[0].Sinks = append(s.Lanes[0].Sinks, sink)
	}
}

func TestThePageGroupsProblemsByCode(t *testing.T) {
	if os.Getenv("FOREBAY_E2E") == "" {
		t.Skip("needs Chromium: set FOREBAY_E2E=1")
	}
	url := serveCrowded(t, func(n *pagetest.Node) { n.Change = sixtyTroubledSinks })
	p := &pageTrial{browser: newBrowser(t)}
	p.open(url)
	p.shows(".problems li", `^Error\s+Sinks are failing: 60 sinks sinkFailing[^]*and 54 more[^]*forebay sinks resume --code sinkFailing`)
	p.shows(".problems .others", `Show 18 more.*\(3\).* and 14 more`)
	p.shows(".acknowledged", `^60 acknowledged warnings: slowLookups$`)
	p.until("document.querySelector(%q).getBoundingClientRect().bottom <= innerHeight", sinkTable+" tbody tr")
	p.inspect("groups")

	p.focus("Show all 2 messages")
	p.press("Enter")
	p.shows(".problems li", `s59\.\s+Sink s07 is failing.*the password is wrong`)
	p.focus("Show 18 more")
	p.press("Enter")
	p.until("document.querySelectorAll('.problems li').length === 21")
	p.inspect("groups-all")

	p.open(url + "/#/sinks/s41")
	p.shows(`[aria-label="Problems of this sink"]`, `sinks resume s41[^]*table t41 does not fit[^]*Alter table t41`)
	p.shows(`[aria-label="Acknowledged warnings"]`, `Sink s41: the table has no index\. slowLookups`)
	p.until("document.querySelectorAll('.problems li').length === 3")
	p.inspect("groups-sink")

	const releasedUpdate = `{ status: { problems: [{ severity: 'warning', kind: 'sinkPaused', subject: 'a', text: 'Sink a is paused.' }] } }`
	p.until(`import('./assets/problems.js').then((m) => JSON.stringify(m.problemList(%s))).then((tree) => window.tree = tree), window.tree?.includes('["sinkPaused"]')`, releasedUpdate)
	p.quiet()
}
