package sqlsink

import (
	"context"
	"fmt"
	"strings"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/planning"
)

// errUnclaimed ends a transaction, so that the batch's tables can be claimed before the next
// transaction begins.
var errUnclaimed error = unclaimedError{}

type unclaimedError struct{}

func (unclaimedError) Error() string { return "the sink has not claimed one of the batch's tables" }

func (unclaimedError) Unwrap() error { return planning.ErrUndefined }

// claimTables makes the gateway the owner of all tables of the batch, in a separate transaction. It
// claims either all of the tables or none, and leaves the connection in the same state as rollBack
// does.
func (a *attempt) claimTables(ctx context.Context) error {
	owned := a.sink.owned
	if owned == nil {
		return nil
	}
	topics, err := a.unclaimedTables(ctx)
	if err != nil || len(topics) == 0 {
		return err
	}
	err = owned.Claim(ctx, topics, func(commit ledger.OwnerCommit) error {
		if a.layout.Traits.Server {
			if err := a.session.conn.Begin(ctx); err != nil {
				return err
			}
		}
		known := a.sink.progress.known()
		return a.step(ctx, "tables", func(ctx context.Context, tx Tx) error { return commit(ctx, tx, known) })
	})
	if err != nil || a.layout.Traits.Server {
		return err
	}
	return a.session.conn.Begin(ctx)
}

// unclaimedTables returns the topic of the first record of each table that must be claimed.
func (a *attempt) unclaimedTables(ctx context.Context) (map[string]string, error) {
	topics := map[string]string{}
	seen := map[string]bool{}
	err := a.readForTables(ctx, func(rec *record.Record, _ []sinks.Row, named []byte, refused error) error {
		if refused != nil || seen[string(named)] || len(seen) == maxTables {
			return nil //nolint:nilerr // the next pass refuses the record
		}
		if name := string(named); a.layout.CheckTableName(name) == nil {
			seen[name] = true
			if a.sink.owned.Lacks(name) {
				topics[name] = strings.Clone(rec.SourceTopic())
			}
		}
		return nil
	})
	return topics, err
}

func (s *Sink) releaseTablesIfDue(ctx context.Context) error {
	if s.owned == nil || !s.owned.IsReleaseDue() {
		return nil
	}
	return s.ReleaseTables(ctx)
}

// ReleaseTables records in the database which topics the lane has finished, so that another gateway
// can take over their tables. It uses a connection only if the set of finished topics has changed.
func (s *Sink) ReleaseTables(ctx context.Context) error {
	lg := s.ledger
	if s.owned == nil || lg == nil {
		return nil
	}
	err := s.owned.Release(ctx, func(commit ledger.OwnerCommit) error {
		known := s.progress.known()
		n, err := s.conns.start(ctx, lg, func(n *session) error {
			if err := n.conn.Begin(ctx); err != nil {
				return err
			}
			return n.conn.Step(ctx, "release", func(ctx context.Context, tx Tx) error { return commit(ctx, tx, known) })
		})
		if err == nil {
			s.conns.release(n)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("releasing the tables of topics that are no longer consumed, in %s: %w", s.layout.Traits.Where, s.layout.Explain(err))
	}
	return nil
}

// Owners implements [sinks.Sharer].
func (s ServerSink) Owners(ctx context.Context) (names []string, err error) {
	err = s.conns.askBriefly(ctx, func(ctx context.Context, tx Tx) (err error) {
		names, err = s.OwnersIn(ctx, tx)
		return err
	})
	return names, err
}

// OwnersIn is like [ServerSink.Owners], but uses the given connection. It lists only the sinks of
// this gateway.
func (s *Sink) OwnersIn(ctx context.Context, tx Querier) (names []string, err error) {
	return s.store.OwnerNames(ctx, tx)
}
