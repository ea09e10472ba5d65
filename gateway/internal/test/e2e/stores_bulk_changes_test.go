package e2e_test

import (
	"bytes"
	"database/sql"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/record"
	"forebay/internal/test/debezium"
	"forebay/internal/test/testserver"
)

// The recording has infinite times, and the years 1 and 9999. ClickHouse holds those only as text.
const (
	thingsInClickHouse = `CREATE TABLE %s (
  id Int64, qty Int32, small Nullable(Int16), flag Nullable(Bool), ratio Nullable(Float32), score Nullable(Float64),
  price Nullable(Decimal(12, 2)), amount Nullable(Decimal(76, 30)), name Nullable(String), code Nullable(String),
  body Nullable(String), data Nullable(String), day Nullable(String), clock Nullable(Time64(6)), clock3 Nullable(Time64(3)),
  zoned Nullable(String), wall Nullable(String), wall3 Nullable(String), moment Nullable(String), span Nullable(String),
  doc Nullable(String), docb Nullable(String), ref Nullable(UUID), mood Nullable(Enum8('sad' = 1, 'glad' = 2)), addr Nullable(String),
  tags Array(Nullable(String)), counts Array(Int32), prices Array(Nullable(Decimal(8, 2))), days Array(Date32), refs Array(UUID),
  _version UInt64, is_deleted UInt8
) ENGINE = ReplacingMergeTree(_version, is_deleted) ORDER BY id SETTINGS non_replicated_deduplication_window = 1000`

	thingsInOpenSearch = `{"mappings": {"dynamic": false, "properties": {
  "days": {"type": "date", "format": "strict_date"}, "doc": {"enabled": false}, "docb": {"enabled": false}}}}`

	// typesWithoutSchemas states what neither the index nor the table of ClickHouse tells.
	typesWithoutSchemas = `mapping.columns = [
  { name = "price", type = "decimal(12,2)" }, { name = "prices", type = "decimal(8,2)[]" }, { name = "data", type = "bytes" },
  { name = "day", type = "date" }, { name = "clock", type = "time" }, { name = "clock3", type = "time", unit = "ms" },
  { name = "wall", type = "datetime" }, { name = "wall3", type = "datetime", unit = "ms" }, { name = "span", type = "interval" },
]`
)

// bulkServers are the destinations of one test.
type bulkServers struct {
	t             *testing.T
	search, house *testserver.Server
	dsn           string
	db            *sql.DB
}

func newBulkServers(t *testing.T) *bulkServers {
	dsn := "postgres://postgres@" + testserver.Postgres(t, testserver.Options{}).Addr + "/postgres"
	db, err := sql.Open("pgx", dsn)
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return &bulkServers{t: t, search: testserver.OpenSearch(t), house: testserver.ChDB(t), dsn: dsn, db: db}
}

func (s *bulkServers) inPostgres(statement string, args ...any) {
	s.t.Helper()
	_, err := s.db.ExecContext(s.t.Context(), statement, args...)
	must(s.t, err)
}

func (s *bulkServers) inClickHouse(statement string) []byte {
	s.t.Helper()
	return s.house.Call(s.t, http.MethodPost, "/", statement)
}

// copiesOf makes three destinations of one name, and returns their sinks.
func (s *bulkServers) copiesOf(topic, name, types string) string {
	s.inPostgres(debezium.SQL(s.t, name, debezium.Table))
	s.inClickHouse(fmt.Sprintf(thingsInClickHouse, name))
	s.search.Call(s.t, http.MethodPut, "/"+name, thingsInOpenSearch)
	return fmt.Sprintf(`
[sinks.%[1]s-postgres]
topics         = [%[2]q]
mapping.unwrap = "debezium"
postgres       = { dsn = %[4]q, table = %[1]q, mode = "upsert" }
[sinks.%[1]s-opensearch]
topics         = [%[2]q]
gather.time    = "1s"
mapping.unwrap = "debezium"
%[3]s
opensearch     = { url = "http://%[5]s", index = %[1]q, key = ["id"], absent = "keep", routing = "{column.id}" }
[sinks.%[1]s-clickhouse]
topics         = [%[2]q]
gather.time    = "1s"
mapping.unwrap = "debezium"
%[3]s
clickhouse     = { url = "http://%[6]s", table = %[1]q }
`, name, topic, types, s.dsn, s.search.Addr, s.house.Addr)
}

// equalsSource compares a table of PostgreSQL with the source, after an assignment to the latter.
func (s *bulkServers) equalsSource(what, table, assignment string) {
	s.t.Helper()
	s.inPostgres("DROP TABLE IF EXISTS wanted; CREATE TABLE wanted AS TABLE source; UPDATE wanted SET " + assignment)
	var differences string
	must(s.t, s.db.QueryRowContext(s.t.Context(), debezium.Differences("wanted", table)).Scan(&differences))
	if differences != "" {
		s.t.Errorf("%s:\n%s", what, differences)
	}
}

// load puts JSON objects into the table loaded. Their bytes are in base64.
func (s *bulkServers) load(rows [][]byte) {
	s.t.Helper()
	s.inPostgres("DROP TABLE IF EXISTS loaded; CREATE TABLE loaded (LIKE source INCLUDING INDEXES)")
	for _, row := range rows {
		s.inPostgres("INSERT INTO loaded SELECT * FROM json_populate_record(NULL::loaded, $1::text::json)", string(row))
	}
	s.inPostgres("UPDATE loaded SET data = decode(convert_from(data, 'UTF8'), 'base64')")
}

func (s *bulkServers) sourcesOf(index string) (rows [][]byte) {
	s.search.Call(s.t, http.MethodPost, "/"+index+"/_refresh", "")
	var found struct {
		Hits struct {
			Hits []struct {
				Source json.RawMessage `json:"_source"`
			}
		}
	}
	must(s.t, json.Unmarshal(s.search.Call(s.t, http.MethodGet, "/"+index+"/_search?size=100", ""), &found))
	for _, hit := range found.Hits.Hits {
		rows = append(rows, hit.Source)
	}
	return rows
}

func (s *bulkServers) copiesEqualSource(name, when string) {
	s.t.Helper()
	s.equalsSource(name+" in PostgreSQL, "+when, name, "id = id")

	// A document has one null for both SQL's and JSON's.
	s.load(s.sourcesOf(name))
	s.equalsSource(name+" in OpenSearch, "+when, "loaded", "docb = nullif(docb, 'null')")

	// ClickHouse has JSON as text, and no null arrays.
	rows := s.inClickHouse("SELECT * REPLACE (base64Encode(data) AS data) FROM " + name +
		" FINAL SETTINGS output_format_json_quote_denormals = 1 FORMAT JSONEachRow")
	s.load(bytes.Split(bytes.TrimSpace(rows), []byte("\n")))
	s.inPostgres("UPDATE loaded SET doc = (doc #>> '{}')::json, docb = (docb #>> '{}')::jsonb")
	s.equalsSource(name+" in ClickHouse, "+when, "loaded", "tags = coalesce(tags, '{}'), counts = coalesce(counts, '{}'), "+
		"prices = coalesce(prices, '{}'), days = coalesce(days, '{}'), refs = coalesce(refs, '{}')")
}

func (b *broker) putRecords(topic string, records []record.Record) {
	for _, r := range records {
		must(b.t, b.client.ProduceSync(b.t.Context(), &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value}).FirstErr())
	}
}

// The recorded events, with their tombstones, go through Kafka with and without schemas.
func TestBulkCopiesEqualTheirSource(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	servers := newBulkServers(t)
	servers.inPostgres(debezium.SQL(t, "source", debezium.Table, debezium.First, debezium.Changes))
	topics := map[string]string{"schemas": b.topic("schemas", 3), "bare": b.topic("bare", 3)}
	s := b.settings(topics["schemas"], topics["bare"])
	s.sinks = servers.copiesOf(topics["schemas"], "schemas", "") + servers.copiesOf(topics["bare"], "bare", typesWithoutSchemas)
	g := newNode(t, s)
	allEqual := func(when string) {
		t.Helper()
		g.awaitDeliveryOf(b.ends(s.topics...))
		for name := range topics {
			servers.copiesEqualSource(name, when)
		}
	}
	g.up()
	for name, topic := range topics {
		events := debezium.Recorded(t, name, "whole")
		b.putRecords(topic, events[:6])
		g.awaitDeliveryOf(b.ends(topic))
		b.putRecords(topic, events[6:])
	}
	allEqual("at first")

	for name := range topics {
		for _, sink := range []string{name + "-opensearch", name + "-clickhouse"} {
			g.sinks("rewind", sink, "--to", "oldest")
			g.sinks("resume", sink, "--accept-repeats")
		}
	}
	allEqual("after a rewind")
	g.audits("schemas-opensearch", "equal")
	g.audits("bare-opensearch", "equal")

	g.stop()
	must(t, os.RemoveAll(g.dataDir()))
	b.emptyGroup(s.group)
	g.ask(&struct{}{}, "operator", "adopt", "-c", g.path("forebay.toml"), "--accept-repeats", "--accept-missing", "--from", "oldest")
	g.up()
	allEqual("after an adoption")
	g.stop()
}
