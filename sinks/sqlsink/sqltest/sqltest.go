// Package sqltest is the conformance suite that every dialect for a database server must pass. It
// runs against the real server.
package sqltest

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// Flavor describes a running server and its dialect.
type Flavor struct {
	Kind   sinks.Kind
	Server *testserver.Server
	// Connect makes an empty schema or database, and returns a client of it. The client takes
	// names in double quotes.
	Connect func(t testing.TB, space string) *sql.DB
	// Config configures a sink.
	Config func(addr, space string, target sqlsink.Target, env sinks.Env) sqlsink.Config
	// Millis is the SQL for the column timestamp of a raw record, in milliseconds.
	Millis string
	// FloatJSON is true if a JSON column stores fractions and long numbers as floats.
	FloatJSON bool
	// MaxRecord is the size above which the server takes no record, or 0.
	MaxRecord int64
	// Poison makes the table raw fail the key "poison", with an error that the dialect does not
	// know. It may be "".
	Poison string

	spaces atomic.Int64
}

// DB is one empty schema or database.
type DB struct {
	*Flavor
	Space string
	// Addr is where new sinks connect.
	Addr string
	SQL  *sql.DB

	mu    sync.Mutex
	fault *sinktest.Fault
}

// New makes an empty schema or database.
func (f *Flavor) New(t testing.TB) *DB {
	t.Helper()
	d := &DB{Flavor: f, Space: fmt.Sprint("space", f.spaces.Add(1)), Addr: f.Server.Addr}
	d.SQL = f.Connect(t, d.Space)
	d.SQL.SetMaxIdleConns(0) // an idle connection would not survive a kill of the server
	t.Cleanup(func() { _ = d.SQL.Close() })
	return d
}

// Must fails the test on an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Proxy puts a proxy between new sinks and the server.
func (d *DB) Proxy(t testing.TB) *testserver.Proxy {
	p := testserver.NewProxy(t, d.Server.Addr)
	d.Addr = p.Addr
	return p
}

// Sink builds a sink. Each column is written as name=expression.
func (d *DB) Sink(t testing.TB, target sqlsink.Target, columns ...string) sinks.Sink {
	t.Helper()
	var env sinks.Env
	var source mapping.Config
	for _, column := range columns {
		name, value, _ := strings.Cut(column, "=")
		source.Columns = append(source.Columns, mapping.Column{Name: name, Value: value})
	}
	if len(columns) > 0 {
		program, err := mapping.Compile(source)
		Must(t, err)
		env.Mapper = program
	}
	cfg := d.Config(d.Addr, d.Space, target, env)
	cfg.Dialect = &faulty{Dialect: cfg.Dialect, db: d, t: t}
	sink, err := sqlsink.NewServer(cfg)
	Must(t, err)
	t.Cleanup(func() { _ = sink.Close() })
	return sink
}

// Open opens a sink in a term. The log has delivered all batches below next.
func Open(t testing.TB, sink sinks.Sink, term, next uint64) sinks.Sink {
	t.Helper()
	Must(t, sink.Open(t.Context(), Identity(term, next)))
	return sink
}

// Identity is that of a log which has delivered all batches below next.
func Identity(term, next uint64) sinks.Identity {
	id := sinktest.Identity(term, next)
	id.Claimed, id.Held = next > 1, next
	return id
}

// Lines makes a record of each value. Offsets count from 0.
func Lines(values ...string) []record.Record {
	recs := make([]record.Record, len(values))
	for i, v := range values {
		recs[i] = record.Record{Topic: "t", Offset: int64(i), Value: []byte(v)}
	}
	return recs
}

// Deliver delivers a batch, and expects the refusal of exactly these offsets.
func Deliver(t testing.TB, sink sinks.Sink, term, seq uint64, recs []record.Record, refused ...int64) (all []record.Refusal) {
	t.Helper()
	Must(t, sink.Deliver(t.Context(), sinktest.NewBatch(term, seq, recs), func(_ context.Context, r []record.Refusal) error {
		all = append(all, r...)
		return nil
	}))
	var got []int64
	for _, r := range all {
		got = append(got, r.Offset)
	}
	if fmt.Sprint(got) != fmt.Sprint(refused) {
		t.Fatalf("refused %v, want offsets %v", all, refused)
	}
	return all
}

// Exec runs statements.
func (d *DB) Exec(t testing.TB, statements ...string) {
	t.Helper()
	for _, s := range statements {
		if _, err := d.SQL.ExecContext(t.Context(), s); err != nil {
			t.Fatalf("%s: %v", s, err)
		}
	}
}

// Expect compares the result of a query. Rows are separated by spaces, and columns by |.
func (d *DB) Expect(t testing.TB, query, want string) {
	t.Helper()
	_, rows := d.query(t, query)
	var lines []string
	for _, values := range rows {
		words := slices.Repeat([]string{"NULL"}, len(values))
		for i, v := range values {
			if v.Valid {
				words[i] = v.String
			}
		}
		lines = append(lines, strings.Join(words, "|"))
	}
	if got := strings.Join(lines, " "); got != want {
		t.Errorf("%s\n got %s\nwant %s", query, got, want)
	}
}

func (d *DB) query(t testing.TB, query string) (names []string, all [][]sql.NullString) {
	t.Helper()
	rows, err := d.SQL.QueryContext(t.Context(), query)
	Must(t, err)
	defer rows.Close()
	names, err = rows.Columns()
	Must(t, err)
	for rows.Next() {
		values, into := make([]sql.NullString, len(names)), make([]any, len(names))
		for i := range values {
			into[i] = &values[i]
		}
		Must(t, rows.Scan(into...))
		all = append(all, values)
	}
	Must(t, rows.Err())
	return names, all
}

// faulty is a dialect whose steps meet the faults of sinktest.
type faulty struct {
	sqlsink.Dialect
	db      *DB
	t       testing.TB
	crashed atomic.Bool
}

func (f *faulty) Dial(ctx context.Context, mark sqlsink.Mark) (sqlsink.Conn, error) {
	conn, err := f.Dialect.Dial(ctx, mark)
	if err != nil {
		return nil, err
	}
	f.t.Cleanup(conn.Close)
	return &faultyConn{conn, f}, nil
}

type faultyConn struct {
	sqlsink.Conn
	*faulty
}

// Close leaves the connection open after a crash, like a machine that has lost power.
func (c *faultyConn) Close() {
	if !c.crashed.Load() {
		c.Conn.Close()
	}
}

func (c *faultyConn) Step(ctx context.Context, name string, op func(context.Context, sqlsink.Tx) error) error {
	if c.crashed.Load() {
		return sinktest.ErrCrashed
	}
	c.db.mu.Lock()
	fault := c.db.fault
	if fault == nil || fault.Point != name {
		c.db.mu.Unlock()
		return c.Conn.Step(ctx, name, op)
	}
	c.db.fault = nil
	c.db.mu.Unlock()
	close(fault.Reached)
	c.crashed.Store(fault.Kind == sinktest.Crash)
	if fault.Kind == sinktest.Hang {
		<-ctx.Done()
	}
	return sinktest.ErrInjected
}
