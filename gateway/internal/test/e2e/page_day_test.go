package e2e_test

import (
	"fmt"
	"maps"
	"net/http/httptest"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"forebay/gateway/internal/server/admin"
	"forebay/gateway/internal/server/page/pagetest"
	"forebay/internal/api"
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
	n.Change = func(s *api.Status) {
		s.Config = &api.ConfigStatus{Limits: []api.RateLimit{{Receiver: "shop", MaxRate: 20000, Who: "ada", Since: n.Lanes[0].Began}}}
		for k := range s.Lanes {
			l := &s.Lanes[k]
			l.Receivers = []api.Receiver{
				{Name: "shop", Kind: api.ReceiverKafka, RecordsPerSecond: l.Intake.RecordsPerSecond - 9, HeldBy: "backpressure"},
				{Name: "hooks", Kind: api.ReceiverHTTP, RecordsPerSecond: 9, Limit: 500},
			}
			l.Intake.HeldBy, l.Intake.Backpressure = "backpressure", &api.Backpressure{Rate: 900, Sink: "files"}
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
	p.shows(".tile", "limited by back-pressure")
	p.chooseSpan("24 h")
	p.until("document.querySelector('.chart .line').getAttribute('d').split('L').length > 700")
	p.inspect("day")
	p.visit("Ingestion")
	p.shows("#view", "900 records/s, determined by sink files")
	p.shows("#view", "Receiver shop has a rate limit of 20,000 records/s until the override is cleared")
	p.shows(`table[aria-label="Receivers"]`, `shop\s+limited[^]*hooks\s+running\s+27\s+HTTP`)
	p.shows("#view", "1 to 100 of 5,000")
	p.inspect("day-intake")
	p.focus("Topic, partition or state")
	p.typeText("clicks 4711")
	p.shows(`table[aria-label="Partitions"] tbody`, `^clicks\s+4711\s[^c]*consuming[^c]*$`)
	p.quiet(p.c.nodes[0].http) // expect errors from the previous page, whose nodes have stopped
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

// firstPaints loads the page of the first node ten times without a cache. It returns the sorted
// times to the first paint and to the first status, in ms.
func (p *pageTrial) firstPaints(pause func(seconds float64)) (painted, drawn []float64) {
	const paint, draw = "performance.getEntriesByName('first-contentful-paint')[0]", "performance.getEntriesByName('drawn')[0]"
	p.call("Network.enable", nil, nil)
	p.call("Network.setCacheDisabled", object{"cacheDisabled": true}, nil)
	for i := range 10 {
		pause(1)
		p.open(fmt.Sprintf("http://%s/?%d", p.c.nodes[0].http, i))
		p.until("location.search === '?%d' && %s && %s", i, paint, draw)
		painted, drawn = append(painted, p.eval(paint+".startTime").(float64)), append(drawn, p.eval(draw+".startTime").(float64))
	}
	p.call("Network.disable", nil, nil)
	slices.Sort(painted)
	slices.Sort(drawn)
	return painted, drawn
}

// meter returns a function that tells the share of a core, in %, that the chosen processes have
// used since the call of meter.
func meter(chosen func(pid, group string) bool) func() float64 {
	before, began := cpuOf(chosen), time.Now()
	return func() float64 { return 100 * (cpuOf(chosen) - before).Seconds() / time.Since(began).Seconds() }
}

func processMeter(of int) func() float64 {
	return meter(func(pid, _ string) bool { return pid == strconv.Itoa(of) })
}

// TestMeasureThePage measures the time to the first paint on three real nodes, and the cost of one
// update per second. It works only on Linux.
func TestMeasureThePage(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("a measurement: set FOREBAY_BENCH=1 and FOREBAY_E2E=1")
	}
	scale, err := strconv.ParseFloat(os.Getenv("FOREBAY_BENCH_SCALE"), 64)
	if err != nil {
		scale = 1
	}
	pause := func(seconds float64) { <-time.After(time.Duration(scale * seconds * float64(time.Second))) }
	p := newPageTrial(t)
	p.signsIn(0)
	pause(10) // the broker and the browser have just started, and still compile their code
	painted, drawn := p.firstPaints(pause)
	t.Logf("first paint without a cache, under load, in ms: %.0f; with the status: %.0f", painted, drawn)
	p.c.stopLoad()
	painted, drawn = p.firstPaints(pause)
	t.Logf("first paint without a cache or load, in ms: %.0f; with the status: %.0f", painted, drawn)

	// Each view has a browser of its own, so one span of time measures them all.
	browsers := map[string]*browser{"a real node without intake, 5 min shown": p.browser, "no page": newBrowser(t)}
	for _, partitions := range []int32{64, 5000} {
		url := serveDay(t, partitions)
		for _, span := range []string{"5 min", "24 h"} {
			b := newBrowser(t)
			b.open(url)
			b.until("location.origin === %q", url)
			b.chooseSpan(span)
			browsers[fmt.Sprintf("24 hours of history, %d partitions, %s shown", partitions, span)] = b
		}
	}
	pause(45) // a browser collects the garbage of its start
	node := p.c.nodes[0].run.PID()
	meters, ofNode, ofDays := map[string]func() float64{}, processMeter(node), processMeter(os.Getpid())
	for name, b := range browsers {
		meters[name] = meter(func(_, group string) bool { return group == strconv.Itoa(b.pid) })
	}
	pause(60)
	for _, name := range slices.Sorted(maps.Keys(meters)) {
		t.Logf("%s: Chromium takes %.1f %% of a core", name, meters[name]())
	}

	// The servers work without a page too, so their cost is a difference.
	watchedNode, watchedDays := ofNode(), ofDays()
	for _, b := range browsers {
		b.open("about:blank")
	}
	ofNode, ofDays = processMeter(node), processMeter(os.Getpid())
	pause(20)
	t.Logf("the real node takes %.1f %% with its page, and %.1f %% without", watchedNode, ofNode())
	t.Logf("the servers of 24 hours take %.1f %% with their four pages, and %.1f %% without", watchedDays, ofDays())
}
