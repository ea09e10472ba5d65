package e2e_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api/apiclient"
)

const (
	manyTopics = 200
	manySinks  = 30
	// hookSecret is in the settings of a sink. The page must never have it.
	hookSecret = "s3cret-of-the-hook"
)

// manyTrial is one node with 200 topics and 30 sinks. Sink sNN gets topic NN. The other sinks are
// "all", "rows" for topic 1, and "webhook", whose server is down.
type manyTrial struct {
	*pageTrial
	g      *gateway
	topics []string
	// silent stops the producer of topic 7.
	silent atomic.Bool
}

func newManyTrial(t *testing.T) *manyTrial {
	t.Helper()
	b, out := newBroker(t, sharedKafka(t)), t.TempDir()
	m := &manyTrial{}
	for i := range manyTopics {
		m.topics = append(m.topics, fmt.Sprintf("%s-t%03d", b.prefix, i))
	}
	created, err := b.admin.CreateTopics(t.Context(), 1, -1, nil, m.topics...)
	if err != nil || created.Error() != nil {
		t.Fatal(err, created.Error())
	}
	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	t.Cleanup(down.Close)
	s := b.settings(m.topics...)
	s.node, s.batch = fmt.Sprintf("token = %q\nreadToken = %q", pageToken, pageReadToken), `interval = "1s"`
	s.sinks = tracedTable(out, "all", []string{}) + tracedTable(out, "s07", m.topics[7:8]) + fmt.Sprintf(`
[sinks.rows]
topics = [%[1]q]
mapping.when = 'json(value).page != "/health"'
mapping.columns = [{ name = "page", value = "json(value).page" }, { name = "at", value = "timestamp", type = "timestamp" }]
sqlite = { path = %[2]q, table = "pages" }
[sinks.webhook]
topics = [%[1]q]
http = { url = "%[4]s/%[3]s", headers = { X-Key = %[3]q } }
`, m.topics[1], filepath.Join(out, "rows.db"), hookSecret, down.URL)
	for i := range manySinks - 3 {
		name := fmt.Sprintf("s%02d", i)
		if name != "s07" {
			s.sinks += fileSink(name, filepath.Join(out, name), fmt.Sprintf("topics = [%q]", m.topics[i]))
		}
	}
	m.g = newNode(t, s)
	m.g.client = apiclient.New(m.g.http, pageToken)
	m.g.up()
	m.produce(t, b.producer(m.topics[0], 1).client())
	m.pageTrial = &pageTrial{browser: newBrowser(t)}
	return m
}

// tracedTable is a sink that can be rewound.
func tracedTable(dir, name string, topics []string) string {
	return fmt.Sprintf(`[sinks.%s]
topics = %s
mapping.columns = [{ name = "t", value = "topic" }, { name = "p", value = "partition" }, { name = "o", value = "offset" }]
sqlite = { path = %q, table = "records" }
`, name, list(topics), filepath.Join(dir, name+".db"))
}

// produce writes a record to each topic every second, and 50 to topic 3.
func (m *manyTrial) produce(t *testing.T, client *kgo.Client) {
	t.Helper()
	random := rand.New(rand.NewPCG(1, 1))
	every(t, time.Second, func(ctx context.Context) {
		for i, topic := range append(slices.Repeat(m.topics[3:4], 49), m.topics...) {
			if topic != m.topics[7] || !m.silent.Load() {
				r := click(random)
				r.Topic, r.Headers = topic, []kgo.RecordHeader{{Key: "n", Value: fmt.Append(nil, i)}}
				client.Produce(ctx, r, nil)
			}
		}
	})
}

// every calls do regularly, until the test ends.
func every(t *testing.T, period time.Duration, do func(context.Context)) {
	t.Helper()
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		tick := time.NewTicker(period)
		defer tick.Stop()
		for t.Context().Err() == nil {
			do(t.Context())
			select {
			case <-tick.C:
			case <-t.Context().Done():
			}
		}
	})
}

func TestThePageWithManyTopicsAndSinks(t *testing.T) {
	m := newManyTrial(t)
	m.open("http://" + m.g.http + "/")
	m.focus("token")
	m.typeText(pageReadToken)
	m.press("Enter")
	m.showsTroubleFirst()
	m.showsADeadProducer()
	m.describesSinks()
	m.listsTopics()
	m.showsRecordsOnlyToOperators()
	m.rewinds()
	m.remembersAfterARestart()
}

const (
	sinkTable  = `table[aria-label="Sinks"]`
	topicTable = `table[aria-label="Topics"]`
	tableTable = `table[aria-label="Tables"]`
	sinkFilter = "Sink, topic, destination or state"
)

func (b *browser) activate(control string) {
	b.t.Helper()
	b.focus(control)
	b.press("Enter")
}

// fill replaces the text of a field.
func (b *browser) fill(field, text string) {
	b.t.Helper()
	b.focus(field)
	b.eval("document.activeElement.select()")
	b.typeText(text)
}

func (b *browser) hasRows(table string, n int) {
	b.t.Helper()
	b.until("document.querySelectorAll(%q).length === %d", table+" tbody tr:not(.note)", n)
}

// beginsWithSinks waits until the table of sinks begins with some names, which are separated by commas.
func (b *browser) beginsWithSinks(names string) {
	b.t.Helper()
	b.until("[...document.querySelectorAll(%q)].map((e) => e.innerText).join().startsWith(%q)", sinkTable+" tbody th", names+",")
}

func (m *manyTrial) showsTroubleFirst() {
	m.shows(sinkTable+" tbody", `^webhook\s+retrying`)
	m.hasRows(sinkTable, 8)
	m.inspect("many-overview")
	m.activate("All 30 sinks")
	m.hasRows(sinkTable, manySinks)
	m.shows(sinkTable+" tbody", `^webhook\s+retrying\s+http\s+`+m.topics[1]+`\s+http://127.0.0.1:\d+/\S*\s+0\s+none for`)
	m.quiet("status of 401")
}

func (m *manyTrial) showsADeadProducer() {
	m.shows(sinkTable, `s07\s+\w+\s+sqlite\s+`+m.topics[7]+`\s+records\s+\S+/s07\.db\s+(0\.\d+|1(\.\d)?)\s+\d s ago`)
	m.silent.Store(true)
	m.shows(sinkTable, `s07\.db\s+0\s+(\d\d s|\d+ min.*) ago`)
	m.shows(sinkTable, `(?=[^]*/all\.db\s+2\d\d\s)(?=[^]*/s03\s+[45]\d\s)`)
	m.inspect("many-sinks")
	m.activate("Records/s")
	m.beginsWithSinks("all,s03")
	m.activate("Last record")
	m.press("Enter")
	m.shows("[aria-sort=ascending]", "Last record")
	m.beginsWithSinks("webhook,s07")
	m.press("Enter")
	m.shows(`[aria-label="Sinks"] .aside`, "30, problems first")
	m.fill(sinkFilter, "file /s2")
	m.hasRows(sinkTable, 7)
	m.fill(sinkFilter, m.topics[1])
}

func (m *manyTrial) describesSinks() {
	m.activate("webhook")
	m.shows(`[aria-label="Destination"]`, `Kind\s+http\s+Host\s+127.0.0.1:\d+\s[^]*http://127.0.0.1:\d+/[^]*X-Key\s+\[redacted\]`)
	m.inspect("many-sink-webhook")
	if html := fmt.Sprint(m.eval("document.documentElement.outerHTML")); strings.Contains(html, hookSecret) {
		m.t.Errorf("the page has a secret: %s", html)
	}
	m.visit("Sinks")
	m.activate("rows")
	m.shows(`[aria-label="Destination"]`, `Kind\s+sqlite[^]*rows\.db[^]*`+m.topics[1]+`[^]*table\s+pages`)
	m.shows(`[aria-label="Mapping"]`, `when\s+json\(value\)\.page != "/health"[^]*page\s+json\(value\)\.page[^]*at\s+timestamp\s+timestamp`)
	m.hasRows(topicTable, 1)
	m.inspect("many-sink")
	m.quiet()
}

func (m *manyTrial) listsTopics() {
	m.visit("Topics")
	m.shows("#view", "1 to 50 of 200, problems first")
	m.inspect("many-topics")
	m.activate("Next topics")
	m.shows("#view", "51 to 100 of 200")
	m.activate("Records/s")
	m.shows(topicTable+" tbody", "^"+m.topics[3]+`\s+[45]\d\s+\d s ago\s+\d+\s+1\s+0\s+all, s03`)
	m.fill("Topic or sink", "s07")
	m.shows(topicTable+" tbody", "^"+m.topics[7]+`\s+0\s.* ago.*$`)
	m.quiet()
}

func (m *manyTrial) showsRecordsOnlyToOperators() {
	m.activate(m.topics[7])
	m.shows(`[aria-label="Newest records"]`, "Only operators can view records")
	m.fill("offset", "0")
	m.press("Enter")
	m.shows(`[aria-label="Look up a record"]`, "Only operators can view records")
	m.activate("Token")
	m.fill("token", pageToken)
	m.press("Enter")
	m.shows(`table[aria-label="Newest records"]`, `user-\d+\s+\{\n  "page": "/p/\d+"\n\}`)
	m.shows(`[aria-label="Look up a record"]`, `The record is in the log[^]*user-\d+[^]*all\s+written[^]*s07\s+written`)
	m.hasRows(`table[aria-label="Outcomes"]`, 2)
	m.inspect("many-topic")
	m.fill("offset", "1,000,000")
	m.press("Enter")
	m.shows(`[aria-label="Look up a record"]`, "Offset 1000000 in partition 0: The record has not been consumed yet")
	m.quiet("status of 403")
}

// rewind takes a sink through the preview to the rewind.
func (m *manyTrial) rewind(sink, topics string, partitions int) {
	m.t.Helper()
	m.open("http://" + m.g.http + "/#/sinks/" + sink)
	m.activate("Rewind sink " + sink)
	m.fill("to", "yesterday noon")
	m.press("Enter")
	m.shows("dialog[open] .failure", "[Ii]nvalid log position")
	if topics != "" {
		m.fill("topics", topics)
	}
	m.fill("to", "oldest")
	m.press("Enter")
	m.hasRows("dialog[open]", partitions)
	m.until("document.querySelector('dialog[open] [type=submit]').getBoundingClientRect().bottom <= innerHeight")
	m.inspect("many-rewind-" + sink)
	m.confirmWithRetries("Rewind")
	m.shows("dialog[open]", "is paused and has been rewound[^]*DELETE FROM")
	m.until("document.querySelector('dialog[open]').scrollHeight <= innerHeight")
	m.inspect("many-rewound-" + sink)
	m.press("Escape")
	m.shows("#view", "is waiting for you to resume it")
}

func (m *manyTrial) rewinds() {
	for topics, partitions := range map[string]int{"": manyTopics, m.g.topicsRead()[0]: 1} {
		m.rewind("all", topics, partitions)
		m.confirm("Undo rewind of sink all", "Undo")
		m.confirm("Resume sink all", "Resume")
	}

	m.rewind("s07", "", 1)
	m.shows(`[aria-label="Sink s07"]`, `Last record\s+none for`)
	m.activate("Resume sink s07")
	m.activate("Resume")
	m.shows("dialog[open] .failure", "--accept-repeats") // the rows are still there
	m.eval(`document.querySelector('dialog select').value = 'accept'`)
	m.confirmWithRetries("Resume")
	m.press("Escape")
	m.showsAnOldRecord()
	m.quiet("status of 400", "status of 409")
}

// showsAnOldRecord waits for sink s07 to have a last record from before its producer fell silent.
func (m *manyTrial) showsAnOldRecord() {
	m.t.Helper()
	m.shows(`[aria-label="Sink s07"]`, `running\s+Rate\s+0 records/s\s+Last record\s+(\d\d s|\d+ min.*) ago`)
}

func (m *manyTrial) remembersAfterARestart() {
	const lastRecord = `document.querySelector('[aria-label="Sink s07"] .facts span[title]').title`
	before := m.eval(lastRecord)
	m.g.kill9()
	m.shows("#lost", "Lost the connection to node")
	m.g.up()
	m.until("document.getElementById('lost').innerText === ''")
	m.showsAnOldRecord()
	m.visit("Overview")
	m.beginsWithSinks("webhook,s07") // a silent sink comes before the healthy ones
	m.activate("s07")
	m.until(lastRecord)
	if after := m.eval(lastRecord); after != before {
		m.t.Errorf("the last record was at %v, and after a restart at %v", before, after)
	}
	m.quiet("net::ERR_", "status of 503")
}
