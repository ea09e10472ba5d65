package alter

import (
	"context"
	"errors"
	"fmt"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/noticeboard"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Changer creates and alters the tables of one lane, and remembers what has prevented a change. It is
// safe for concurrent use.
type Changer struct {
	layout *sqlmodel.Layout
	store  ledger.Store
	board  *noticeboard.Board
	ask    Asker

	obstacles obstacleSet
	rewriter  rewriter
}

// Asker runs op on a new connection, outside a transaction. The connection must be one that a new
// leader does not terminate when it claims the lane.
type Asker func(ctx context.Context, op func(context.Context, sqlmodel.Tx) error) error

// New returns the changer of a lane. The changer posts its warnings to notices, and runs full
// rewrites through ask.
func New(l *sqlmodel.Layout, notices *noticeboard.Board, ask Asker) *Changer {
	return &Changer{layout: l, store: ledger.NewStore(l), board: notices, ask: ask}
}

// StopRewrite ends the goroutine of a full rewrite and waits for it. A statement that is already
// running continues on the server.
func (ch *Changer) StopRewrite() { ch.rewriter.stop() }

// Request describes the changes that one table needs.
type Request struct {
	// Table has the definition on which the changes are based, and the new columns.
	Table   *sqlmodel.Table
	Changes []*planning.Change
	// First is the position of the first record that the attempt delivers.
	First record.Slot
	// DropsRefused is [record.Batch.DropsRefused].
	DropsRefused bool
}

// Apply creates the table if it does not exist, and otherwise makes the changes that are possible
// now. It fails if the batch has to wait for a change that was not possible. changed is true if the
// table no longer has the definition on which the request is based. On a server, tx must have no
// open transaction.
func (ch *Changer) Apply(ctx context.Context, tx sqlmodel.Tx, lg *ledger.Lane, request Request) (changed bool, err error) {
	if t := request.Table; t.Stored == nil {
		return true, lockDefinitions(ctx, tx, func() error { return ch.create(ctx, tx, t) })
	}
	run := &run{
		changer: ch, layout: ch.layout, ledger: lg, tx: tx,
		table: request.Table, changes: toAttempt(request.Changes), first: request.First, dropsRefused: request.DropsRefused,
	}
	return run.apply(ctx)
}

// Define creates a table with the mapping's columns on a server, or adds the missing columns to an
// existing table.
func (ch *Changer) Define(ctx context.Context, tx sqlmodel.Tx, lg *ledger.Lane, name string, stored *sqlmodel.Stored) error {
	if _, isLive := tx.(sqlmodel.LiveAlterer); stored == nil || !isLive {
		return define(ctx, ch.layout, tx, name, stored)
	}
	t, statements, err := planning.Plan(ch.layout, tx, name, stored)
	if err != nil || len(statements) == 0 {
		return err
	}
	_, err = ch.Apply(ctx, tx, lg, Request{Table: t, Changes: planning.Additions(t)})
	return err
}

// ReadyTable implements [ledger.TableKeeper].
func (ch *Changer) ReadyTable(ctx context.Context, tx sqlmodel.Tx, lg *ledger.Lane, stored *sqlmodel.Stored) error {
	name := ch.layout.Target.Table
	t, err := Bind(ctx, ch.layout, tx, name, stored)
	if errors.Is(err, planning.ErrUndefined) && ch.layout.HasFields {
		return nil // the column types will come from the records of a batch
	}
	if errors.Is(err, planning.ErrUndefined) {
		if err := tx.Commit(ctx); err != nil {
			return err
		}
		if err = ch.Define(ctx, tx, lg, name, stored); err == nil {
			return planning.ErrUndefined
		}
	}
	if server, ok := tx.(sqlmodel.ServerTx); ok && err == nil {
		err = server.Try(ctx, t)
	}
	if sqlmodel.Misfit.Is(err) && ch.layout.HasFields {
		return sinks.Permanent(fmt.Errorf("the table is incompatible with the sink: %w", err))
	}
	if sqlmodel.Misfit.Is(err) {
		return sinks.Permanent(fmt.Errorf("the table is incompatible with the sink, whose columns are %s: %w", ch.layout.ColumnNames(), err))
	}
	return err
}

func (ch *Changer) create(ctx context.Context, tx sqlmodel.Tx, t *sqlmodel.Table) error {
	if stored, err := tx.Describe(ctx, t.Name); stored != nil || err != nil {
		return err // already created by another lane, or under another spelling of the name
	}
	if err := warnOfNamesake(ctx, ch.layout, tx, t.Name); err != nil {
		return err
	}
	if ch.layout.Traits.Server { // a dropped table of this name may have left a history
		if err := ch.store.Notes().DeleteHistory(ctx, tx, t.Name); err != nil {
			return err
		}
	}
	statement := tx.CreateSQL(t)
	if err := tx.Define(ctx, statement); err != nil {
		return fmt.Errorf("creating the table: %w; an administrator can create it instead with: %s", err, statement)
	}
	ch.layout.Logger.Info("created a table", "table", t.Name, "statement", statement)
	return nil
}

// lockDefinitions runs change under a lock that prevents other lanes from altering a table after
// change has inspected it. A database file has only one writer, so it needs no lock.
func lockDefinitions(ctx context.Context, tx sqlmodel.Definer, change func() error) error {
	if locker, ok := tx.(sqlmodel.DefinitionLocker); ok {
		return locker.LockDefinitions(ctx, change)
	}
	return change()
}
