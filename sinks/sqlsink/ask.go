package sqlsink

import (
	"context"
	"errors"

	"forebay/sinks"
)

// This file has the ways to use the database outside a lane's work. They need no open sink, and may
// run concurrently with its other methods. Their connections count toward the pool's limit, so an
// operation must never start another one while it runs.

// ownConn is a connection that no other work uses afterwards.
type ownConn struct {
	Conn
	session *session
}

func (c ownConn) Close() { c.session.lease.Discard() }

// dial returns a new connection, which the caller may keep for long and must close.
func (s *Sink) dial(ctx context.Context) (Conn, error) {
	n, err := s.acquire(ctx, need{long: true, fresh: true}, Mark{})
	if err != nil {
		return nil, err
	}
	return ownConn{n.conn, n}, nil
}

// ask runs op once on a connection of its own, outside a transaction. The connection is closed
// afterwards, so op may change the session's settings.
func (s ServerSink) ask(ctx context.Context, op func(context.Context, Tx) error) error {
	conn, err := s.dial(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.Step(ctx, "", op)
}

// askBriefly is ask for a few quick queries that may be repeated. It reuses a connection, and does
// not queue behind work that is waiting for a lock.
func (s ServerSink) askBriefly(ctx context.Context, op func(context.Context, Tx) error) error {
	if s.member.shared == nil { // nobody would close an idle connection
		return s.ask(ctx, op)
	}
	var absent error
	n, err := s.connect(ctx, need{}, func(n *session) error {
		err := n.conn.Step(ctx, "", op)
		if errors.Is(err, sinks.ErrAbsent) { // this is an answer, so the connection is still good
			absent, err = err, nil
		}
		return err
	})
	if err != nil {
		return err
	}
	s.giveBack(n)
	return absent
}

// read is ask for an op that leaves the session's settings alone, so it reuses a connection.
func (s ServerSink) read(ctx context.Context, op func(context.Context, Tx) error) error {
	if s.member.shared == nil {
		return s.ask(ctx, op)
	}
	n, err := s.connect(ctx, need{long: true}, func(n *session) error {
		// op cannot be repeated, so a broken connection must show before op begins.
		return n.conn.Step(ctx, "", func(ctx context.Context, tx Tx) error {
			_, err := tx.Query(ctx, "SELECT 1")
			return err
		})
	})
	if err != nil {
		return err
	}
	finish := s.abandon
	defer func() { finish(n) }()
	if err = n.conn.Step(ctx, "", op); err == nil {
		finish = s.giveBack
	}
	return err
}
