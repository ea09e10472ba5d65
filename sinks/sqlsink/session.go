package sqlsink

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/sinks/internal/connpool"
)

// maxAbandoned bounds the sessions that wait for their eviction. The oldest is kept, because later
// ones come from attempts that failed early.
const maxAbandoned = 256

// detachTimeout bounds the statements that clean up a connection after its work has succeeded.
const detachTimeout = 2 * time.Second

// session is one connection, with all that one attempt needs for itself.
type session struct {
	conn   Conn
	supply *chunkSupply

	// The remaining fields belong to the sink that holds the session.
	lease *connpool.Lease[*session]
	// mark is the [Mark.Session], or "" if the connection has no mark.
	mark string
	// chunks is nil until a batch is read.
	chunks *chunkPair
	// rowMapper is empty until a batch is read, unless the sink had an idle one.
	rowMapper
}

// Close implements [connpool.Conn].
func (n *session) Close() { n.conn.Close() }

// need describes the connection that some work needs.
type need struct {
	// lane is the [Mark.Lane], or "" if no other leader has to be able to end the work.
	lane string
	// long is true if the work may take long, or cannot be repeated after a lock timeout.
	long bool
	// fresh is true if the connection must be new.
	fresh bool
}

// start is connect for the work of the sink's lane.
func (s *Sink) start(ctx context.Context, first func(*session) error) (*session, error) {
	id := &s.ledger.id
	n, err := s.connect(ctx, need{lane: Digest(s.ledger.key, id.LogID, fmt.Sprint(id.Lane))}, func(n *session) error {
		if err := s.evictAbandoned(ctx, n); err != nil {
			return err
		}
		if err := s.inspectIfDue(ctx, n); err != nil {
			return err
		}
		return first(n)
	})
	if err == nil {
		n.rowMapper = s.mappers.take()
	}
	return n, err
}

// connect takes a session from the pool, and calls first with it. If that succeeds, the caller must
// release or abandon the session. first may run several times, because an idle connection may have
// broken unnoticed, and because a brief lease may be too short for a lock.
func (s *Sink) connect(ctx context.Context, wanted need, first func(*session) error) (*session, error) {
	for {
		mark := Mark{Lane: wanted.lane}
		if mark.Lane != "" {
			mark.Session = rand.Text()[:16]
		}
		n, err := s.acquire(ctx, wanted, mark)
		if err != nil {
			return nil, err
		}
		if err = s.attachAndRun(ctx, n, mark, first); err == nil {
			return n, nil
		}
		wanted.fresh = Lost.Is(err) && n.lease.Reused
		if ctx.Err() == nil && s.lockWaits.retries(err, n.lease.Long()) {
			s.giveBack(n)
			continue
		}
		s.abandon(n)
		if !wanted.fresh || ctx.Err() != nil {
			return nil, err
		}
	}
}

// acquire waits for a connection of the pool.
func (s *Sink) acquire(ctx context.Context, wanted need, mark Mark) (*session, error) {
	pool, variant, err := s.member.find()
	if err != nil {
		return nil, err
	}
	request := connpool.Request[*session]{
		Variant: variant, Borrower: s.destination, Fresh: wanted.fresh, Long: wanted.long, Retry: s.lockWaits.isBlocked(),
		Dial: func(ctx context.Context) (*session, string, error) { return s.member.dial(ctx, s.layout.Dialect, mark) },
	}
	f, delivers := ctx.Value(callKey{}).(*call)
	if delivers = delivers && wanted.lane != "" && s.member.pooler != nil; delivers {
		request.Until = s.queueCall(f)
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
		s.noteLease(f, lease.Long())
	}
	lease.Conn.lease, lease.Conn.supply = lease, &pool.chunks
	return lease.Conn, nil
}

// attachAndRun makes a session serve this sink, and calls first. If either of them panics, it
// abandons the session, because the pool would otherwise lose a connection for good.
func (s *Sink) attachAndRun(ctx context.Context, n *session, mark Mark, first func(*session) error) (err error) {
	returned := false
	defer func() {
		if !returned {
			s.abandon(n)
		}
	}()
	if pooler := s.member.pooler; pooler != nil {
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
func (s *Sink) release(n *session) {
	s.lockWaits.clear()
	s.giveBack(n)
}

// giveBack returns a session to the pool in a clean state, or else abandons it.
func (s *Sink) giveBack(n *session) {
	s.mappers.put(n.rowMapper)
	n.supply.put(n.chunks)
	n.rowMapper, n.chunks = rowMapper{}, nil
	if s.member.pooler != nil {
		ctx, cancel := context.WithTimeout(context.Background(), detachTimeout)
		defer cancel()
		if n.conn.Step(ctx, "", func(ctx context.Context, tx Tx) error { return tx.(PooledTx).Detach(ctx) }) != nil {
			s.abandon(n)
			return
		}
		n.mark = ""
	}
	n.lease.Release()
}

// abandon closes a session whose state is unknown. That rolls back its transaction, once the
// server learns of it.
func (s *Sink) abandon(n *session) {
	n.lease.Discard()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.layout.Traits.Server && n.mark != "" && len(s.abandoned) < maxAbandoned {
		s.abandoned = append(s.abandoned, n.mark)
	}
}

// evictAbandoned ends abandoned sessions at the server. After a fault of the network, the server
// still has their transactions and locks.
func (s *Sink) evictAbandoned(ctx context.Context, n *session) error {
	s.mu.Lock()
	marks := slices.Clone(s.abandoned)
	s.mu.Unlock()
	for _, mark := range marks {
		err := n.conn.Step(ctx, "evict", func(ctx context.Context, tx Tx) error { return tx.(ServerTx).Evict(ctx, mark) })
		if err != nil {
			return err
		}
		s.mu.Lock()
		s.abandoned = slices.DeleteFunc(s.abandoned, func(m string) bool { return m == mark })
		s.mu.Unlock()
	}
	return nil
}
