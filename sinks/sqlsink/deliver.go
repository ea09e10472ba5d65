package sqlsink

import (
	"context"
	"errors"
	"fmt"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
	"forebay/sinks/sqlsink/internal/writer"
)

// maxRestarts limits how often one attempt restarts its transaction. A bad row, a deadlock and a
// missing table definition each need one restart. A lane that loses a race to define a table needs
// another.
const maxRestarts = 6

// Deliver applies one batch, unless it has already been applied.
func (s *Sink) Deliver(ctx context.Context, b record.Batch, settle sinks.Settle) error {
	lg := s.ledger
	if lg == nil {
		return sinks.ErrNotOpen
	}
	if err := lg.Identity().CheckBatch(&b); err != nil {
		return err
	}
	switch known := s.progress.known(); {
	case b.ID.Seq < known.Oldest:
		return lg.PrunedError(b.ID.Seq, known.Oldest)
	case b.ID.Seq < known.Next:
		return nil
	}
	if err := s.releaseTablesIfDue(ctx); err != nil {
		return err
	}
	ctx, f := s.calls.beginCall(ctx, &b)
	defer s.calls.endCall(f)
	a := &attempt{layout: s.layout, ledger: lg, sink: s, call: f, batch: &b, fixed: s.fixed, careful: s.careful.Load(), incompatible: map[string]error{}}
	defer a.abandon()
	err := a.run(ctx, settle)
	if err == nil {
		a.release()
		return nil
	}
	s.progress.noteFailed(b.ID.Seq)
	switch {
	case a.settleErr != nil:
		return a.settleErr
	case errors.Is(context.Cause(ctx), errPreempted):
		err = errPreempted
	case LockWait.Is(err):
		s.calls.endLater(f)
	}
	return fmt.Errorf("applying batch %v to %s, table %q: %w", record.ShortBatch(b.ID), s.layout.Traits.Where, s.layout.Target.Table, s.layout.Explain(err))
}

// attempt holds the state of one attempt to deliver a batch.
type attempt struct {
	layout  *sqlmodel.Layout
	ledger  *ledger.Lane
	sink    *Sink
	call    *call
	batch   *record.Batch
	fixed   string
	session *session
	// inTransaction is true if the session has an open transaction for the next or current pass.
	inTransaction bool
	// careful is true if a bad row must leave the transaction open.
	careful bool
	// bypassesCache is true once a table is known or likely to differ from its cached definition.
	bypassesCache bool
	// unpipelined is true once pipelined writes have failed.
	unpipelined bool
	// createErrors holds the reason for each table that could not be created.
	createErrors map[string]error
	// incompatible holds the reason for each table that refuses all of its records until an
	// operator intervenes.
	incompatible map[string]error
	// trimmed holds the records that are written without the values that later records overwrite.
	trimmed map[record.RecordID]bool
	// grown is true if the tables need no further change for the fields of this batch.
	grown     bool
	settleErr error
}

// release returns the attempt's session to the pool, if it still has one.
func (a *attempt) release() {
	if a.session != nil {
		a.sink.conns.release(a.session)
		a.session = nil
	}
}

// abandon closes the attempt's session, if it still has one.
func (a *attempt) abandon() {
	if a.session != nil {
		a.sink.conns.abandon(a.session)
		a.session = nil
	}
}

func (a *attempt) step(ctx context.Context, name string, op func(context.Context, Tx) error) error {
	return a.session.conn.Step(ctx, name, op)
}

// try delivers the batch on one connection.
func (a *attempt) try(ctx context.Context, settle sinks.Settle) error {
	if a.layout.Target.Mode != Insert || a.layout.SharesMapper() {
		if err := a.sink.calls.awaitTurn(ctx, a.call); err != nil {
			return err
		}
	}
	if applied, err := a.checkApplied(ctx); applied || err != nil {
		return err
	}
	if err := a.checkRewrites(ctx); err != nil {
		return err
	}
	p, err := a.prepare(ctx)
	if err != nil {
		return err
	}
	p.counts.report(ctx, p.refusals.List())
	if a.settleErr = settle(ctx, p.refusals.List()); a.settleErr != nil {
		return a.settleErr
	}
	err = a.commit(ctx, p.rows)
	if Lost.Is(err) && ctx.Err() == nil {
		return a.resolveLostCommit(ctx, err)
	}
	if err != nil {
		return err
	}
	err = a.step(ctx, "committed", func(ctx context.Context, tx Tx) error {
		a.sink.hazards.Refresh(ctx, tx, a.ledger) // a sink that is never idle gets no call of Watch
		return nil
	})
	if err != nil {
		return err
	}
	p.compareSources(ctx)
	return nil
}

// checkApplied acquires a session, and checks whether the batch has been applied. If so, it makes
// the batch durable, because the process that committed the batch may have died before the sync. If
// not, it leaves the transaction open for the rows, unless it has locked the lane's row on a
// server.
func (a *attempt) checkApplied(ctx context.Context) (applied bool, err error) {
	lg := a.ledger
	seq := a.batch.ID.Seq
	known := a.sink.progress.known()
	var status ledger.BatchStatus
	a.session, err = a.sink.conns.start(ctx, lg, func(n *session) error {
		if err := n.conn.Begin(ctx); err != nil {
			return err
		}
		return n.conn.Step(ctx, "look", func(ctx context.Context, tx Tx) (err error) {
			status, err = lg.Look(ctx, tx, known, seq)
			return err
		})
	})
	if err != nil {
		return false, err
	}
	a.inTransaction = status.InTransaction
	if !status.IsApplied() {
		return false, nil
	}
	err = a.step(ctx, "confirm", func(ctx context.Context, tx Tx) error { return lg.Confirm(ctx, tx, known, status) })
	if err != nil {
		return true, err
	}
	a.sink.progress.noteApplied(seq)
	return true, nil
}

// prepare writes the rows in a transaction, and leaves the transaction open. On a server, it
// restarts the transaction in four cases. After a bad row, it restarts in careful mode. After a
// deadlock, it takes an exclusive lock. If a table or a column is missing, it creates the table or
// column first. If one of several tables fails, it refuses that table's records. The last two cases
// also apply to a database file. The definition cache and pipelined writes are optimizations, and
// if one of them fails, prepare restarts without it.
func (a *attempt) prepare(ctx context.Context) (*pass, error) {
	for restarts := 0; ; restarts++ {
		p := &pass{attempt: a, tables: map[string]binding{}, byStoredName: map[string]binding{}, fillers: map[*Table]*planning.Filler{}}
		p.writer = writer.New(a.layout, writer.Options{
			Careful: a.careful, Drops: a.batch.DropsRefused, Pipelines: !a.careful && !a.unpipelined,
		})
		err := p.run(ctx)
		if err == nil {
			a.sink.careful.Store(p.badRows)
			return p, nil
		}
		misfit, ofTable := errors.AsType[*writer.TableError](err)
		switch {
		case ofTable && a.isolatesTables() && a.incompatible[misfit.Table] == nil:
			a.incompatible[misfit.Table] = misfit.Reason
			restarts-- // this happens at most once per table
		case errors.Is(err, errSuperseded):
			restarts-- // this happens at most once per record
		case errors.Is(err, errStale):
			a.bypassesCache = true
			restarts-- // this happens at most once per attempt
		case errors.Is(err, writer.ErrPipeline):
			a.unpipelined = true
			restarts-- // this happens at most once per attempt
		case errors.Is(err, writer.ErrCareful):
			a.careful = true
		case Deadlock.Is(err):
			a.sink.exclusive.Store(true)
		case !errors.Is(err, planning.ErrUndefined):
			return nil, err
		}
		if restarts == maxRestarts {
			return nil, err
		}
		undefined := errors.Is(err, planning.ErrUndefined) || a.hasGrownFile()
		if err = a.rollBack(ctx); err == nil && undefined {
			a.bypassesCache = true
			err = a.defineTables(ctx)
		}
		if err != nil {
			return nil, err
		}
	}
}

// rollBack rolls back the transaction of a pass. For a database file, it then begins a new
// transaction, because tables are changed inside a transaction there.
func (a *attempt) rollBack(ctx context.Context) error {
	err := a.step(ctx, "rollback", func(ctx context.Context, tx Tx) error {
		if server, ok := tx.(ServerTx); ok {
			return server.Rollback(ctx)
		}
		return tx.Exec(ctx, `ROLLBACK`)
	})
	a.inTransaction = !a.layout.Traits.Server
	if err != nil || !a.inTransaction {
		return err
	}
	return a.session.conn.Begin(ctx)
}

// commit locks the lane's row, checks it again, adds the batch to the ledger and commits. It does
// so even for a batch without rows, because an idle table would otherwise look as if it had been
// restored from a backup.
func (a *attempt) commit(ctx context.Context, rows int64) error {
	lg := a.ledger
	seq := a.batch.ID.Seq
	known := a.sink.progress.known()
	batch := ledger.Entry{Seq: seq, Rows: rows, Positions: a.batch.StoredPositions()}
	err := a.step(ctx, "ledger", func(ctx context.Context, tx Tx) error {
		return lg.Enter(ctx, tx, known, batch)
	})
	if err != nil {
		return err
	}
	if err := a.step(ctx, "commit", func(ctx context.Context, tx Tx) error { return tx.Commit(ctx) }); err != nil {
		return err
	}
	a.sink.progress.noteCommitted(seq)
	return nil
}

// resolveLostCommit determines the outcome of a commit whose connection broke. It reads the ledger
// on another connection, which may reach a different server. If that connection breaks too, the
// next attempt determines the outcome.
func (a *attempt) resolveLostCommit(ctx context.Context, lost error) error {
	a.abandon()
	a.sink.progress.noteFailed(a.batch.ID.Seq) // so that checkApplied waits for the commit
	applied, err := a.checkApplied(ctx)
	if applied || (err != nil && !Lost.Is(err)) {
		return err
	}
	return lost
}

// checkRewrites makes a repeated attempt fail at once while a table is being rewritten. The attempt
// would otherwise occupy a connection until its wait for the table's lock times out.
func (a *attempt) checkRewrites(ctx context.Context) error {
	changer := a.sink.changer
	if !changer.MayAwaitRewrite(a.batch.ID.Seq) {
		return nil
	}
	if err := changer.CheckOwnRewrite(); err != nil {
		return err
	}
	return a.step(ctx, "", changer.CheckRewrites)
}
