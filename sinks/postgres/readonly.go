package postgres

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgconn"

	"forebay/internal/base/setting"
	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/sourcedial"
)

var _ sourcedial.Dialect = (*dialect)(nil)

// DialCopy implements [readback.Dialer].
func (d *dialect) DialCopy(ctx context.Context) (readback.Session, error) {
	return dialReadOnly(ctx, d.settings, d.env)
}

// DialSource implements [readback.Dialer].
func (*dialect) DialSource(ctx context.Context, dsn, password string) (readback.Session, error) {
	return dialReadOnly(ctx, &Settings{DSN: setting.Secret(dsn), Password: setting.Secret(password)}, sinks.Env{})
}

func dialReadOnly(ctx context.Context, s *Settings, env sinks.Env) (readback.Session, error) {
	config, err := s.connConfig(env)
	if err != nil {
		return nil, err
	}
	// A standby may lag. Unlike the sink's own check, this one accepts a user who can only read.
	config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	pg, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return nil, explainConnect(err)
	}
	return readOnlySession{&conn{pg: pg}}, nil
}

type readOnlySession struct{ conn *conn }

func (s readOnlySession) Close() { s.conn.Close() }

// Query sends one message. Its statements form one transaction, which ends even if one of them fails.
func (s readOnlySession) Query(ctx context.Context, sql string) ([][]string, error) {
	results, err := s.conn.pg.Exec(ctx, "SET TRANSACTION READ ONLY; "+sql).ReadAll()
	if err != nil {
		return nil, errors.Join(err, context.Cause(ctx))
	}
	return texts(results[len(results)-1]), nil
}
