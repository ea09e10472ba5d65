package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"

	"forebay/internal/readback"
	"forebay/sinks/sqlsink"
)

// ReadBack lets an audit read the tables.
func (s *Sink) ReadBack(ctx context.Context) (readback.Reader, error) {
	tables, err := s.newTableReader()
	if err != nil {
		return nil, err
	}
	r, err := s.shared.ReadBackBy(ctx, tables.access, tables.close)
	if err != nil {
		tables.close()
	}
	return r, err
}

// Trial lets a rewind try the mapping on the stored tables.
func (s *Sink) Trial(context.Context) (readback.Trial, error) {
	tables, err := s.newTableReader()
	if err != nil {
		return nil, err
	}
	return s.shared.TrialBy(tables.access, tables.close), nil
}

// newTableReader returns a reader whose connections cannot write.
func (s *Sink) newTableReader() (*tableReader, error) {
	u := url.URL{Scheme: "file", Path: s.cfg.Path, RawQuery: fmt.Sprintf("mode=ro&_pragma=busy_timeout(%d)", lockWait.Milliseconds())}
	db, err := openDB(u.String())
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(2) // a cast may run during a scan
	return &tableReader{path: s.cfg.Path, db: db}, nil
}

// tableReader is a [sqlsink.TableReader].
type tableReader struct {
	path string
	db   *sql.DB
}

func (r *tableReader) access(_ context.Context, use func(sqlsink.TableReader) error) error {
	return use(r)
}

func (r *tableReader) close() { _ = r.db.Close() }

// Describe implements [sqlsink.TableReader].
func (r *tableReader) Describe(ctx context.Context, table string) (stored *sqlsink.Stored, err error) {
	if _, err := os.Stat(r.path); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	conn, err := r.db.Conn(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	return (&session{conn: conn}).Describe(ctx, table)
}

// HasVaryingDefault is that of a session.
func (*tableReader) HasVaryingDefault(stored *sqlsink.Stored, c *sqlsink.StoredColumn) bool {
	return new(session).HasVaryingDefault(stored, c)
}

// ChangedSQL is that of a session.
func (*tableReader) ChangedSQL(stored *sqlsink.Stored, c *sqlsink.StoredColumn) string {
	return new(session).ChangedSQL(stored, c)
}

// TriggerSources is that of a session.
func (r *tableReader) TriggerSources(ctx context.Context, stored *sqlsink.Stored) ([][]string, error) {
	conn, err := r.db.Conn(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	return (&session{conn: conn}).TriggerSources(ctx, stored)
}

// Comparison applies the column's affinity. The plus keeps the driver from parsing dates.
func (r *tableReader) Comparison(c *sqlsink.StoredColumn) sqlsink.Comparison {
	return sqlsink.Comparison{Select: "+" + quote(c.Name), Reduce: func(v *sqlsink.Value) (err error) {
		switch {
		case c.Base == asGiven:
		case c.Base == toText && v.Class == sqlsink.Int:
			*v = scanned(fmt.Sprint(v.Int))
		case c.Base == toText && v.Class == sqlsink.Float:
			*v, err = r.cast(v.Float, "TEXT")
		case c.Base != toText && v.Class == sqlsink.Text && looksNumeric(v.Bytes):
			*v, err = r.cast(string(v.Bytes), "NUMERIC")
		}
		if c.Base == toReal && v.Class == sqlsink.Int {
			*v = scanned(float64(v.Int))
		}
		return err
	}}
}

// cast asks SQLite, whose conversions between text and floats differ from Go's.
func (r *tableReader) cast(value any, to string) (sqlsink.Value, error) {
	err := r.db.QueryRowContext(uncancelled(), "SELECT CAST(? AS "+to+")", value).Scan(&value)
	return scanned(value), err
}

// scanned converts a value of the driver.
func scanned(v any) sqlsink.Value {
	switch v := v.(type) {
	case int64:
		return sqlsink.Value{Class: sqlsink.Int, Int: v}
	case float64:
		return sqlsink.Value{Class: sqlsink.Float, Float: v}
	case string:
		return sqlsink.Value{Class: sqlsink.Text, Bytes: []byte(v)}
	case []byte:
		return sqlsink.Value{Class: sqlsink.Bytes, Bytes: v}
	}
	return sqlsink.Value{}
}

func (r *tableReader) Stream(ctx context.Context, query string, each func([]sqlsink.Value) error) error {
	rows, err := r.db.QueryContext(ctx, query)
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }()
	names, err := rows.Columns()
	if err != nil {
		return err
	}
	raw, into, values := make([]any, len(names)), make([]any, len(names)), make([]sqlsink.Value, len(names))
	for i := range raw {
		into[i] = &raw[i]
	}
	for rows.Next() {
		if err := rows.Scan(into...); err != nil {
			return err
		}
		for i, v := range raw {
			values[i] = scanned(v)
		}
		if err := each(values); err != nil {
			return err
		}
	}
	return rows.Err()
}
