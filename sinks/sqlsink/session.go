package sqlsink

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"forebay/sinks"
	"forebay/sinks/mapping"
)

// maxAbandoned bounds the sessions that wait for their eviction. The oldest is kept, because later
// ones come from attempts that failed early.
const maxAbandoned = 256

// session is one connection, with all that one attempt needs for itself.
type session struct {
	conn Conn
	mark string
	// mapper and names are made when the first batch is read.
	mapper sinks.Mapper
	names  *names
	chunks [2]chunk
}

// Digest returns a short fingerprint of some names, for locks and marks.
func Digest(parts ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return hex.EncodeToString(sum[:8])
}

// start calls the function first with an idle session or a new one. If that succeeds, the caller
// must release or abandon the session. The function may run twice, because an idle connection may
// have broken unnoticed.
func (s *Sink) start(ctx context.Context, first func(*session) error) (*session, error) {
	n := s.takeIdle()
	for {
		fresh := n == nil
		if fresh {
			id := &s.ledger.id
			mark := Mark{Lane: Digest(s.ledger.key, id.LogID, fmt.Sprint(id.Lane)), Session: rand.Text()[:16]}
			conn, err := s.dialect.Dial(ctx, mark)
			if err != nil {
				return nil, err
			}
			n = &session{conn: conn, mark: mark.Session}
		}
		err := s.evictAbandoned(ctx, n)
		if err == nil {
			err = s.inspectIfDue(ctx, n)
		}
		if err == nil {
			err = first(n)
		}
		if err == nil {
			return n, nil
		}
		s.abandon(n)
		n = nil
		if fresh || !Lost.Is(err) || ctx.Err() != nil {
			return nil, err
		}
	}
}

func (s *Sink) takeIdle() *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.idle) == 0 {
		return nil
	}
	last := len(s.idle) - 1
	n := s.idle[last]
	s.idle = slices.Delete(s.idle, last, last+1)
	return n
}

// release keeps a session that has no transaction, for the next attempt.
func (s *Sink) release(n *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle = append(s.idle, n)
}

// abandon closes a session whose state is unknown. That rolls back its transaction, once the
// server learns of it.
func (s *Sink) abandon(n *session) {
	n.conn.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.traits.Server && len(s.abandoned) < maxAbandoned {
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

func (s *Sink) closeIdle() {
	for n := s.takeIdle(); n != nil; n = s.takeIdle() {
		n.conn.Close()
	}
}

// sharesMapper tells whether all sessions must use the one mapper, because it cannot be copied.
func (l *layout) sharesMapper() bool {
	return l.mapper != nil && mapping.Cloner(l.mapper) == nil
}

// ownMapper returns a copy of the mapper for another goroutine. It returns the shared mapper if
// that cannot be cloned.
func (l *layout) ownMapper() sinks.Mapper {
	if clone := mapping.Cloner(l.mapper); clone != nil {
		return clone()
	}
	return l.mapper
}

// newRows tells the mapper which rows the sink wants. only is the table of all rows, or nil.
func (l *layout) newRows(only *Table) *sinks.Rows {
	rows := &sinks.Rows{
		Keyed: l.target.Mode == Upsert, DeleteOnNil: l.target.DeleteOnNil, ColumnsOnly: l.mapped, FillsRest: true,
		KeyNames: l.target.Key, Key: make([]bool, len(l.columns)),
	}
	for i := range l.columns {
		rows.Key[i] = l.columns[i].Key
	}
	l.deleteVersion.Request(rows)
	if only == nil || len(l.target.Key) > 0 {
		return rows
	}
	for _, c := range only.Columns {
		if c.Key {
			rows.KeyNames = append(rows.KeyNames, c.fieldName())
		}
		if c.Key && c.cell > 0 {
			rows.Key[c.cell-1] = true
		}
	}
	return rows
}
