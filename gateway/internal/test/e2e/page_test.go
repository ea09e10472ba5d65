package e2e_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"forebay/internal/api/apiclient"
	"forebay/internal/test/await"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	pageToken     = "token-that-may-change"
	pageReadToken = "token-that-may-only-read"
	// markup is a record's key. The page must show it as text.
	markup = "<img src=x><b>bold</b>"
)

// pageTrial is three nodes under load, and somebody who watches the first one in Chromium.
type pageTrial struct {
	*browser
	c     *cluster
	topic string
	mount string // a link to the disk of the second sink
}

func click(random *rand.Rand) *kgo.Record {
	return &kgo.Record{Key: fmt.Appendf(nil, "user-%d", random.IntN(1000)), Value: fmt.Appendf(nil, `{"page":"/p/%d"}`, random.IntN(100))}
}

func newPageTrial(t *testing.T) *pageTrial {
	t.Helper()
	mount := filepath.Join(t.TempDir(), "mount")
	archive := filepath.Join(mount, "archive")
	if err := errors.Join(os.Mkdir(mount+".disk", 0o700), os.Symlink(mount+".disk", mount)); err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, 58, clusterOptions{
		node: fmt.Sprintf("token = %q\nreadToken = %q", pageToken, pageReadToken),
		settings: func(s *settings) {
			s.batch = `interval = "2s"`
			s.sinks += strings.Replace(fileSink("archive", archive, `refused = "park"`), "shared = false", "shared = true", 1) + "encoding = \"utf8\"\n"
			strict := fileSink("strict", mount+".strict", `mapping.when = 'key == "poison" ? int(key) > 0 : true'`)
			s.sinks += strings.Replace(strict, "shared = false", "shared = true", 1)
		},
	})
	for _, n := range c.nodes {
		n.client = apiclient.New(n.http, pageToken)
	}
	c.up()
	c.loadOf(400, click)
	return &pageTrial{browser: newBrowser(t), c: c, topic: c.p.topic, mount: mount}
}

// remount makes the link lead elsewhere, in one step.
func (p *pageTrial) remount(target string) {
	p.t.Helper()
	if err := errors.Join(os.Symlink(target, p.mount+".new"), os.Rename(p.mount+".new", p.mount)); err != nil {
		p.t.Fatal(err)
	}
}

// One cluster serves all parts, in this order. The page is used by keyboard alone.
func TestThePageInChromium(t *testing.T) {
	p := newPageTrial(t)
	p.signsIn(1)
	p.showsTheWholeCluster("n2")
	p.signsIn(0)
	p.aGoodDay()
	p.pausesAndResumes()
	p.handlesParkedRecords()
	p.skipsARecord()
	p.aSinkIsDown()
	p.transfersALane()
	p.aNodeIsDead()
	p.aPartitionIsOutOfRange()
	p.c.stopLoad()
	p.c.stop() // an open stream does not spoil the stop
	p.aLongDay()
}

// quiet fails the test if the browser has a complaint that contains none of the expected words.
func (p *pageTrial) quiet(expected ...string) {
	p.t.Helper()
	if said := p.complained(expected...); len(said) > 0 {
		p.t.Errorf("the browser complains:\n%s", lines(said))
	}
}

// visit goes to a view through the navigation.
func (p *pageTrial) visit(view string) {
	p.t.Helper()
	p.focus(view)
	p.press("Enter")
	p.shows("nav [aria-current]", view)
}

// overflowing lists the elements whose content is too wide for them, so that it is clipped or has to be
// scrolled horizontally. It ignores elements that are only present for screen readers.
const overflowing = `[document.documentElement, ...document.querySelectorAll('body *:not(input, svg, svg *)')]
	.filter((e) => e.clientWidth > 1 && e.scrollWidth > e.clientWidth + 1)
	.filter((e) => e === document.documentElement || e.matches('.tile, td, th, li, figcaption') || getComputedStyle(e).overflowX !== 'visible')
	.map((e) => e.localName + ': ' + e.innerText.slice(0, 80)).join()`

// inspect checks that the view's elements have accessible names, and that the view fits both a
// phone and a laptop.
func (p *pageTrial) inspect(name string) {
	p.t.Helper()
	p.until("!document.body.innerText.includes('Loading…')")
	if roles := p.unnamed(); len(roles) > 0 {
		p.t.Errorf("%s: without a name: %v", name, roles)
	}
	p.hasNoOddText(name)
	for _, width := range []int{phoneWidth, laptopWidth} {
		p.screen(width, "light")
		if wide := p.eval(overflowing); wide != "" {
			p.t.Errorf("%s is wider than %d px: %q", name, width, wide)
		}
	}
	p.photograph(name)
}

// hasNoOddText looks for the traces of a missing value, and for batch IDs with leading zeros.
func (p *pageTrial) hasNoOddText(name string) {
	p.t.Helper()
	if odd := p.eval(`document.body.innerText.match(/.*(\b(undefined|NaN|Infinity|object Object)\b|\s\d+-0\d{19}).*/)?.[0]`); odd != nil {
		p.t.Errorf("%s shows %q", name, odd)
	}
}

// confirm presses a button, and then that of the dialog.
func (p *pageTrial) confirm(button, verb string) {
	p.t.Helper()
	p.focus(button)
	p.press("Enter")
	p.shows("dialog[open] :focus", "Cancel")
	p.confirmWithRetries(verb)
}

// confirmWithRetries presses a dialog's button until that works. An election may refuse it for a moment.
func (p *pageTrial) confirmWithRetries(verb string) {
	p.t.Helper()
	await.That(p.t, verb+" to be done", func() bool {
		p.focus(verb)
		p.press("Enter")
		p.until("!document.querySelector('dialog[open] [aria-disabled=true]')")
		return p.eval("!document.querySelector('dialog[open] [type=submit]')") == true
	}, func() string { return fmt.Sprint(p.eval("document.querySelector('dialog').innerText")) })
}

// onFirstScreen waits for a problem that can be read without scrolling, on a wide and on a narrow
// screen.
func (p *pageTrial) onFirstScreen(name, pattern string, since time.Time) {
	p.t.Helper()
	const found = `scrollTo(0, 0), [...document.querySelectorAll('.problems .what')]
		.some((e) => RegExp(%q).test(e.innerText) && e.getBoundingClientRect().bottom <= innerHeight)`
	p.until(found, pattern)
	p.t.Logf("%s: on the first screen after %s", name, time.Since(since).Round(100*time.Millisecond))
	p.screen(phoneWidth, "light")
	p.until(found, pattern)
	p.screen(laptopWidth, "light")
	p.until(`/^\d+ problem/.test(document.title) && /problem/.test(document.getElementById('said').textContent)`)
	p.inspect(name)
}

// allIsWell allows for a lagging sink, which a busy machine causes.
func (p *pageTrial) allIsWell() {
	p.t.Helper()
	p.until(`document.getElementById('problems').innerText &&
		[...document.querySelectorAll('.problems .what')].every((e) => e.innerText.includes(' is lagging'))`)
}

func (p *pageTrial) signsIn(node int) {
	p.open("http://" + p.c.nodes[node].http + "/")
	p.until("location.host === %q", p.c.nodes[node].http)
	p.shows("#view", "requires a token")
	p.inspect("sign-in")
	p.tabTo("token")
	p.typeText(pageReadToken)
	p.press("Enter")
	p.allIsWell()
	p.quiet("status of 401")
	if kept := p.eval("JSON.stringify(localStorage) + document.cookie + location.href"); strings.Contains(fmt.Sprint(kept), pageReadToken) {
		p.t.Errorf("the token outlives the tab: %s", kept)
	}
}

// showsTheWholeCluster checks the page of a node that does not lead lane 0.
func (p *pageTrial) showsTheWholeCluster(node string) {
	p.shows("#link", "connected to "+node)
	p.shows(".tiles", `3 of 3\s+up\s+leader in 3 of 3 lanes`)
	p.visit("Batches")
	p.shows(`table[aria-label="Completed batches"]`, `(?=[^]*\n0-\d)(?=[^]*\n1-\d)(?=[^]*\n2-\d)`)
}

func (p *pageTrial) aGoodDay() {
	p.until("[...document.querySelectorAll('.chart .line')].filter((line) => line.getAttribute('d')).length === 4")
	p.shows(`[aria-label="Processing time"]`, "interval 2 s")
	p.shows(`table[aria-label="Sinks"]`, `archive\s+(running|lagging)\s+[1-9]`)
	p.inspect("overview")
	p.focus("Input rate over time")
	p.press("Home")
	p.until("document.activeElement.ariaValueText.endsWith('no data')") // before the first start

	for _, view := range [][3]string{
		{"Ingestion", `table[aria-label="Partitions"]`, p.topic + `\s+5\s+\d\s+consuming`},
		{"Log", `table[aria-label="Limits"]`, `50 GiB`},
		{"Gaps", "#view", "No gaps have been recorded"},
		{"Parked", "#view", "There are no parked records"},
		{"Cluster", `table[aria-label="Lanes"]`, `Lane 2\s+n\d`},
		{"Sinks", `table[aria-label="Sinks"]`, `files\s+(running|lagging)`},
		{"Batches", `table[aria-label="Completed batches"]`, `(?=[^]*\n0-\d)(?=[^]*\n1-\d)(?=[^]*\n2-\d)`},
	} {
		p.visit(view[0])
		p.shows(view[1], view[2])
		p.inspect(strings.ToLower(view[0]))
	}
	p.opensABatchOfLane1("Completed batches")
	p.shows(`table[aria-label="Offset ranges"]`, p.topic)
	p.shows(`table[aria-label="Deliveries"]`, `archive\s+done\s+\d`)
	p.shows(`[aria-label="First records"]`, "Only operators can view records")
	p.inspect("batch")
	p.quiet("status of 403")
}

// opensABatchOfLane1 waits for a link in a table, and follows it. A sink can fail before its next
// batch is cut, so the link may come later than the failure.
func (p *pageTrial) opensABatchOfLane1(table string) {
	p.t.Helper()
	p.until(`((a) => a && (a.focus(), a === document.activeElement))(document.querySelector('table[aria-label=%q] a[href^="#/batches/1-"]'))`, table)
	p.press("Enter")
}

func (p *pageTrial) isPaused() bool {
	status, err := p.c.nodes[0].client.Status(p.t.Context())
	if err != nil {
		p.t.Fatal(err)
	}
	return strings.Contains(fmt.Sprint(status.Problems), "sinkPaused")
}

func (p *pageTrial) pausesAndResumes() {
	p.visit("Sinks")
	p.tabTo("Pause sink files")
	p.press("Enter")
	p.shows("dialog[open]", "Pause sink files")
	p.press("Escape")
	p.until("!document.querySelector('dialog[open]') && document.activeElement.ariaLabel === 'Pause sink files'")
	p.press("Enter")
	p.tabTo("Pause")
	p.press("Enter")
	p.shows("dialog[open] .failure", "the read-only token in node.readToken was sent")
	if p.isPaused() {
		p.t.Error("the sink was paused without a confirmation, or with the token that may only read")
	}
	p.inspect("dialog")
	p.focus("token")
	p.typeText(pageToken)
	p.confirmWithRetries("Pause")
	p.shows("#problems", "Sink files is paused")
	if !p.isPaused() {
		p.t.Error("the page shows a pause that the node does not know")
	}
	p.confirm("Resume sink files", "Resume")
	p.allIsWell()
	p.quiet("status of 403", "status of 503")
}

// shownID gives the ID of the first parked record.
const shownID = `document.querySelector('table[aria-label="Parked records"] tbody th').innerText`

func (p *pageTrial) handlesParkedRecords() {
	p.c.b.producer(p.topic, 1).send(p.t.Context(), 1, func(*rand.Rand) *kgo.Record {
		return &kgo.Record{Key: []byte(markup), Value: []byte{0xff, 0xfe}}
	})
	p.visit("Parked")
	p.until(shownID)
	p.shows(`table[aria-label="Sinks with parked records"]`, `archive\s+1\s`)
	p.inspect("parked-record")
	id := p.eval(shownID)
	p.confirm(fmt.Sprint("Show parked record ", id), "Show")
	p.shows("dialog[open]", markup+`[^]*hex: ff fe`)
	p.press("Escape")
	p.confirm(fmt.Sprint("Redrive parked record ", id), "Redrive")
	p.until(shownID+" !== %q", id) // the sink refuses it again
	p.confirm(fmt.Sprint("Discard parked record ", p.eval(shownID)), "Discard")
	p.shows("#view", "There are no parked records")
	p.until("!document.body.innerText.includes('Sinks with parked records')")
	p.quiet("status of 503")
}

func (p *pageTrial) skipsARecord() {
	p.c.b.producer(p.topic, 1).send(p.t.Context(), 1, func(*rand.Rand) *kgo.Record {
		return &kgo.Record{Key: []byte("poison"), Value: []byte(markup)}
	})
	p.visit("Sinks")
	p.shows(`table[aria-label="Sinks"]`, `strict\s+blocked`)
	p.focus("Skip the record that is blocking sink strict")
	p.press("Enter")
	p.focus("Show")
	p.press("Enter")
	p.shows("dialog[open]", `poison[^]*`+markup+`[^]*Reason`)
	p.inspect("skip")
	p.confirmWithRetries("Park")
	p.visit("Parked")
	p.shows(`table[aria-label="Sinks with parked records"]`, `strict\s+1\s`)
	p.until(shownID)
	p.confirm(fmt.Sprint("Discard parked record ", p.eval(shownID)), "Discard")
	p.allIsWell()
	p.quiet("status of 503")
}

func (p *pageTrial) aSinkIsDown() {
	p.visit("Overview")
	p.remount(os.DevNull)
	p.onFirstScreen("sink-down", "Sink archive (is failing|has failed)", time.Now())
	p.focus("Sink archive")
	p.press("Enter")
	p.shows(`table[aria-label="Lanes of sink archive"]`, `Lane 0\s+(retrying|failed)[^]*Lane 1\s+(retrying|failed)[^]*Lane 2\s+(retrying|failed)`)
	p.inspect("sink")
	// Only a lane's leader knows the error, and another node usually leads lane 1.
	p.opensABatchOfLane1("Lanes of sink archive")
	p.shows(`table[aria-label="First records"]`, p.topic)
	p.shows(`table[aria-label="Deliveries"]`, "Last failed attempt")
	p.inspect("batch-failing")
	p.visit("Batches")
	p.shows(`table[aria-label="Active batches"]`, `archive\s+(retrying|failed)`)
	p.inspect("batches-active")
	p.visit("Log")
	p.shows("#view", "Sink archive is preventing the log from releasing old batches")
	p.visit("Sinks")
	p.focus("Retry sink archive")
	p.press("Enter")
	p.remount(p.mount + ".disk")
	p.confirmWithRetries("Retry")
	p.allIsWell()
	p.quiet("status of 503")
}

func (p *pageTrial) transfersALane() {
	p.visit("Cluster")
	p.confirm("Transfer lane 0", "Transfer")
	p.shows("#done", "[Ll]ane 0")
	p.quiet("status of 503", "status of 409")
}

func (p *pageTrial) aNodeIsDead() {
	p.visit("Overview")
	p.c.nodes[2].kill9()
	p.onFirstScreen("node-dead", `Node n3 .* (is|has been) unreachable`, time.Now())
	p.visit("Cluster")
	p.shows(`table[aria-label="Nodes"]`, `n3\s+unreachable`)
	p.inspect("cluster-node-dead")
	p.quiet()
}

// Kafka deletes records while no node runs. The page outlives its node, and finds it again.
func (p *pageTrial) aPartitionIsOutOfRange() {
	p.visit("Overview")
	p.c.nodes[0].kill9()
	p.c.nodes[1].kill9()
	p.shows("#lost", "Lost the connection to node n1")
	p.inspect("lost")
	lost := partitionID{p.topic, 1}
	read := p.c.b.ends(p.topic)[lost] // the log has no more than this
	var end int64
	await.That(p.t, "Kafka to get more records", func() bool {
		end = p.c.b.ends(p.topic)[lost]
		return end > read+20
	})
	p.c.b.deleteBelow(map[partitionID]int64{lost: end})
	p.c.up()
	p.onFirstScreen("out-of-range", "Partition 1 of .* is out of range", time.Now())
	p.until("document.getElementById('lost').innerText === ''")
	p.visit("Gaps")
	p.shows(`table[aria-label="Pending gaps"]`, "expired")
	p.inspect("gap-waiting")
	p.confirm("Skip the gap in partition 1 of "+p.topic, "Skip")
	p.shows(`table[aria-label="Recorded gaps"]`, p.topic)
	p.allIsWell()
	p.quiet("net::ERR_", "status of 503")
}
