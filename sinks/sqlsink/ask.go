package sqlsink

import (
	"context"
	"errors"
	"fmt"

	"forebay/sinks"
)

// This file contains the functions that use the database outside a lane's work. They do not need an
// open sink, and may run concurrently with the sink's other methods. Their connections count toward
// the pool's limit, so an operation must never start another one while it runs.

// ownConn is a connection that is discarded when it is closed, so that no other work reuses it.
type ownConn struct {
	Conn
	session *session
}

func (c ownConn) Close() { c.session.lease.Discard() }

// dial returns a new connection, which the caller may keep for long and must close.
func (c *connector) dial(ctx context.Context) (Conn, error) {
	n, err := c.acquire(ctx, connectionNeeds{long: true, fresh: true}, Mark{})
	if err != nil {
		return nil, err
	}
	return ownConn{n.conn, n}, nil
}

// ask runs op once on a connection of its own, outside a transaction. The connection is closed
// afterwards, so op may change the session's settings.
func (c *connector) ask(ctx context.Context, op func(context.Context, Tx) error) error {
	conn, err := c.dial(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.Step(ctx, "", op)
}

// askBriefly is like ask, for a few quick queries that may be repeated. It reuses a connection, and
// does not queue behind work that is waiting for a lock.
func (c *connector) askBriefly(ctx context.Context, op func(context.Context, Tx) error) error {
	if c.member.shared == nil { // nobody would close an idle connection
		return c.ask(ctx, op)
	}
	var absent error
	n, err := c.connect(ctx, connectionNeeds{}, func(n *session) error {
		err := n.conn.Step(ctx, "", op)
		if errors.Is(err, sinks.ErrAbsent) { // the server responded, so the connection is still usable
			absent = err
			err = nil
		}
		return err
	})
	if err != nil {
		return err
	}
	c.giveBack(n)
	return absent
}

// read is like ask, for an op that does not change the session's settings, so it reuses a
// connection.
func (c *connector) read(ctx context.Context, op func(context.Context, Tx) error) error {
	if c.member.shared == nil {
		return c.ask(ctx, op)
	}
	n, err := c.connect(ctx, connectionNeeds{long: true}, func(n *session) error {
		// op cannot be repeated, so a broken connection must be detected before op begins.
		return n.conn.Step(ctx, "", func(ctx context.Context, tx Tx) error {
			_, err := tx.Query(ctx, "SELECT 1")
			return err
		})
	})
	if err != nil {
		return err
	}
	finish := c.abandon
	defer func() { finish(n) }()
	if err = n.conn.Step(ctx, "", op); err == nil {
		finish = c.giveBack
	}
	return err
}

func (c *connector) accessTables(ctx context.Context, use func(TableReader) error) error {
	return c.read(ctx, func(_ context.Context, tx Tx) error {
		if db, ok := tx.(TableReader); ok {
			return use(db)
		}
		return fmt.Errorf("reading rows back from %s is not supported", c.layout.Traits.Where)
	})
}
