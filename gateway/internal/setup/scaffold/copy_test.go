package scaffold

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"forebay/gateway/internal/setup/dryrun"
	"forebay/gateway/internal/setup/validate"
	"forebay/internal/record"
)

// changeOf returns an insert into a table, which is given as CONNECTOR.DATABASE.SCHEMA.TABLE.
func changeOf(table string) record.Record {
	part := strings.Split(table, ".")
	const row = `{"field":"after","type":"struct","fields":[{"field":"id","type":"int32"}]}`
	return record.Record{Key: []byte(`{"id":1}`), Value: fmt.Appendf(nil,
		`{"schema":{"type":"struct","fields":[%s]},"payload":{"op":"c","after":{"id":1},"source":{"connector":%q,"db":%q,"schema":%q,"table":%q}}}`,
		row, part[0], part[1], part[2], part[3])}
}

func TestACopyKeepsTheSourcesNamesUnlessTheyCouldCollide(t *testing.T) {
	const mysql = "mysql://me@db.invalid/copy"
	for name, c := range map[string]struct {
		to string
		// topics has the tables of each topic, with spaces between them.
		topics        []string
		want, warning string
		isComparable  bool
	}{
		"two schemas":       {postgres, []string{"postgresql.app.a.t", "postgresql.app.b.t"}, "{source.schema}.{source.table}", "", true},
		"MySQL":             {mysql, []string{"mysql.app..t", "mysql.app..u"}, "{source.table}", "", true},
		"the source itself": {postgres, []string{"postgresql.shop.public.t"}, "{source.schema}.{source.table}", "on another server", true},
		"two databases":     {mysql, []string{"mysql.a..t", "mysql.b..u"}, "{topic}", "", false},
		"two servers":       {mysql, []string{"mysql.app..t", "mysql.app..t"}, "{topic}", "", true},
		"merged shards":     {mysql, []string{"mysql.app..t1 mysql.app..t2"}, "{topic}", "", true},
		"another engine":    {mysql, []string{"postgresql.app.a.t", "postgresql.app.b.t"}, "{topic}", "", false},
	} {
		t.Run(name, func(t *testing.T) {
			topics := map[string][]record.Record{}
			for i, tables := range c.topics {
				topic := fmt.Sprint("dbz.", i)
				for table := range strings.FieldsSeq(tables) {
					topics[topic] = append(topics[topic], changeOf(table), record.Record{Key: []byte(`{"id":1}`)})
				}
			}
			o := optionsOfTopics(t, c.to, topics)
			o.Topic, o.TopicPattern = "", `dbz\..+`
			result, err := Write(t.Context(), o)
			must(t, err)
			if text := written(t, o.Path); !strings.Contains(text, `table = "`+c.want+`"`) {
				t.Errorf("want the table %s in\n%s", c.want, text)
			}
			if !result.IsReplica || result.HasSourceEngine != c.isComparable || !strings.Contains(strings.Join(result.Warnings, "\n"), c.warning) {
				t.Errorf("got %+v", result)
			}
		})
	}
}

func TestMongoDBsEventsAreRejectedUnlessTheyAreStoredWhole(t *testing.T) {
	const event = `{"before":null,"after":%s,"updateDescription":null,"source":{"connector":"mongodb"},"op":%q}`
	key := []byte(`{"id":"1"}`)
	// The delete alone would pass the trial.
	events := []record.Record{{Key: key, Value: fmt.Appendf(nil, event, `"{\"_id\": 1}"`, "c")}, {Key: key, Value: fmt.Appendf(nil, event, "null", "d")}}
	for _, stated := range []Form{"", Debezium} {
		o := options(t, postgres, events)
		o.Records = stated
		if _, err := Write(t.Context(), o); !errors.Is(err, errMongoDB) {
			t.Errorf("--records %q: got %v", stated, err)
		}
	}
	_, err := Write(t.Context(), options(t, "/srv/out", events))
	must(t, err)
}

func TestOutboxEventsBecomeRows(t *testing.T) {
	headers := []record.Header{{Key: []byte("id"), Value: []byte("e-7")}, {Key: []byte("__debezium.context.connectorName"), Value: []byte("postgresql")}}
	const (
		text      = `"{\"total\": 19.99}"`
		schemaKey = `{"schema":{"type":"string"},"payload":"k-1"}`
	)
	for name, c := range map[string]struct{ key, value string }{
		"without schemas": {`"k-1"`, text},
		"with schemas":    {schemaKey, `{"schema":{"type":"string","name":"io.debezium.data.Json"},"payload":` + text + `}`},
		"expanded":        {"k-1", `{"total":19.99}`},
		"with further fields": {
			schemaKey, `{"schema":{"type":"struct","fields":[{"field":"payload","type":"string","name":"io.debezium.data.Json"}]},"payload":{"payload":` + text + `}}`,
		},
	} {
		for _, to := range []string{postgres, lake, catalog, "/srv/out"} {
			t.Run(name+" to "+to, func(t *testing.T) {
				events := []record.Record{{Topic: "orders", Key: []byte(c.key), Value: []byte(c.value), Headers: headers}}
				o := options(t, to, events)
				result, err := Write(t.Context(), o)
				must(t, err)
				if result.Refused > 0 || strings.Contains(strings.Join(result.Warnings, "\n"), string(DebeziumFlat)) {
					t.Errorf("got %+v", result)
				}
				f, err := validate.Load(o.Path, builtInKinds())
				must(t, err)
				var rows bytes.Buffer
				_, err = dryrun.Run(t.Context(), dryrun.Config{File: f, Sink: result.Sink, Records: events, Warn: func(string) {}, Rows: &rows, Notes: io.Discard})
				must(t, err)
				wanted := []string{"19.99", "e-7", "k-1"}
				if to == lake && result.Records == Connect {
					wanted = wanted[:1]
				}
				for _, want := range wanted {
					if !strings.Contains(rows.String(), want) {
						t.Errorf("%s is missing in %s, from\n%s", want, &rows, written(t, o.Path))
					}
				}
			})
		}
	}
}
