package debezium

import (
	"bytes"
	"database/sql"
	"encoding/json"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/realkafka"
	"forebay/internal/test/testserver"
)

// The real Debezium writes the recorded events of [Types].
func TestTypesRecording(t *testing.T) {
	Needed(t)
	postgres := testserver.Postgres(t, testserver.Options{Args: []string{"-c", "wal_level=logical"}})
	pg, err := pgx.Connect(t.Context(), "postgres://postgres@"+postgres.Addr+"/postgres")
	check(t, err)
	defer func() { _ = pg.Close(t.Context()) }()
	mysql := testserver.MySQL(t, testserver.Options{Args: []string{"--default-time-zone=+00:00", "--sql-mode="}})
	my, err := sql.Open("mysql", "root@tcp("+mysql.Addr+")/?multiStatements=true")
	check(t, err)
	defer my.Close()
	run := func(inPostgres, inMySQL string) {
		_, err := pg.Exec(t.Context(), inPostgres)
		check(t, err)
		_, err = my.ExecContext(t.Context(), "CREATE DATABASE IF NOT EXISTS shop; USE shop;"+inMySQL)
		check(t, err)
	}
	insert := func(first string) {
		run(PostgresTypes.rowsFrom(t, first)+PostGISTypes.rowsFrom(t, first), MySQLTypes.rowsFrom(t, first))
	}
	run(PostgresExtensions+"CREATE EXTENSION postgis;"+Publication+PostgresTypes.Schema(t)+PostGISTypes.Schema(t), MySQLTypes.Schema(t))
	insert("0")

	brokers := realkafka.Start(t, realkafka.Options{}).Brokers()
	w := Start(t, Options{Brokers: brokers, Connectors: typesConnectors(postgres.Addr, mysql.Addr)})
	w.AwaitWithin("the snapshots", 10*time.Minute, func() bool {
		var slots int
		check(t, pg.QueryRow(t.Context(), "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'").Scan(&slots))
		_, streams := query(t, my, "SELECT id FROM performance_schema.processlist WHERE command LIKE 'Binlog Dump%'")
		return slots == 3 && len(streams) == 3
	})
	insert("100")

	const encodings, rows = 3, 2 * (7 + 14)
	events := consumeCount(t, w, brokers, encodings*rows)
	if *update {
		save(t, typesRecording, jsonLines(t, events))
		return
	}
	for lines, i := open(t, typesRecording), 0; lines.More(); i++ {
		var want event
		check(t, lines.Decode(&want))
		if row, _, _ := bytes.Cut(want.Value, []byte(`"source":`)); !bytes.HasPrefix(jsonLines(t, []json.RawMessage{events[i].Value}), row) {
			t.Errorf("event %d, of %s, differs from the recording: run with -update", i, want.Topic)
		}
	}
}

func typesConnectors(postgres, mysql string) (all []Connector) {
	host, port, _ := net.SplitHostPort(mysql)
	settings := map[Encoding]string{Tuned: "hstore.handling.mode=map\nbigint.unsigned.handling.mode=precise", Bare: WithoutSchemas}
	for i, e := range []Encoding{Defaults, Tuned, Bare} {
		name := "mysql_" + string(e)
		all = append(all, Source("postgres_"+string(e), postgres, settings[e]), Connector{name, MySQLSource, []string{
			"connector.class=io.debezium.connector.mysql.MySqlConnector", fmt.Sprint("database.server.id=", 101+i),
			"database.hostname=" + host, "database.port=" + port, "database.user=root", "database.password=",
			"database.include.list=shop", "topic.prefix=" + name, "include.schema.changes=false",
			"schema.history.internal=io.debezium.relational.history.MemorySchemaHistory",
			"topic.creation.default.partitions=1", "topic.creation.default.replication.factor=1", settings[e],
		}})
	}
	return all
}

// consumeCount waits for some events of the tables of [Types], and returns them by topic.
func consumeCount(t *testing.T, w *Worker, brokers []string, count int) (events []event) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeRegex(), kgo.ConsumeTopics(`\.(wide|spots|shapes|zeros|huge|vectors)$`),
		kgo.MetadataMinAge(time.Second), kgo.MetadataMaxAge(time.Second))
	check(t, err)
	defer client.Close()
	w.AwaitWithin("all events", 3*time.Minute, func() bool {
		for _, r := range client.PollFetches(nil).Records() { //nolint:staticcheck // nil does not wait
			events = append(events, event{r.Topic, r.Key, r.Value})
		}
		return len(events) >= count
	})
	slices.SortStableFunc(events, func(a, b event) int { return strings.Compare(a.Topic, b.Topic) })
	return events
}

// This test converts the embedded recording, so it needs its own run with -update after that has changed.
func TestTypesAvroRecording(t *testing.T) {
	Needed(t)
	var events []avroEvent
	var input [][]byte
	for lines := open(t, typesRecording); lines.More(); {
		var e event
		check(t, lines.Decode(&e))
		// The converter would put the defaults of the table zeros in place of NULL.
		if !strings.Contains(e.Topic, string(Bare)) && !strings.HasSuffix(e.Topic, ".zeros") {
			events, input = append(events, avroEvent{Topic: e.Topic}), append(input, e.Key, e.Value)
		}
	}
	jars := workerJars(t) + "/lib/*:" + fetch(t, "", string(AvroConverter)) + "/lib/*"
	java := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-cp", jars, "testdata/ToAvro.java")
	java.Stdin, java.Stderr = bytes.NewReader(bytes.Join(input, []byte("\n"))), t.Output()
	output, err := java.Output()
	check(t, err)
	converted := json.NewDecoder(bytes.NewReader(output))
	for i := range events {
		check(t, converted.Decode(&events[i].Key))
		check(t, converted.Decode(&events[i].Value))
	}
	if *update {
		save(t, typesAvroRecording, jsonLines(t, events))
		return
	}
	recorded := open(t, typesAvroRecording)
	for _, e := range events {
		var want avroEvent
		check(t, recorded.Decode(&want))
		if !bytes.Equal(e.Value.Data, want.Value.Data) {
			t.Fatalf("%s differs from the recording: run with -update", e.Topic)
		}
	}
}

func jsonLines[T any](t *testing.T, values []T) []byte {
	t.Helper()
	var text bytes.Buffer
	for _, v := range values {
		check(t, json.NewEncoder(&text).Encode(v))
	}
	return text.Bytes()
}
