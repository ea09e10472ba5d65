package mysql

import (
	"context"

	"forebay/internal/base/setting"
	"forebay/internal/readback"
	"forebay/sinks/internal/sourcedial"
	"forebay/sinks/sqlsink"
)

var _ sourcedial.Dialect = (*dialect)(nil)

// DialCopy implements [readback.Dialer].
func (d *dialect) DialCopy(ctx context.Context) (readback.Session, error) {
	dialed, err := d.Dial(ctx, sqlsink.Mark{})
	if err != nil {
		return nil, err
	}
	c := dialed.(*conn)
	if err := c.Exec(ctx, "SET SESSION TRANSACTION READ ONLY"); err != nil {
		c.Close()
		return nil, err
	}
	return readOnlySession{c}, nil
}

// DialSource implements [readback.Dialer].
func (*dialect) DialSource(ctx context.Context, dsn, password string) (readback.Session, error) {
	source := &dialect{settings: &Settings{DSN: setting.Secret(dsn), Password: setting.Secret(password)}}
	return source.DialCopy(ctx)
}

type readOnlySession struct{ conn *conn }

func (s readOnlySession) Close() { s.conn.Close() }

func (s readOnlySession) Query(ctx context.Context, sql string) ([][]string, error) {
	return s.conn.Query(ctx, sql)
}
