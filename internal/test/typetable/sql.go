package typetable

import (
	"context"
	"database/sql"
	"fmt"
	"testing"

	"forebay/internal/readback"
	"forebay/internal/readback/readbacktest"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Mapper compiles the batch's mapping.
func (b *Batch) Mapper(t testing.TB) sinks.Mapper {
	t.Helper()
	program, err := mapping.Compile(b.Mapping)
	must(t, err)
	return program
}

// Deliver opens a sink, delivers the batch, and closes the sink. It returns the reason for which
// each record was refused, or "".
func (b *Batch) Deliver(t testing.TB, sink sinks.Sink) []string {
	t.Helper()
	reasons := make([]string, len(b.Cases))
	must(t, sink.Open(t.Context(), sinktest.Identity(1, 1)))
	must(t, sink.Deliver(t.Context(), sinktest.NewBatch(1, 1, b.Records), func(_ context.Context, refused []record.Refusal) error {
		for _, r := range refused {
			reasons[r.Offset] = r.Reason
		}
		return nil
	}))
	must(t, sink.Close())
	return reasons
}

// CheckSQL delivers the batch, reads each value back, and lets an audit compare the rows. asText
// is the format of the SQL that prints a column.
func (b *Batch) CheckSQL(t testing.TB, sink sinks.Sink, db *sql.Conn, asText string) {
	t.Helper()
	var kept []record.Record
	for i, reason := range b.Deliver(t, sink) {
		var stored sql.NullString
		c := &b.Cases[i]
		if reason == "" {
			column := c.Column.Name
			if c.Column.Type != "bytes" {
				column = fmt.Sprintf(asText, column)
			}
			must(t, db.QueryRowContext(t.Context(), fmt.Sprintf("SELECT %s FROM %s WHERE o = %d", column, b.Name, i)).Scan(&stored))
			kept = append(kept, b.Records[i])
			if !stored.Valid {
				stored.String = Null
			}
		}
		c.Check(t, stored.String, reason)
	}
	for _, i := range readbacktest.Unmatched(t, sink.(readback.Source), kept) {
		t.Errorf("%s into %s: an audit finds a difference", b.Cases[i].Value, b.Cases[i].heading)
	}
}
