package e2e_test

import (
	"database/sql"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
)

const (
	sixtySinks = 60
	// sharedTables is the number of tables of the sink "shop". Each of the other sinks has one.
	sharedTables = 3
	sixtyTables  = sixtySinks - 1 + sharedTables
)

// sixtyTrial is three nodes that deliver to PostgreSQL with 60 sinks, and audit them continuously.
type sixtyTrial struct {
	*pageTrial
	server *testserver.Server
	db     *sql.DB
	// The records of topics[i] go to tables[i]. sent counts the records of each topic.
	topics, tables []string
	sent           int
	// refused counts the further records that the sink "shop" has refused.
	refused int
}

func newSixtyTrial(t *testing.T) *sixtyTrial {
	t.Helper()
	b := newBroker(t, sharedKafka(t))
	s := &sixtyTrial{server: testserver.Postgres(t, testserver.Options{})}
	dsn := "postgres://postgres:" + hookSecret + "@" + s.server.Addr + "/postgres"
	s.db = openPostgres(t, dsn)
	sinks := continuousAudit
	addSink := func(name, table string, topics []string) {
		sinks += fmt.Sprintf("[sinks.%s]\ntopics = %s\nrefused = \"park\"\n%s\nmapping.fields = \"json\"\npostgres = { dsn = %q, table = %q }\n",
			name, list(topics), quickRetries, dsn, table)
	}
	for i := range sixtyTables {
		topic, table := fmt.Sprintf("%s-t%02d", b.prefix, i), fmt.Sprintf("orders_%02d", i)
		if i >= sixtySinks-1 {
			table = fmt.Sprintf("shop_%d", i)
		} else {
			addSink(fmt.Sprintf("s%02d", i), table, []string{topic})
		}
		s.topics, s.tables = append(s.topics, topic), append(s.tables, table)
	}
	addSink("shop", "shop_{string(key)}", s.topics[sixtySinks-1:])
	created, err := b.admin.CreateTopics(t.Context(), nodes, -1, nil, s.topics...)
	if err != nil || created.Error() != nil {
		t.Fatal(err, created.Error())
	}
	c := newCluster(t, 1, clusterOptions{settings: func(all *settings) {
		all.topics, all.sinks = s.topics, sinks
	}})
	c.up()
	s.pageTrial = &pageTrial{browser: newBrowser(t), c: c}
	return s
}

// send writes n records to each topic, spread over its partitions.
func (s *sixtyTrial) send(n int) {
	s.t.Helper()
	var records []*kgo.Record
	for id := s.sent; id < s.sent+n; id++ {
		for i, topic := range s.topics {
			records = append(records, &kgo.Record{Topic: topic, Partition: int32(id % nodes), Key: fmt.Append(nil, i), Value: fmt.Appendf(nil, `{"id":%d}`, id)})
		}
	}
	s.sent += n
	must(s.t, s.c.p.client(kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(s.t.Context(), records...).FirstErr())
}

// awaitRows waits until the database has each record, and the web UI counts as many.
func (s *sixtyTrial) awaitRows() {
	s.t.Helper()
	for _, table := range s.tables {
		await.That(s.t, fmt.Sprint(s.sent, " rows in ", table), func() bool {
			var rows int
			return s.db.QueryRowContext(s.t.Context(), "SELECT count(*) FROM "+table).Scan(&rows) == nil && rows == s.sent
		})
	}
	s.visit("Sinks")
	s.countsCells("Received", fmt.Sprint(s.sent), sixtySinks-1)
	s.countsCells("Received", fmt.Sprint(sharedTables*s.sent+s.refused), 1)
}

// countsCells waits until a number of cells in a column have the given text.
func (s *sixtyTrial) countsCells(column, text string, n int) {
	s.t.Helper()
	s.until("[...document.querySelectorAll('td[data-title=%q]')].filter((e) => e.innerText === %q).length === %d", column, text, n)
}

// overviewFits checks that a laptop shows all of the overview, without scrolling either the window or
// the banners.
func (s *sixtyTrial) overviewFits(name string) {
	s.t.Helper()
	s.hasRows(sinkTable, 8)
	s.until("document.querySelectorAll('.chart').length === 4")
	s.until("[document.documentElement, ...document.querySelectorAll('.problems ul')].every((e) => e.scrollHeight <= e.clientHeight)")
	s.inspect("sixty-" + name)
}

func TestThePageWithSixtySinks(t *testing.T) {
	s := newSixtyTrial(t)
	s.open("http://" + s.c.nodes[0].http + "/")
	s.isHealthy()
	s.listsSinks()
	s.listsTables()
	s.countsThroughAnElection()
	s.hasAnOutage()
	s.differsInEveryTable()
	s.quiet()
}

func (s *sixtyTrial) isHealthy() {
	s.c.awaitBalanced(browserWait)
	s.send(32)
	s.awaitRows()
	s.countsCells("Audit", "verified", sixtySinks)
	s.inspect("sixty-healthy-sinks")
	s.visit("Overview")
	s.shows("#problems", "No problems")
	s.shows(".tiles", `60 of 60\s+running\s+up to date`)
	s.overviewFits("healthy")
}

func (s *sixtyTrial) listsSinks() {
	s.visit("Sinks")
	s.shows(sinkTable, `s41\s+running\s+postgres\s+`+s.topics[41]+`\s+orders_41\s+`+s.server.Addr+`/postgres\s`)
	s.until("!document.documentElement.outerHTML.includes(%q)", hookSecret)
	s.activate("Destination")
	s.press("Enter")
	s.fill(sinkFilter, "postgres orders_4")
	s.send(1)
	s.countsCells("Received", fmt.Sprint(s.sent), 10) // so an update has been drawn
	s.hasRows(sinkTable, 10)
	s.beginsWithSinks("s49,s48,s47")
	s.typeText("2") // the field still has the focus, and its caret
	s.hasRows(sinkTable, 1)
	s.fill(sinkFilter, s.topics[sixtyTables-1])
	s.shows(sinkTable+" tbody", `^shop\s.* and 2 more\s+shop_\{string\(key\)\}`)
	s.fill(sinkFilter, "")
	s.hasRows(sinkTable, sixtySinks)
	s.activate("Destination")
}

func (s *sixtyTrial) listsTables() {
	s.hasRows(tableTable, sharedTables)
	s.countsCells("Written", fmt.Sprint(s.sent), sharedTables)
	s.activate("shop")
	s.shows("#view h2", "Sink shop")
	must(s.t, s.c.b.client.ProduceSync(s.t.Context(), &kgo.Record{Topic: s.topics[60], Key: []byte("60"), Value: []byte(`{"id":{"a":1}}`)}).FirstErr())
	s.shows(tableTable+" tbody", fmt.Sprintf(`^shop_60\s.* ago\s+%[1]d\s+1\s[^]*shop_59\s.* ago\s+%[1]d\s+0\s`, s.sent))
	s.inspect("sixty-tables")
	s.visit("Parked")
	s.until(shownID)
	s.confirm(fmt.Sprint("Discard parked record ", s.eval(shownID)), "Discard")
	s.refused++
}

func (s *sixtyTrial) countsThroughAnElection() {
	s.c.nodes[0].kill9()
	s.shows("#lost", "Lost the connection")
	s.c.up()
	s.c.awaitBalanced(browserWait)
	s.send(3)
	s.awaitRows()
	s.shows(`[aria-label="Tables"]`, "The counts cover the time since")
	s.quiet("net::ERR_", "status of 503")
}

func (s *sixtyTrial) hasAnOutage() {
	s.visit("Overview")
	s.server.Kill9()
	s.send(3)
	s.shows(".problems li", `Sinks are failing: 60 sinks[^]*forebay sinks resume --code sinkFailing`)
	s.shows(".tiles", `0 of 60\s+running\s+up to .* behind`)
	s.overviewFits("outage")
	s.visit("Sinks")
	s.countsCells("State", "retrying", sixtySinks)
	s.inspect("sixty-outage-sinks")
	s.server.Boot()
	s.awaitRows()
}

func (s *sixtyTrial) differsInEveryTable() {
	for _, table := range s.tables {
		_, err := s.db.ExecContext(s.t.Context(), "DELETE FROM "+table+" WHERE id = 7")
		must(s.t, err)
	}
	s.countsCells("Audit", "differs", sixtySinks)
	s.shows(sinkTable, `The destination differs: 3 records absent`)
	s.inspect("sixty-difference-sinks")
	s.visit("Overview")
	s.shows(".problems li", `Destinations differ from the delivered records: 60 sinks[^]*1 record absent`)
	s.shows(".tiles", `60 destinations differ`)
	s.shows(sinkTable+" tbody", `^s00\s+differs`)
	s.overviewFits("difference")
}
