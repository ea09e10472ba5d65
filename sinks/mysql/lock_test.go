package mysql

import (
	"context"
	"slices"
	"testing"

	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

// describesBeforeTheLock: lanes take turns under the write lock, and reading a table's definition
// takes MySQL longer than writing a small batch.
func describesBeforeTheLock(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE TABLE t (k INT PRIMARY KEY, n INT)")
	target := sqlsink.Target{Table: "t", Mode: sqlsink.Accumulate, Key: []string{"k"}, Update: map[string]string{"n": "n + excluded.n"}}
	config := d.Config(d.Addr, d.Space, target, sinks.Env{Mapper: sqltest.Script{"k", "n"}})
	traced := &tracedDialect{Dialect: config.Dialect}
	config.Dialect = traced
	sink, err := sqlsink.NewServer(config)
	sqltest.Must(t, err)
	defer func() { _ = sink.Close() }()
	sqltest.Deliver(t, sqltest.Open(t, sink, 1, 1), 1, 1, sqltest.Lines("1,1"))
	want := []string{"table", "lock", "rows"}
	got := slices.DeleteFunc(traced.steps, func(step string) bool { return !slices.Contains(want, step) })
	if !slices.Equal(got, want) {
		t.Errorf("the steps are %q, want %q", got, want)
	}
}

type tracedDialect struct {
	sqlsink.Dialect
	steps []string
}

func (d *tracedDialect) Dial(ctx context.Context, mark sqlsink.Mark) (sqlsink.Conn, error) {
	dialed, err := d.Dialect.Dial(ctx, mark)
	return tracedConn{dialed, d}, err
}

type tracedConn struct {
	sqlsink.Conn
	dialect *tracedDialect
}

func (c tracedConn) Step(ctx context.Context, name string, op func(context.Context, sqlsink.Tx) error) error {
	c.dialect.steps = append(c.dialect.steps, name)
	return c.Conn.Step(ctx, name, op)
}
