package changefeed

import (
	"context"
	"fmt"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// Origin is the table that an event names. It is zero for a tombstone or a flattened event.
type Origin struct {
	// Connector is Debezium's topic.prefix. Schema is "" for MySQL.
	Connector, Database, Schema, Table string
}

// Event is what an audit needs of a record. It is zero if the record changes no single row, as a
// truncate does, or cannot be decoded.
type Event struct {
	Origin
	Op sinks.Op
	// Time is when the source made the change, by its own clock and in Unix milliseconds.
	Time int64
	// File and Offset are the position in MySQL's binary log.
	File   string
	Offset int64
	// KeyNames and KeyTexts describe the fields of the record's key.
	KeyNames, KeyTexts []string
}

// decoder reads events with the sink's envelope and registry, but without its filter and transforms.
type decoder struct {
	program *mapping.Program
	rows    sinks.Rows
}

func newDecoder(of *sinks.Mapping) (*decoder, error) {
	config := mapping.Config{Unwrap: of.Unwrap, Unions: of.Unions, Registry: of.Registry, Registries: of.Registries}
	for i, field := range []string{"name", "db", "schema", "table", "file", "pos", "ts_ms"} {
		config.Columns = append(config.Columns, mapping.Column{Name: fmt.Sprint("source ", i), Value: "source." + field})
	}
	program, err := mapping.Compile(config)
	rows := sinks.Rows{Keyed: true, ColumnsOnly: true, Key: slices.Repeat([]bool{true}, len(config.Columns))}
	return &decoder{program: program, rows: rows}, err
}

func (d *decoder) decode(ctx context.Context, rec *record.Record) (Event, error) {
	if _, err := sinks.ApplyAll(ctx, d.program, rec, &d.rows); len(d.rows.List) == 0 {
		return Event{}, err
	}
	row := &d.rows.List[0]
	text := func(i int) string {
		if row.Cells[i].Class != sinks.ClassText {
			return ""
		}
		return string(row.Cells[i].Bytes)
	}
	e := Event{
		Origin: Origin{Connector: text(0), Database: text(1), Schema: text(2), Table: text(3)},
		Op:     row.Op, File: text(4), Offset: row.Cells[5].Int, Time: row.Cells[6].Int,
	}
	for i := range row.Fields {
		if f := &row.Fields[i]; f.Key {
			e.KeyNames, e.KeyTexts = append(e.KeyNames, string(f.Name)), append(e.KeyTexts, string(f.AppendText(nil)))
		}
	}
	return e, nil
}
