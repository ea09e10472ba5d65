package sqlsink

import (
	"context"
	"errors"
	"fmt"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/planning"
)

// changer creates and alters the tables of one lane, and remembers what has prevented a change. It is
// safe for concurrent use.
type changer struct {
	layout *model.Layout
	store  store
	board  *board
	ask    asker

	obstacles obstacleSet
	rewriter  rewriter
}

// asker runs op on a new connection, outside a transaction. No leader may evict that connection.
type asker func(ctx context.Context, op func(context.Context, Tx) error) error

// newChanger returns the changer of a lane. It raises its warnings on notices, and runs full rewrites
// through ask.
func newChanger(l *model.Layout, notices *board, ask asker) *changer {
	return &changer{layout: l, store: newStore(l), board: notices, ask: ask}
}

// StopRewrite ends the goroutine of a full rewrite, and leaves a running statement to the server.
func (ch *changer) StopRewrite() { ch.rewriter.stop() }

// alterRequest describes the changes that one table needs.
type alterRequest struct {
	// Table has the definition on which the changes are based, and the new columns.
	Table   *Table
	Changes []*planning.Change
	// First is the position of the first record that the attempt delivers.
	First record.Slot
	// DropsRefused is [record.Batch.DropsRefused].
	DropsRefused bool
}

// Apply creates the table if it is not stored, and otherwise makes the changes that are possible now. It
// fails if the batch has to wait for one of the others. changed is true if the table no longer has the
// definition on which the request is based. On a server, tx must have no open transaction.
func (ch *changer) Apply(ctx context.Context, tx Tx, lg *ledger, request alterRequest) (changed bool, err error) {
	if t := request.Table; t.Stored == nil {
		return true, lockDefinitions(ctx, tx, func() error { return ch.create(ctx, tx, t) })
	}
	run := &alterRun{
		changer: ch, layout: ch.layout, ledger: lg, tx: tx,
		table: request.Table, changes: toAttempt(request.Changes), first: request.First, dropsRefused: request.DropsRefused,
	}
	return run.apply(ctx)
}

// Define creates a table of the mapping's columns on a server, or adds the missing ones.
func (ch *changer) Define(ctx context.Context, tx Tx, lg *ledger, name string, stored *Stored) error {
	if _, isLive := tx.(LiveAlterer); stored == nil || !isLive {
		return defineTable(ctx, ch.layout, tx, name, stored)
	}
	t, statements, err := planning.Plan(ch.layout, tx, name, stored)
	if err != nil || len(statements) == 0 {
		return err
	}
	_, err = ch.Apply(ctx, tx, lg, alterRequest{Table: t, Changes: planning.Additions(t)})
	return err
}

// ReadyTable implements [tableKeeper].
func (ch *changer) ReadyTable(ctx context.Context, tx Tx, lg *ledger, stored *Stored) error {
	name := ch.layout.Target.Table
	t, err := bindTable(ctx, ch.layout, tx, name, stored)
	if errors.Is(err, planning.ErrUndefined) && ch.layout.HasFields {
		return nil // a batch tells the types
	}
	if errors.Is(err, planning.ErrUndefined) {
		if err := tx.Commit(ctx); err != nil {
			return err
		}
		if err = ch.Define(ctx, tx, lg, name, stored); err == nil {
			return planning.ErrUndefined
		}
	}
	if server, ok := tx.(ServerTx); ok && err == nil {
		err = server.Try(ctx, t)
	}
	if Misfit.Is(err) && ch.layout.HasFields {
		return sinks.Permanent(fmt.Errorf("the table is incompatible with the sink: %w", err))
	}
	if Misfit.Is(err) {
		return sinks.Permanent(fmt.Errorf("the table is incompatible with the sink, whose columns are %s: %w", ch.layout.ColumnNames(), err))
	}
	return err
}

func (ch *changer) create(ctx context.Context, tx Tx, t *Table) error {
	if stored, err := tx.Describe(ctx, t.Name); stored != nil || err != nil {
		return err // another lane or another spelling of the name was faster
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

// lockDefinitions keeps other lanes from changing a table between a look at it and its change. A
// file has only one writer anyway.
func lockDefinitions(ctx context.Context, tx Definer, change func() error) error {
	if locker, ok := tx.(DefinitionLocker); ok {
		return locker.LockDefinitions(ctx, change)
	}
	return change()
}
