package e2e_test

import (
	"fmt"
	"net/http/httptest"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"forebay/internal/admin"
	"forebay/internal/page/pagetest"
)

// serveDay serves the real page for a gateway that has run for a day. It has several receivers,
// and back-pressure holds its intake.
func serveDay(t *testing.T, partitions int32) (url string) {
	t.Helper()
	n := pagetest.Since(25 * time.Hour)
	n.Partitions = partitions
	for _, l := range n.Lanes {
		l.Waves = true
	}
	n.Change = func(s *admin.Status) {
		s.Config = &admin.ConfigStatus{Limits: []admin.RateLimit{{Receiver: "shop", MaxRate: 20000, Who: "ada", Since: n.Lanes[0].Began}}}
		for k := range s.Lanes {
			l := &s.Lanes[k]
			l.Receivers = []admin.Receiver{
				{Name: "shop", Kind: admin.ReceiverKafka, RecordsPerSecond: l.Intake.RecordsPerSecond - 9, HeldBy: "backpressure"},
				{Name: "hooks", Kind: admin.ReceiverHTTP, RecordsPerSecond: 9, Limit: 500},
			}
			l.Intake.HeldBy, l.Intake.Backpressure = "backpressure", &admin.Backpressure{Rate: 900, Sink: "files"}
		}
	}
	server, stop := n.Start(admin.Tokens{})
	site := httptest.NewServer(server.Handler)
	t.Cleanup(func() {
		stop()
		site.Close()
	})
	return site.URL
}

func (b *browser) chooseSpan(span string) {
	b.t.Helper()
	b.focus(span)
	b.press("Enter")
	b.shows("[aria-pressed=true]", span)
}

// aLongDay shows what the real cluster cannot: 24 hours of history, and 5,000 partitions.
func (p *pageTrial) aLongDay() {
	p.open(serveDay(p.t, 5000))
	p.shows(".tile", "held by back-pressure")
	p.chooseSpan("24 h")
	p.until("document.querySelector('.chart .line').getAttribute('d').split('L').length > 700")
	p.inspect("day")
	p.visit("Intake")
	p.shows("#view", "900 records/s, follows sink files")
	p.shows("#view", "receiver shop is 20,000 records/s until it is cleared")
	p.shows(`table[aria-label="Receivers"]`, `hooks\s+running\s+27\s+HTTP[^]*shop\s+held`)
	p.shows("#view", "1 to 100 of 5,000")
	p.inspect("day-intake")
	p.focus("Topic, partition or state")
	p.typeText("clicks 4711")
	p.shows(`table[aria-label="Partitions"] tbody`, `^clicks\s+4711\s[^c]*consuming[^c]*$`)
	p.quiet(p.c.nodes[0].http) // of the page before, whose nodes have stopped
}

// cpuOf returns the processor time of the chosen processes.
func cpuOf(chosen func(pid, group string) bool) (used time.Duration) {
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		text, _ := os.ReadFile("/proc/" + entry.Name() + "/stat")
		fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
		if len(fields) > 12 && chosen(entry.Name(), fields[2]) {
			user, _ := strconv.Atoi(fields[11])
			kernel, _ := strconv.Atoi(fields[12])
			used += time.Duration(user+kernel) * 10 * time.Millisecond
		}
	}
	return used
}

// Measures the first paint on three real nodes, and what an update a second costs. Linux only.
func TestMeasureThePage(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("a measurement: set FOREBAY_BENCH=1 and FOREBAY_E2E=1")
	}
	scale, err := strconv.ParseFloat(os.Getenv("FOREBAY_BENCH_SCALE"), 64)
	if err != nil {
		scale = 1
	}
	p := newPageTrial(t)
	p.signsIn()
	// The test polls the nodes, and an empty browser works too. So each cost is the difference to
	// the same processes with no page open.
	shares := func(server int) (ofServer, ofBrowser float64) {
		isServer := func(pid, _ string) bool { return pid == strconv.Itoa(server) }
		isBrowser := func(_, group string) bool { return group == strconv.Itoa(p.pid) }
		<-time.After(time.Duration(scale * float64(4*time.Second))) // the view settles
		s, b, began := cpuOf(isServer), cpuOf(isBrowser), time.Now()
		<-time.After(time.Duration(scale * float64(12*time.Second)))
		share := func(used time.Duration) float64 { return 100 * used.Seconds() / time.Since(began).Seconds() }
		return share(cpuOf(isServer) - s), share(cpuOf(isBrowser) - b)
	}
	cost := func(what string, server int) {
		s, b := shares(server)
		p.open("about:blank")
		idleServer, idleBrowser := shares(server)
		t.Logf("%s: the updates take %.1f %% of a core in the server (%.1f less %.1f), and %.1f %% in Chromium (%.1f less %.1f)",
			what, s-idleServer, s, idleServer, b-idleBrowser, b, idleBrowser)
	}
	p.call("Network.enable", nil, nil)
	p.call("Network.setCacheDisabled", object{"cacheDisabled": true}, nil)
	var painted, drawn []float64
	for i := range 5 {
		p.open(fmt.Sprintf("http://%s/?%d", p.c.nodes[0].http, i))
		const paint, draw = "performance.getEntriesByName('first-contentful-paint')[0]", "performance.getEntriesByName('drawn')[0]"
		p.until("location.search === '?%d' && %s && %s", i, paint, draw)
		painted, drawn = append(painted, p.eval(paint+".startTime").(float64)), append(drawn, p.eval(draw+".startTime").(float64))
	}
	p.call("Network.disable", nil, nil)
	slices.Sort(painted)
	slices.Sort(drawn)
	t.Logf("first paint without a cache, in ms: %.0f; with the status: %.0f", painted, drawn)

	p.c.stopLoad()
	cost("a real node without intake, five minutes shown", p.c.nodes[0].run.cmd.Process.Pid)
	p.c.stop()

	for _, partitions := range []int32{64, 5000} {
		url := serveDay(t, partitions)
		p.open(url)
		p.until("location.origin === %q", url)
		p.chooseSpan("24 h")
		cost(fmt.Sprintf("the page alone, with 24 hours of history and %d partitions", partitions), os.Getpid())
	}
}
