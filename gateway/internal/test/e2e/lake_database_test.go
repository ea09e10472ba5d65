package e2e_test

import (
	"database/sql"
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	bignum "math/big"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/internal/test/await"
	"forebay/internal/test/changes"
	"forebay/internal/test/debezium"
	"forebay/internal/test/pyspark"
	"forebay/internal/test/testserver"
	"forebay/internal/typed"
)

// The sink history appends each event to the table of its topic, which shows a repeat that an upsert would hide.
const databaseSinks = `
[sinks.postgres]
%[1]s
refused  = "park"
mapping  = { unwrap = "debezium" }
postgres = { dsn = %[2]q, table = '{split(topic, ".")[1]}', mode = "upsert", absent = "keep", addColumns = true }

[sinks.copy]
%[1]s
refused = "park"
gather  = { time = "500ms" }
mapping = { unwrap = "debezium" }
iceberg = { catalog = %[3]q, table = 'copy.{split(topic, ".")[1]}', mode = "upsert", addColumns = true, keepSnapshots = "1m" }

[sinks.history]
%[1]s
gather  = { time = "500ms" }
mapping = { columns = [{ name = "p", value = "partition" }, { name = "o", value = "offset" }] }
iceberg = { catalog = %[3]q, table = 'history.{split(topic, ".")[1]}', compact = true, keepSnapshots = "1m" }
`

//go:embed testdata/iceberg_database.py
var icebergDatabaseScript string

// beforeAlter is the number of events that each table of the shop has before its ALTER.
const beforeAlter = 8

// A recorded database and one busy table go through one sink into Iceberg on MinIO, through 20 kills
// and a loss of all disks. The source's tables are altered after the loss, because a disk takes its
// parked records with it.
func TestLakeDatabaseThroughKills(t *testing.T) {
	d := newDatabaseCopy(t)
	d.up()
	d.unsent = d.events(func(table string, offset int64) bool { return offset < beforeAlter && table != "no_key" })
	d.killWhileSending(12)
	d.sendOrders(100)
	d.adoptUnderLoad()
	d.unsent = d.events(func(table string, offset int64) bool { return offset >= beforeAlter || table == "no_key" })
	d.killWhileSending(8)
	d.followAdvice()
	d.compare("after the kills", "pyiceberg", "duckdb")
	d.g.audits("history", "equal")

	d.spark.SQL("DELETE FROM copy.orders WHERE id % 7 = 0")
	d.spark.SQL("DROP TABLE copy.unchanged")
	d.insist("sinks", "backfill", "copy", "--from", "oldest")
	d.insist("sinks", "resume", "copy")
	d.killWhileSending(2)
	d.compare("after the backfill", "pyiceberg")
	d.stop()
}

// databaseCopy is a cluster that copies many tables into PostgreSQL and Iceberg.
type databaseCopy struct {
	*backfilling
	shop     debezium.Shop
	orders   *changes.Source
	unsent   []record.Record
	postgres *sql.DB
	spark    *pyspark.Session
}

func newDatabaseCopy(t *testing.T) *databaseCopy {
	sharedKafka(t)
	catalog := "http://" + testserver.IcebergOnMinIO(t, testserver.MinIO(t, testserver.Options{})).Addr
	session := pyspark.Start(t, pyspark.Options{Catalog: catalog, Settings: pyspark.OnS3(), Functions: icebergDatabaseScript})
	dsn := "postgres://postgres@" + testserver.Postgres(t, testserver.Options{}).Addr + "/postgres"
	db, err := sql.Open("pgx", dsn)
	must(t, err)
	t.Cleanup(func() { db.Close() })
	c := newCluster(t, 79, clusterOptions{settings: func(s *settings) {
		s.batch = `interval = "500ms"`
		s.kafka = fmt.Sprintf(`topicsPattern = '%s\..+'`, s.topics[0])
		s.sinks = fmt.Sprintf(databaseSinks, quickRetries, dsn, catalog)
	}})
	b := &backfilling{cluster: c, random: newRandom(t)}
	d := &databaseCopy{backfilling: b, shop: debezium.RecordedShop(t), orders: changes.NewSource(b.random, 1000), postgres: db, spark: session}
	c.p.b.create(d.topic("orders"), 6)
	for _, table := range d.shop.Tables {
		c.p.b.create(d.topic(table.Name), 1)
	}
	return d
}

func (d *databaseCopy) topic(table string) string { return d.p.topic + "." + table }

func (d *databaseCopy) topics() []string {
	topics := []string{d.topic("orders")}
	for _, table := range d.shop.Tables {
		topics = append(topics, d.topic(table.Name))
	}
	return topics
}

// events returns some of the shop's, in a random order that keeps that of each table.
func (d *databaseCopy) events(chosen func(table string, offset int64) bool) (all []record.Record) {
	for _, table := range d.shop.Tables {
		at := 0
		for _, event := range table.Events[debezium.Envelopes] {
			if event.Topic = d.topic(table.Name); chosen(table.Name, event.Offset) {
				at += d.random.IntN(min(len(all)-at, 20) + 1)
				all = slices.Insert(all, at, event)
				at++
			}
		}
	}
	return all
}

func (d *databaseCopy) sendOrders(n int) { sendChanges(d.cluster, d.orders, d.topic("orders"), n) }

// killWhileSending spreads the unsent events over the kills.
func (d *databaseCopy) killWhileSending(times int) {
	for round := range times {
		share := len(d.unsent) / (times - round)
		for i, event := range d.unsent[:share] {
			d.p.b.putRecords(event.Topic, d.unsent[i:i+1])
		}
		d.unsent = d.unsent[share:]
		d.sendOrders(100)
		d.nodes[d.leader(round%nodes)].killSoon(d.random)
		if round%6 == 5 {
			d.killAll()
		}
		d.sendOrders(30)
		d.up()
	}
}

func (d *databaseCopy) awaitAll() {
	d.awaitBalanced(await.Patience)
	d.awaitLanes("the end of any backfill", func(lane api.Lane) bool {
		return !slices.ContainsFunc(lane.Sinks, func(s api.Sink) bool { return s.Backfill != nil })
	})
	d.g.awaitLogged(d.p.b.ends(d.topics()...))
	d.g.command("drain") // it cuts the last batches, but fails because records are parked
	d.awaitLanes("the delivery", func(lane api.Lane) bool {
		return !slices.ContainsFunc(lane.Sinks, func(s api.Sink) bool { return s.Behind > 0 })
	})
	d.insist("drain", "--undo")
}

var replaceColumn = regexp.MustCompile(`alter the table with (RENAME COLUMN (\w+) TO (\w+)), then (ADD COLUMN \w+ (\S+)), and copy the old values`)

// followAdvice does with Spark what the refusals say about the types that Iceberg cannot promote, and redrives.
func (d *databaseCopy) followAdvice() {
	d.awaitAll()
	var parked []api.Parked
	d.g.ask(&parked, "parked", "list")
	repaired := map[string]bool{}
	for _, p := range parked {
		_, name, _ := strings.Cut(p.Topic, ".")
		advice := replaceColumn.FindStringSubmatch(p.Reason)
		if advice == nil && !slices.Contains([]string{"no_key", "wider_key"}, name) {
			d.t.Fatalf("sink %s has parked %s@%d: %s", p.Sink, name, p.Offset, p.Reason)
		}
		if advice == nil || repaired[name] {
			continue
		}
		repaired[name] = true
		d.spark.SQL(fmt.Sprintf("ALTER TABLE copy.%s %s", name, advice[1]))
		d.spark.SQL(fmt.Sprintf("ALTER TABLE copy.%s %s", name, advice[4]))
		d.spark.SQL(fmt.Sprintf("UPDATE copy.%s SET %s = CAST(%s AS %s)", name, advice[2], advice[3], advice[5]))
		d.spark.SQL(fmt.Sprintf("ALTER TABLE copy.%s DROP COLUMN %s", name, advice[3]))
	}
	if got, want := slices.Sorted(maps.Keys(repaired)), []string{"date_to_datetime", "int_to_varchar", "wider_decimal"}; !slices.Equal(got, want) {
		d.t.Errorf("the tables %q needed a repair, want %q", got, want)
	}
	d.insist("parked", "redrive", "--all", "--sink", "copy")
}

// lakeRow has the text of each column, or nil for NULL.
type lakeRow map[string]*string

func (d *databaseCopy) read(reader, namespace string) (tables map[string][]lakeRow) {
	path := filepath.Join(d.t.TempDir(), reader)
	d.spark.Ask(fmt.Sprint("save ", reader, " ", namespace, " ", path))
	text, err := os.ReadFile(path)
	must(d.t, err)
	must(d.t, json.Unmarshal(text, &tables))
	return tables
}

// compare expects each table of PostgreSQL in the namespace copy, and each event once in history.
func (d *databaseCopy) compare(when string, readers ...string) {
	d.t.Helper()
	d.awaitAll()
	columns := map[string][]string{"orders": {"id", "region", "n", "body"}}
	for _, table := range d.shop.Tables {
		columns[table.Name] = table.Columns
	}
	delete(columns, "no_key")
	want := map[string][]string{}
	for name := range columns {
		want[name] = comparableRows(d.inPostgres(name, columns[name]), columns[name])
	}
	if len(want["orders"]) != len(d.orders.Rows()) {
		d.t.Errorf("%s, PostgreSQL has %d orders, and the source %d", when, len(want["orders"]), len(d.orders.Rows()))
	}
	for _, reader := range readers {
		got := map[string][]string{}
		for name, rows := range d.read(reader, "copy") {
			got[name] = comparableRows(rows, columns[name])
		}
		if diff := cmp.Diff(want, got); diff != "" {
			d.t.Errorf("%s, %s reads other rows (-PostgreSQL +Iceberg):\n%.4000s", when, reader, diff)
		}
		d.expectEachEventOnce(d.read(reader, "history"))
	}
	d.t.Logf("%s, %q read PostgreSQL's %d tables", when, readers, len(want))
}

func (d *databaseCopy) expectEachEventOnce(history map[string][]lakeRow) {
	d.t.Helper()
	events := map[string]int{}
	for p, end := range d.p.b.ends(d.topics()...) {
		events[strings.TrimPrefix(p.topic, d.topic(""))] += int(end)
	}
	for name, want := range events {
		if rows, distinct := len(history[name]), len(slices.Compact(comparableRows(history[name], []string{"p", "o"}))); rows != want || distinct != want {
			d.t.Errorf("history.%s has %d rows of %d events, want %d", name, rows, distinct, want)
		}
	}
}

func (d *databaseCopy) inPostgres(table string, columns []string) (all []lakeRow) {
	var texts []string
	for _, column := range columns {
		texts = append(texts, fmt.Sprintf("'%s', %[1]s::text", column))
	}
	var text []byte
	query := fmt.Sprintf("SELECT json_agg(json_build_object(%s)) FROM %s", strings.Join(texts, ", "), table)
	must(d.t, d.postgres.QueryRowContext(d.t.Context(), query).Scan(&text))
	must(d.t, json.Unmarshal(text, &all))
	return all
}

// comparableRows returns sorted lines in which equal values have one spelling.
func comparableRows(rows []lakeRow, columns []string) (lines []string) {
	for _, row := range rows {
		var cells []string
		for _, column := range columns {
			cells = append(cells, comparableCell(row[column]))
		}
		lines = append(lines, strings.Join(cells, "|"))
	}
	slices.Sort(lines)
	return lines
}

func comparableCell(text *string) string {
	if text == nil {
		return "NULL"
	}
	if at, isTime := typed.ParseTime([]byte(*text)); isTime && at.Class != typed.Date {
		return time.UnixMicro(at.Int).UTC().String()
	}
	if number, isNumber := new(bignum.Rat).SetString(*text); isNumber && strings.ContainsAny(*text, ".+") {
		return number.RatString()
	}
	return strings.TrimPrefix(*text, `\x`)
}
