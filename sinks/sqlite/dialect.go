package sqlite

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// dialect is the [sqlsink.Dialect] of one Sink. It is also its one [sqlsink.Conn].
type dialect struct{ sink *Sink }

// Version 0.2 does not write the column "had". If that version wrote last, the ledger gives the
// newest batch.
const (
	newestInLedger = `(SELECT coalesce(max(seq), 0) FROM forebay_ledger l
		WHERE l.target = forebay_lanes.target AND l.log_id = forebay_lanes.log_id AND l.lane = forebay_lanes.lane)`
	newestApplied = `max(had, ` + newestInLedger + `)`
)

func (d dialect) Traits() sqlsink.Traits {
	return sqlsink.Traits{
		Where: d.sink.cfg.Path, Elsewhere: "table or file", PerNode: !d.sink.cfg.Shared, Reserved: "sqlite_",
		Applied: newestApplied, CreatePositions: createPositions,
		ReplacePositions: "ON CONFLICT (target, log_id, lane) DO UPDATE SET next = excluded.next, positions = excluded.positions",
		ChunkRows:        chunkRows, ChunkBytes: chunkBytes, Explain: explain,
	}
}

func (dialect) Quote(name string) string    { return quote(name) }
func (dialect) Qualify(table string) string { return quote(table) }
func (dialect) CheckName(string) error      { return nil }

// CheckUpdate matters because the driver would silently run a second statement.
func (dialect) CheckUpdate(e string) error { return sqlsink.CheckExpression(e, "'\"`[", "?:@$") }

func (dialect) Type(c *sqlsink.Column, declared string) (sqlsink.Type, error) {
	name := strings.ToUpper(strings.TrimSpace(declared))
	if declared == "" {
		switch name = "ANY"; c.Kind {
		case "int", "int32", "bool", "time":
			name = "INTEGER"
		case "float":
			name = "REAL"
		case "string", "json", sinks.KindMillis, sinks.KindMicros, sinks.KindDate, sinks.KindUUID:
			name = "TEXT"
		case "bytes":
			name = "BLOB"
		}
		if strings.HasPrefix(c.Kind, sinks.KindDecimal) { // a REAL would round it
			name = "TEXT"
		}
	}
	class, known := map[string]sqlsink.Class{
		"INTEGER": sqlsink.Int, "REAL": sqlsink.Float, "TEXT": sqlsink.Text, "BLOB": sqlsink.Bytes, "ANY": sqlsink.Other,
	}[name]
	if !known {
		return sqlsink.Type{}, errors.New("want INTEGER, REAL, TEXT, BLOB or ANY")
	}
	return sqlsink.Type{SQL: name, Class: class}, nil
}

// Fit converts text and bytes to the column's type, so that no column holds both. The table's own
// checks judge the rest.
func (dialect) Fit(c *sqlsink.Column, v *sqlsink.Value) error {
	switch {
	case v.Class == sqlsink.Bool:
		v.Class = sqlsink.Int
	case v.Class == sqlsink.Text && c.Class == sqlsink.Bytes:
		v.Class = sqlsink.Bytes
	case v.Class == sqlsink.Text, v.Class == sqlsink.Bytes && c.Class == sqlsink.Text:
		if !utf8.Valid(v.Bytes) {
			return fmt.Errorf("column %q takes text and this is not valid UTF-8: declare it BLOB in types", c.Name)
		}
		v.Class = sqlsink.Text
	}
	return nil
}

// Dial opens nothing yet. Begin opens the file if the sink has no usable session.
func (d dialect) Dial(context.Context, sqlsink.Mark) (sqlsink.Conn, error) { return d, nil }

func (d dialect) Begin(ctx context.Context) error {
	if err := d.sink.connect(ctx); err != nil {
		return err
	}
	return d.sink.begin(ctx)
}

func (d dialect) Step(ctx context.Context, name string, op func(context.Context, sqlsink.Tx) error) error {
	ses := d.sink.session
	return d.sink.do(ctx, name, func() error { return op(uncancelled(), ses) })
}

func (d dialect) Close() { d.sink.drop(context.Background()) }
