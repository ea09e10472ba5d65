package e2e_test

import (
	"bytes"
	"database/sql"
	"encoding/csv"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/notice"
	"forebay/internal/test/await"
	"forebay/internal/test/icebergrows"
	"forebay/internal/test/releaselist"
	"forebay/internal/test/testserver"
)

// tableSink is a sink with columns, whose table has the column id and lacks the column coupon.
type tableSink struct {
	// kind is the kind's inline table in TOML, without its closing brace.
	kind string
	// coupons reads the table without Forebay, and returns the values of the column coupon.
	coupons func() []string
	// addColumn is nil if the sink can add the column itself. Otherwise it returns the new kind.
	addColumn func() (kind string)
}

func sqlCoupons(t *testing.T, driver, dsn string) func() []string {
	return func() (coupons []string) {
		db, err := sql.Open(driver, dsn)
		must(t, err)
		defer db.Close()
		rows, err := db.QueryContext(t.Context(), "SELECT coupon FROM orders WHERE coupon IS NOT NULL")
		must(t, err)
		defer rows.Close()
		for rows.Next() {
			var coupon string
			must(t, rows.Scan(&coupon))
			coupons = append(coupons, coupon)
		}
		must(t, rows.Err())
		return coupons
	}
}

func icebergCoupons(t *testing.T, catalog, table string) func() []string {
	return func() (coupons []string) {
		for row := range icebergrows.Load(t, catalog, table).Rows(t) {
			if row.Get("id").Int64() == 5 { // the older files do not have the column
				coupons = append(coupons, row.Get("coupon").String())
			}
		}
		return coupons
	}
}

func csvCoupons(t *testing.T, dir string) func() []string {
	return func() (coupons []string) {
		files, err := filepath.Glob(filepath.Join(dir, "*.csv"))
		must(t, err)
		for _, file := range files {
			text, err := os.ReadFile(file)
			must(t, err)
			rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
			must(t, err)
			for _, row := range rows {
				if len(row) == 2 && row[0] != "id" {
					coupons = append(coupons, row[1])
				}
			}
		}
		return coupons
	}
}

// tableSinks returns every kind of sink that has columns. A person has created the tables in
// PostgreSQL and ClickHouse, and the other sinks create theirs from the first record.
func tableSinks(t *testing.T) map[string]tableSink {
	postgres := "postgres://postgres@" + testserver.Postgres(t, testserver.Options{}).Addr + "/postgres"
	_, err := openPostgres(t, postgres).ExecContext(t.Context(), "CREATE TABLE orders (id bigint)")
	must(t, err)
	mysql := "root@tcp(" + testserver.MariaDB(t, testserver.Options{}).Addr + ")/"
	db, err := sql.Open("mysql", mysql)
	must(t, err)
	defer db.Close()
	_, err = db.ExecContext(t.Context(), "CREATE DATABASE shop")
	must(t, err)
	sqlite := filepath.Join(t.TempDir(), "shop.db")
	house := testserver.ClickHouse(t)
	house.Call(t, http.MethodPost, "/", "CREATE TABLE orders (id Int64) ENGINE = MergeTree ORDER BY id")
	inHouse := fmt.Sprintf("acknowledge = [\"duplicatesPossible\"]\nclickhouse = { url = \"http://%s\", table = \"orders\"", house.Addr)
	catalog := "http://" + testserver.Iceberg(t, testserver.Options{}).Addr
	iceberg := func(table, more string) string {
		return fmt.Sprintf("gather.time = \"1s\"\niceberg = { catalog = %q, table = %q%s", catalog, table, more)
	}
	dir := t.TempDir()
	sheet := func(columns string) string {
		return fmt.Sprintf("mapping.columns = [%s]\nfile = { dir = %q, shared = true, format = \"csv\", formulas = \"keep\"", columns, dir)
	}
	return map[string]tableSink{
		"postgres": {kind: fmt.Sprintf(`postgres = { dsn = %q, table = "orders"`, postgres), coupons: sqlCoupons(t, "pgx", postgres)},
		"mysql":    {kind: fmt.Sprintf(`mysql = { dsn = %q, table = "orders"`, mysql+"shop"), coupons: sqlCoupons(t, "mysql", mysql+"shop")},
		"sqlite":   {kind: fmt.Sprintf(`sqlite = { path = %q, shared = true, table = "orders"`, sqlite), coupons: sqlCoupons(t, "sqlite", sqlite)},
		"clickhouse": {
			kind: inHouse,
			addColumn: func() string { // Debian's server is too old for addColumns
				house.Call(t, http.MethodPost, "/", "ALTER TABLE orders ADD COLUMN coupon Nullable(String)")
				return inHouse
			},
			coupons: func() []string {
				return strings.Fields(string(house.Call(t, http.MethodPost, "/", "SELECT DISTINCT coupon FROM orders WHERE coupon IS NOT NULL")))
			},
		},
		"iceberg":        {kind: iceberg("db.orders", ""), coupons: icebergCoupons(t, catalog, "db.orders")},
		"iceberg-upsert": {kind: iceberg("db.latest", `, mode = "upsert", key = ["id"], absent = "reset"`), coupons: icebergCoupons(t, catalog, "db.latest")},
		"iceberg-tables": {kind: iceberg(`db.{'many'}`, ""), coupons: icebergCoupons(t, catalog, "db.many")},
		"csv": {
			kind: sheet(`{ name = "id" }`), coupons: csvCoupons(t, dir),
			addColumn: func() string { return sheet(`{ name = "id" }, { name = "coupon" }`) },
		},
	}
}

// sinkProblems returns the code of each problem, by its subject.
func sinkProblems(status api.Status) map[string][]notice.Code {
	codes := map[string][]notice.Code{}
	for _, f := range status.Problems {
		if f.OfSink() {
			codes[f.Subject] = append(codes[f.Subject], f.Code)
		}
	}
	return codes
}

func (g *gateway) awaitSinkProblems(want map[string][]notice.Code) {
	g.t.Helper()
	var status api.Status
	await.That(g.t, "the sinks' problems", func() bool {
		status = g.status()
		isLed := len(status.Lanes) > 0 && !slices.ContainsFunc(status.Lanes, func(l api.Lane) bool { return l.Problem != "" || l.Leader == "" })
		return isLed && status.Ready && maps.EqualFunc(want, sinkProblems(status), slices.Equal)
	}, func() string { return cmp.Diff(want, sinkProblems(status)) + fmt.Sprint(status.Problems) })
}

// awaitWritten waits until every sink has delivered a number of records since it was started.
func (g *gateway) awaitWritten(records int64) {
	g.t.Helper()
	await.That(g.t, "the deliveries", func() bool {
		written := map[string]int64{}
		for _, l := range g.status().Lanes {
			for _, s := range l.Sinks {
				if s.Counts == nil {
					s.Counts = new(api.SinkCounts)
				}
				written[s.Name] += s.Counts.Written
			}
		}
		return len(written) > 0 && slices.Min(slices.Collect(maps.Values(written))) >= records
	}, g.show)
}

func (b *broker) sendText(topic, key, value string) {
	b.t.Helper()
	must(b.t, b.client.ProduceSync(b.t.Context(), &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(value)}).FirstErr())
}

// No record follows the one with the field, so only the log can tell the next leader about it.
func TestEverySinkWithColumnsReportsADroppedField(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	tables := tableSinks(t)
	sinksWith := func(kindOf func(tableSink) string) (text string) {
		for _, name := range slices.Sorted(maps.Keys(tables)) {
			text += fmt.Sprintf("[sinks.%s]\n%s\nmapping.fields = \"json\"\n%s }\n", name, quickRetries, kindOf(tables[name]))
		}
		return text
	}
	plain := sinksWith(func(s tableSink) string { return s.kind })
	c := newCluster(t, 349, clusterOptions{partitions: 1, settings: func(s *settings) { s.sinks = plain }})
	topic := c.nodes[0].settings.topics[0]
	c.up()
	c.awaitBalanced(time.Minute)
	b.sendText(topic, "1", `{"id":1}`)
	c.g.awaitWritten(1)
	c.g.awaitSinkProblems(nil)

	b.sendText(topic, "2", `{"id":2,"coupon":"lost"}`)
	c.g.awaitWritten(2)
	dropped := map[string][]notice.Code{}
	for name := range tables {
		dropped[name] = []notice.Code{"unstoredField"}
	}
	c.g.awaitSinkProblems(dropped)
	if out, _, code := c.g.command("status", "--check"); code != 4 {
		t.Errorf("status --check exits with %d:\n%s", code, out)
	}

	lane := c.g.status().Problems[0].Lanes[0]
	first := c.leaders()[lane]
	c.nodes[first].kill9()
	await.That(t, "a failover", func() bool { return c.leaders()[lane] >= 0 })
	next := c.nodes[c.leaders()[lane]]
	next.awaitSinkProblems(dropped)
	for _, f := range next.status().Problems {
		if f.OfSink() && f.Part.Field != "coupon" {
			t.Errorf("the warning concerns %+v: %s", f.Part, f.Text)
		}
	}
	await.That(t, "the metric", func() bool {
		fields, _ := next.metric(t.Context(), "forebay_sink_unstored_fields")
		return fields == float64(len(tables))
	})

	c.up()
	c.awaitBalanced(time.Minute)
	reload := func(sinks string) {
		for _, n := range c.nodes {
			n.settings.sinks = sinks
			n.configure()
		}
		c.g.reload()
	}
	c.g.awaitSinkProblems(dropped)
	reload(sinksWith(func(s tableSink) string { return s.kind + ", addColumns = false" }))
	c.g.awaitSinkProblems(nil)
	b.sendText(topic, "3", `{"id":3,"coupon":"omitted"}`)
	c.g.awaitWritten(1)
	c.g.awaitSinkProblems(nil)

	reload(plain)
	b.sendText(topic, "4", `{"id":4,"coupon":"lost again"}`)
	c.g.awaitWritten(1)
	c.g.awaitSinkProblems(dropped)
	reload(sinksWith(func(s tableSink) string {
		if s.addColumn != nil {
			return s.addColumn()
		}
		return s.kind + ", addColumns = true"
	}))
	c.g.awaitSinkProblems(nil)
	b.sendText(topic, "5", `{"id":5,"coupon":"kept"}`)
	c.g.awaitWritten(1)
	c.g.awaitSinkProblems(nil)
	for name, table := range tables {
		await.That(t, name+" to store the field", func() bool { return slices.Equal(table.coupons(), []string{"kept"}) })
	}
}

// Version 0.6 saves a warning in each of its five stores. This version shows the same warnings
// without any record, and the same records add no second copy.
func TestTheSavedWarningsOfVersion06(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	i := slices.IndexFunc(releases, func(r releaselist.Release) bool { return r.Minor == 0<<16|6 })
	old := releases[i].Program(t)
	servers := newBulkServers(t)
	servers.inPostgres("CREATE TABLE resets (id bigint PRIMARY KEY, note text)")
	servers.inClickHouse("CREATE TABLE copy (id Int64, day Nullable(Int64), _version UInt64, is_deleted UInt8) " +
		"ENGINE = ReplacingMergeTree(_version, is_deleted) ORDER BY (id, day) SETTINGS non_replicated_deduplication_window = 100, allow_nullable_key = 1")
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(hook.Close)
	rows, events := b.topic("rows", 1), b.topic("events", 1)
	s := b.settings(rows, events)
	sink := func(name, topic, mapping, kind string, args ...any) {
		s.sinks += fmt.Sprintf("[sinks.%s]\ntopics = [%q]\nmapping = { %s }\n%s\n", name, topic, mapping, fmt.Sprintf(kind, args...))
	}
	sink("resets", rows, `fields = "json"`, `postgres = { dsn = %q, table = "resets", mode = "upsert", addColumns = false }`, servers.dsn)
	sink("unstored", rows, `fields = "json"`, `postgres = { dsn = %q, table = "unstored" }`, servers.dsn)
	sink("lake", rows, `fields = "json"`, "gather.time = \"1s\"\n"+`iceberg = { catalog = "http://%s", table = "db.rows", mode = "upsert", key = ["id"], addColumns = true }`,
		testserver.Iceberg(t, testserver.Options{}).Addr)
	sink("misread", events, `fields = "json"`, `postgres = { dsn = %q, table = "misread" }`, servers.dsn)
	sink("house", events, `unwrap = "debezium"`, `clickhouse = { url = "http://%s", table = "copy" }`, servers.house.Addr)
	sink("search", events, `unwrap = "debezium"`, `opensearch = { url = "http://%s", index = "copy", key = ["id"] }`, servers.search.Addr)
	sink("hook", events, `unwrap = "debezium"`, `http = { url = %q, format = "jsonl" }`, hook.URL)
	want := map[string][]notice.Code{
		"resets": {"columnsReset"}, "unstored": {"unstoredField"}, "lake": {"columnsReset"}, "misread": {"undecodedEvents"},
		"house": {"keyMismatch"}, "search": {"eventsWithoutSchema"}, "hook": {"eventsWithoutSchema"},
	}

	g := newNode(t, s)
	send := func(row string, written int64) {
		b.sendText(rows, "1", row)
		b.sendText(events, `{"id":1}`, `{"op":"c","before":null,"after":{"id":1,"day":1772359200000},"source":{"connector":"postgresql","lsn":7},"ts_ms":1}`)
		g.awaitWritten(written)
	}
	g.prepare = func(cmd *exec.Cmd) { cmd.Path = old }
	g.up()
	send(`{"id":1,"note":"first"}`, 1)
	send(`{"id":1,"coupon":"later"}`, 2)
	withoutCodes := map[string][]notice.Code{}
	for name := range want {
		withoutCodes[name] = []notice.Code{""}
	}
	g.awaitSinkProblems(withoutCodes)
	g.stop()

	g.prepare = nil
	g.up()
	g.awaitSinkProblems(want)
	send(`{"id":1,"coupon":"again"}`, 1)
	g.awaitSinkProblems(want)

	// The destinations still have their copies, which must not bring the warnings back.
	for name := range want {
		var done api.Dismissed
		g.ask(&done, "sinks", "dismiss", name)
	}
	g.stop()
	g.up()
	b.sendText(rows, "1", `{"id":1,"note":"complete","coupon":null}`)
	await.That(t, "all sinks to be open", func() bool {
		return !slices.ContainsFunc(g.lane().Sinks, func(s api.Sink) bool { return s.State != "idle" || s.LastSuccess == nil })
	}, g.show)
	if problems := sinkProblems(g.status()); len(problems) > 0 {
		t.Errorf("dismissed warnings have returned: %v", problems)
	}
}
