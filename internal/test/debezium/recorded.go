package debezium

import (
	"bytes"
	"compress/gzip"
	"embed"
	"encoding/binary"
	"encoding/json"
	"strings"
	"testing"

	"forebay/internal/record"
)

//go:embed testdata
var testdata embed.FS

// Publication is the statement that lets a [Source] read all tables.
const Publication = "CREATE PUBLICATION dbz_publication FOR ALL TABLES;"

// Script names a file of SQL statements.
type Script string

// The history of a recorded PostgreSQL table, in order. A snapshot has read the row of First.
const (
	Table   Script = "table"
	First   Script = "first"
	Changes Script = "changes"
)

// SQL returns the statements of some scripts, for a table of this name.
func SQL(tb testing.TB, table string, scripts ...Script) string {
	tb.Helper()
	var all []byte
	for _, script := range scripts {
		text, err := testdata.ReadFile("testdata/" + string(script) + ".sql")
		check(tb, err)
		all = append(all, text...)
	}
	return strings.ReplaceAll(string(all), "THINGS", table)
}

// Differences returns a query for one text: the values in which two tables of [Table] differ. An
// interval counts by its length, and a numeric without a scale by its value, because Debezium
// sends no more than that.
func Differences(source, copied string) string {
	values := func(table string) string {
		return "(SELECT id, key, value::text FROM " + table + " t, jsonb_each(to_jsonb(t) || jsonb_build_object(" +
			"'span', extract(epoch FROM span), 'amount', trim_scale(amount), 'doc', doc::text, 'docb', docb::text)))"
	}
	return "SELECT left(coalesce(string_agg(format('%s of %s is %s, want %s', key, id, left(c.value, 60), left(s.value, 60)), E'\\n'), ''), 4000) " +
		"FROM " + values(source) + " s FULL JOIN " + values(copied) + " c USING (id, key) WHERE s.value IS DISTINCT FROM c.value"
}

// event is a line of the recording. An empty key or value stands for nil.
type event struct {
	Topic string          `json:"topic"`
	Key   json.RawMessage `json:"key,omitempty"`
	Value json.RawMessage `json:"value,omitempty"`
}

const recording = "testdata/events.jsonl.gz"

// Recorded returns what a connector has written for a table.
//
// The connectors are "schemas", "bare" (without schemas), "texts" (decimals, times and intervals
// as text) and "flat" (Connect's envelope and Connect's types of time). The table "whole" has
// REPLICA IDENTITY FULL, and "usual" has the default. "rare" has one row of further types, which a
// truncate removes.
func Recorded(tb testing.TB, connector, table string) (records []record.Record) {
	tb.Helper()
	for lines := open(tb, recording); lines.More(); {
		var e event
		check(tb, lines.Decode(&e))
		if e.Topic == connector+".public."+table {
			records = append(records, record.Record{Topic: e.Topic, Offset: int64(len(records)), Key: e.Key, Value: e.Value})
		}
	}
	if len(records) == 0 {
		tb.Fatalf("%s has recorded nothing of %s", connector, table)
	}
	return records
}

func avroRecording(table string) string { return "testdata/" + table + ".avro.jsonl.gz" }

// RecordedAvro returns the events of the connector "schemas" for "usual" or "rare", as Apicurio's
// converter has turned them into Avro. register gives the id of a schema.
func RecordedAvro(tb testing.TB, table string, register func(schema string) int) []record.Record {
	tb.Helper()
	records, lines := Recorded(tb, "schemas", table), open(tb, avroRecording(table))
	for i := range records {
		for _, part := range []*[]byte{&records[i].Key, &records[i].Value} {
			var line struct {
				Schema json.RawMessage
				Data   []byte
			}
			if *part != nil {
				check(tb, lines.Decode(&line))
				*part = append(binary.BigEndian.AppendUint32([]byte{0}, uint32(register(string(line.Schema)))), line.Data...)
			}
		}
	}
	return records
}

func open(tb testing.TB, path string) *json.Decoder {
	tb.Helper()
	file, err := testdata.ReadFile(path)
	check(tb, err)
	text, err := gzip.NewReader(bytes.NewReader(file))
	check(tb, err)
	return json.NewDecoder(text)
}
