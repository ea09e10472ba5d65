package postgres

import (
	"context"
	"testing"

	"forebay/internal/record"
	"forebay/internal/record/provenance"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func TestTruncateEmptiesPartitionsButNotInheritingTables(t *testing.T) {
	d := flavor(testserver.Postgres(t, quick())).New(t)
	d.Exec(t, "CREATE TABLE parent (id int PRIMARY KEY)", "CREATE TABLE child () INHERITS (parent)",
		"CREATE TABLE whole (id int PRIMARY KEY) PARTITION BY LIST (id)", "CREATE TABLE part PARTITION OF whole DEFAULT",
		"INSERT INTO parent VALUES (1)", "INSERT INTO child VALUES (2)", "INSERT INTO whole VALUES (3)")
	program, err := mapping.Compile(mapping.Config{Unwrap: "debezium"})
	sqltest.Must(t, err)
	target := sqlsink.Target{Table: "{source.table}", Mode: sqlsink.Upsert, Truncates: "apply"}
	sink, err := sqlsink.NewServer(d.Config(d.Addr, d.Space, target, sinks.Env{Mapper: program}))
	sqltest.Must(t, err)
	defer func() { sqltest.Must(t, sink.Close()) }()
	sqltest.Open(t, sink, 1, 1)

	ctx := provenance.WithTopics(t.Context(), func(context.Context, string) ([]provenance.Topic, error) {
		return []provenance.Topic{{Name: "t", Partitions: 1}}, nil
	})
	recs := sqltest.Lines(`{"op":"t","source":{"table":"parent"}}`, `{"op":"t","source":{"table":"whole"}}`)
	sqltest.Must(t, sink.Deliver(ctx, sinktest.NewBatch(1, 1, recs), func(context.Context, []record.Refusal) error { return nil }))
	d.Expect(t, "SELECT id FROM parent UNION ALL SELECT id FROM whole", "2")
}
