package debezium

import (
	"bytes"
	"database/sql"
	"encoding/hex"
	"fmt"
	"maps"
	"net"
	"slices"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql" // the driver of database/sql
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/realkafka"
	"forebay/internal/test/testserver"
)

// lastRow is part of the last event of each table.
const lastRow = `{"id":99,`

// LiveShop runs the history of [Shop] on a real MySQL, Kafka and Debezium. It calls [Needed].
func LiveShop(tb testing.TB) Shop {
	tb.Helper()
	Needed(tb)
	server := testserver.MySQL(tb, testserver.Options{Args: []string{"--default-time-zone=+00:00"}})
	db, err := sql.Open("mysql", "root@tcp("+server.Addr+")/?multiStatements=true")
	check(tb, err)
	defer db.Close()
	_, err = db.ExecContext(tb.Context(), "CREATE DATABASE shop; USE shop;\n"+SQL(tb, "", "shop"))
	check(tb, err)

	brokers := realkafka.Start(tb, realkafka.Options{}).Brokers()
	connectors := shopConnectors(server.Addr)
	w := Start(tb, Options{Brokers: brokers, Connectors: connectors})
	defer w.Kill9()
	w.Await("the snapshots", func() bool {
		_, streams := query(tb, db, "SELECT id FROM performance_schema.processlist WHERE command LIKE 'Binlog Dump%'")
		return len(streams) == len(connectors)
	})
	_, err = db.ExecContext(tb.Context(), "USE shop;\n"+SQL(tb, "", "shop_changes"))
	check(tb, err)

	tables := readTables(tb, db)
	return newShop(tables, consumeTables(tb, w, brokers, tables))
}

func shopConnectors(addr string) []Connector {
	host, port, _ := net.SplitHostPort(addr)
	source := func(format Format, serverID int, set ...string) Connector {
		return Connector{string(format), MySQLSource, append([]string{
			"connector.class=io.debezium.connector.mysql.MySqlConnector", fmt.Sprint("database.server.id=", serverID),
			"database.hostname=" + host, "database.port=" + port, "database.user=root", "database.password=",
			"database.include.list=shop", "topic.prefix=" + string(format), "include.schema.changes=false",
			"schema.history.internal=io.debezium.relational.history.MemorySchemaHistory",
			"topic.creation.default.partitions=1", "topic.creation.default.replication.factor=1",
		}, set...)}
	}
	const (
		flat = WithoutSchemas + "\ntable.include.list=shop." + Products +
			"\ntransforms=flat\ntransforms.flat.type=io.debezium.transforms.ExtractNewRecordState"
		deletes = "transforms.flat.delete.tombstone.handling.mode="
	)
	return []Connector{
		source(Envelopes, 101),
		source(FlatTombstone, 102, flat, deletes+"delete-to-tombstone"),
		source(FlatRewrite, 103, flat, deletes+"rewrite"),
		source(FlatNull, 104, flat),
	}
}

// consumeTables reads each topic of the tables up to its last event.
func consumeTables(tb testing.TB, w *Worker, brokers []string, tables []SourceTable) (events []event) {
	tb.Helper()
	pending := map[string]bool{}
	for _, t := range tables {
		for _, format := range t.formats() {
			pending[t.topic(format)] = true
		}
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(slices.Collect(maps.Keys(pending))...),
		kgo.MetadataMinAge(time.Second), kgo.MetadataMaxAge(time.Second))
	check(tb, err)
	defer client.Close()
	w.Await("all events", func() bool {
		for _, r := range client.PollFetches(nil).Records() { //nolint:staticcheck // nil does not wait
			events = append(events, event{r.Topic, r.Key, r.Value})
			if bytes.Contains(r.Value, []byte(lastRow)) {
				delete(pending, r.Topic)
			}
		}
		return len(pending) == 0
	}, func() string { return fmt.Sprint("incomplete: ", slices.Sorted(maps.Keys(pending))) })
	return events
}

func readTables(tb testing.TB, db *sql.DB) (tables []SourceTable) {
	tb.Helper()
	_, names := query(tb, db, "SELECT table_name FROM information_schema.tables WHERE table_schema = 'shop' ORDER BY 1")
	for _, name := range names {
		columns, rows := query(tb, db, "SELECT * FROM shop."+name[0]+" ORDER BY 1, 2")
		tables = append(tables, SourceTable{Name: name[0], Columns: columns, Rows: rows})
	}
	return tables
}

// query returns a result in the form of [SourceTable].
func query(tb testing.TB, db *sql.DB, statement string) (columns []string, rows [][]string) {
	tb.Helper()
	result, err := db.QueryContext(tb.Context(), statement)
	check(tb, err)
	defer result.Close()
	types, err := result.ColumnTypes()
	check(tb, err)
	values := make([]sql.NullString, len(types))
	var targets []any
	for i, column := range types {
		columns = append(columns, column.Name())
		targets = append(targets, &values[i])
	}
	for result.Next() {
		check(tb, result.Scan(targets...))
		row := make([]string, len(values))
		for i, v := range values {
			switch {
			case !v.Valid:
				row[i] = Null
			case types[i].DatabaseTypeName() == "BLOB":
				row[i] = hex.EncodeToString([]byte(v.String))
			default:
				row[i] = v.String
			}
		}
		rows = append(rows, row)
	}
	check(tb, result.Err())
	return columns, rows
}
