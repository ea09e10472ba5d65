package sqlsink

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"forebay/sinks/internal/connpool"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// maxAbandoned limits the sessions that are waiting to be evicted. The oldest are kept, because
// later ones come from attempts that failed early.
const maxAbandoned = 256

// detachTimeout bounds the statements that clean up a connection after its work has succeeded.
const detachTimeout = 2 * time.Second

// session is a connection, together with the buffers and the mapper that one attempt uses
// exclusively.
type session struct {
	conn   Conn
	supply *chunkSupply

	// The remaining fields belong to the sink that holds the session.
	lease *connpool.Lease[*session]
	// mark is the [Mark.Session], or "" if the connection has no mark.
	mark string
	// chunks is nil until a batch is read.
	chunks *chunkPair
	// rowMapper is empty until a batch is read, unless the sink had an idle mapper.
	rowMapper
}

// Close implements [connpool.Conn].
func (n *session) Close() { n.conn.Close() }

// connector leases a sink's connections from its pool, and cleans up after them. It is safe for
// concurrent use.
type connector struct {
	layout *sqlmodel.Layout
	// destination identifies the sink to the pool.
	destination string
	calls       *callSet

	member     poolMember
	mappers    idleMappers
	lockWaits  lockWaits
	inspection inspection

	mu sync.Mutex
	// abandoned lists the sessions that were closed in an unknown state.
	abandoned []string
}

// close drops the idle mappers and, unless other sinks share them, the idle connections.
func (c *connector) close() {
	c.mappers.drop()
	c.member.closeOwnPool()
}

// forgetAbandoned clears the list of abandoned sessions. It is called before a claim, which evicts
// all other sessions of the lane anyway.
func (c *connector) forgetAbandoned() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.abandoned = nil
}

// connectionNeeds describes the connection that an operation requires.
type connectionNeeds struct {
	// lane is the [Mark.Lane], or "" if a new leader does not need to be able to terminate the
	// work.
	lane string
	// long is true if the work may take long, or cannot be repeated after a lock timeout.
	long bool
	// fresh is true if the connection must be new.
	fresh bool
}

// start is like connect, for the work of a lane. Before it calls first, it evicts abandoned
// sessions, and inspects the server if an inspection is due.
func (c *connector) start(ctx context.Context, lg *ledger.Lane, first func(*session) error) (*session, error) {
	id := lg.Identity()
	n, err := c.connect(ctx, connectionNeeds{lane: Digest(lg.Key(), id.LogID, fmt.Sprint(id.Lane))}, func(n *session) error {
		if err := c.evictAbandoned(ctx, n); err != nil {
			return err
		}
		if err := c.inspectIfDue(ctx, n); err != nil {
			return err
		}
		return first(n)
	})
	if err == nil {
		n.rowMapper = c.mappers.take()
	}
	return n, err
}

// connect takes a session from the pool, and calls first with it. If that succeeds, the caller must
// release or abandon the session. first may run several times, because an idle connection may have
// broken unnoticed, and because a brief lease may be too short for a lock.
func (c *connector) connect(ctx context.Context, wanted connectionNeeds, first func(*session) error) (*session, error) {
	for {
		mark := Mark{Lane: wanted.lane}
		if mark.Lane != "" {
			mark.Session = rand.Text()[:16]
		}
		n, err := c.acquire(ctx, wanted, mark)
		if err != nil {
			return nil, err
		}
		if err = c.attachAndRun(ctx, n, mark, first); err == nil {
			return n, nil
		}
		wanted.fresh = Lost.Is(err) && n.lease.Reused
		if ctx.Err() == nil && c.lockWaits.shouldRetry(err, n.lease.Long()) {
			c.giveBack(n)
			continue
		}
		c.abandon(n)
		if !wanted.fresh || ctx.Err() != nil {
			return nil, err
		}
	}
}

// acquire waits for a connection of the pool.
func (c *connector) acquire(ctx context.Context, wanted connectionNeeds, mark Mark) (*session, error) {
	pool, variant, err := c.member.find()
	if err != nil {
		return nil, err
	}
	request := connpool.Request[*session]{
		Variant: variant, Borrower: c.destination, Fresh: wanted.fresh, Long: wanted.long, Retry: c.lockWaits.isBlocked(),
		Dial: func(ctx context.Context) (*session, string, error) { return c.member.dial(ctx, c.layout.Dialect, mark) },
	}
	f, delivers := ctx.Value(callKey{}).(*call)
	delivers = delivers && wanted.lane != "" && c.member.pooler != nil
	if delivers {
		request.Until = c.calls.queueCall(f)
		request.Long = request.Until != nil
	}
	lease, err := pool.Acquire(ctx, request)
	if errors.Is(err, connpool.ErrExhausted) {
		return nil, fmt.Errorf("%w; all of this node's sinks for the database share the pool, so raise maxConnections, "+
			"or check the database for slow or blocked transactions", err)
	} else if err != nil {
		return nil, err
	}
	if delivers {
		c.calls.noteLease(f, lease.Long())
	}
	lease.Conn.lease = lease
	lease.Conn.supply = &pool.chunks
	return lease.Conn, nil
}

// attachAndRun attaches a session to this sink, and calls first. If either step panics, it abandons
// the session, because the pool would otherwise lose a connection permanently.
func (c *connector) attachAndRun(ctx context.Context, n *session, mark Mark, first func(*session) error) (err error) {
	returned := false
	defer func() {
		if !returned {
			c.abandon(n)
		}
	}()
	if pooler := c.member.pooler; pooler != nil {
		n.mark = mark.Session
		brief := !n.lease.Long()
		err = n.conn.Step(ctx, "", func(ctx context.Context, tx Tx) error { return pooler.Attach(ctx, tx, mark, brief) })
	}
	if err == nil {
		err = first(n)
	}
	returned = true
	return err
}

// release returns a session to the pool after its work has succeeded.
func (c *connector) release(n *session) {
	c.lockWaits.clear()
	c.giveBack(n)
}

// giveBack resets a session and returns it to the pool. If the reset fails, it abandons the
// session.
func (c *connector) giveBack(n *session) {
	c.mappers.put(n.rowMapper)
	n.supply.put(n.chunks)
	n.rowMapper = rowMapper{}
	n.chunks = nil
	if c.member.pooler != nil {
		ctx, cancel := context.WithTimeout(context.Background(), detachTimeout)
		defer cancel()
		if n.conn.Step(ctx, "", func(ctx context.Context, tx Tx) error { return tx.(PooledTx).Detach(ctx) }) != nil {
			c.abandon(n)
			return
		}
		n.mark = ""
	}
	n.lease.Release()
}

// abandon closes a session whose state is unknown. The server rolls back the session's transaction
// once it notices that the connection is closed.
func (c *connector) abandon(n *session) {
	n.lease.Discard()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.layout.Traits.Server && n.mark != "" && len(c.abandoned) < maxAbandoned {
		c.abandoned = append(c.abandoned, n.mark)
	}
}

// evictAbandoned terminates abandoned sessions on the server. After a network failure, the server
// still holds their transactions and locks.
func (c *connector) evictAbandoned(ctx context.Context, n *session) error {
	c.mu.Lock()
	marks := slices.Clone(c.abandoned)
	c.mu.Unlock()
	for _, mark := range marks {
		err := n.conn.Step(ctx, "evict", func(ctx context.Context, tx Tx) error { return tx.(ServerTx).Evict(ctx, mark) })
		if err != nil {
			return err
		}
		c.mu.Lock()
		c.abandoned = slices.DeleteFunc(c.abandoned, func(m string) bool { return m == mark })
		c.mu.Unlock()
	}
	return nil
}

// startClaim is like start, for the first connection of a ledger. The ledger does not know its key
// yet, so startClaim starts again if the key turns out to be different.
func (c *connector) startClaim(ctx context.Context, lg *ledger.Lane, first func(*session) error) (*session, error) {
	n, err := c.start(ctx, lg, first)
	if errors.Is(err, ledger.ErrOtherKey) {
		return c.start(ctx, lg, first)
	}
	return n, err
}

// hasFailedRecently reports whether the sink has sessions to evict, or is blocked on a lock.
func (c *connector) hasFailedRecently() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.abandoned) > 0 || c.lockWaits.isBlocked()
}
