package debezium

import (
	"encoding/binary"
	"encoding/json"
	"strings"
	"testing"

	"forebay/internal/record"
)

// Types names some tables that have the less common column types of a database. A snapshot has read
// their rows with IDs below 100, and the same rows were then inserted with higher IDs.
type Types string

// The recorded sets of tables.
const (
	// PostgresTypes has the tables wide and spots. It needs [PostgresExtensions].
	PostgresTypes Types = "postgres"
	// PostGISTypes has the table shapes.
	PostGISTypes Types = "postgis"
	// MySQLTypes has the tables wide, shapes, zeros, huge and, in MySQL 9, vectors. Its statements need
	// an empty sql_mode.
	MySQLTypes Types = "mysql"
)

// PostgresExtensions creates the types of [PostgresTypes] that are not built in.
const PostgresExtensions = "CREATE EXTENSION IF NOT EXISTS hstore; CREATE EXTENSION IF NOT EXISTS citext; CREATE EXTENSION IF NOT EXISTS ltree;"

// Encoding names the settings with which a connector has written the events of [Types].
type Encoding string

// The encodings.
const (
	// Defaults is JSON with schemas, from a connector with the default settings.
	Defaults Encoding = "defaults"
	// Tuned is JSON with schemas, with hstore.handling.mode=map and bigint.unsigned.handling.mode=precise.
	Tuned Encoding = "tuned"
	// Bare is [Defaults] without schemas.
	Bare Encoding = "bare"
)

const (
	typesRecording     = "testdata/types.events.jsonl.gz"
	typesAvroRecording = "testdata/types.avro.jsonl.gz"
)

// Schema returns the statements that create the tables.
func (t Types) Schema(tb testing.TB) string { return SQL(tb, "", "types_"+Script(t)) }

// Rows returns the statements that insert all recorded rows.
func (t Types) Rows(tb testing.TB) string { return t.rowsFrom(tb, "0") + t.rowsFrom(tb, "100") }

func (t Types) rowsFrom(tb testing.TB, first string) string {
	return strings.ReplaceAll(SQL(tb, "", "types_"+Script(t)+"_rows"), "FIRST", first)
}

// topicPrefix is followed by the name of a table.
func (t Types) topicPrefix(e Encoding) string {
	if t == MySQLTypes {
		return "mysql_" + string(e) + ".shop."
	}
	return "postgres_" + string(e) + ".public."
}

// Recorded returns the events of one table.
func (t Types) Recorded(tb testing.TB, e Encoding, table string) (records []record.Record) {
	tb.Helper()
	for lines := open(tb, typesRecording); lines.More(); {
		var line event
		check(tb, lines.Decode(&line))
		if line.Topic == t.topicPrefix(e)+table {
			records = append(records, record.Record{Topic: table, Offset: int64(len(records)), Key: line.Key, Value: line.Value})
		}
	}
	if len(records) == 0 {
		tb.Fatalf("no events of %s are recorded", t.topicPrefix(e)+table)
	}
	return records
}

// avroEvent is a line of the Avro recording.
type avroEvent struct {
	Topic      string
	Key, Value avroData
}

type avroData struct {
	Schema json.RawMessage
	Data   []byte
}

// RecordedAvro returns the events of [Defaults] or [Tuned] as Apicurio's converter has turned them
// into Avro. register returns the ID of a schema.
func (t Types) RecordedAvro(tb testing.TB, e Encoding, table string, register func(schema string) int) (records []record.Record) {
	tb.Helper()
	frame := func(d avroData) []byte {
		return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(register(string(d.Schema)))), d.Data...)
	}
	for lines := open(tb, typesAvroRecording); lines.More(); {
		var line avroEvent
		check(tb, lines.Decode(&line))
		if line.Topic == t.topicPrefix(e)+table {
			records = append(records, record.Record{Topic: table, Offset: int64(len(records)), Key: frame(line.Key), Value: frame(line.Value)})
		}
	}
	if len(records) == 0 {
		tb.Fatalf("no Avro events of %s are recorded", t.topicPrefix(e)+table)
	}
	return records
}
