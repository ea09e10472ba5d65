package alter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/internal/record"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// maxSmallTable is the size in bytes, including indexes, up to which the sink rewrites a table even
// if rewriteTables is not set.
const maxSmallTable = 32 << 20

// minInterrupted is how long a statement must have run before the sink's timeout marks it as too
// slow.
const minInterrupted = time.Second

// change is a [planning.Change] that a run attempts.
type change struct {
	*planning.Change
	// obstacle is nil unless the change was attempted and could not be made.
	obstacle *obstacle
}

func toAttempt(wanted []*planning.Change) []*change {
	changes := make([]*change, len(wanted))
	for i, c := range wanted {
		changes[i] = &change{Change: c}
	}
	return changes
}

// run is one attempt to alter one table.
type run struct {
	changer *Changer
	layout  *sqlmodel.Layout
	ledger  *ledger.Lane
	tx      sqlmodel.Tx
	// table has the definition on which the changes are based.
	table   *sqlmodel.Table
	changes []*change
	// first is the position of the first record that the attempt delivers.
	first record.Slot
	// dropsRefused is [record.Batch.DropsRefused].
	dropsRefused bool

	// server and history are nil unless tx is a LiveAlterer.
	server  sqlmodel.LiveAlterer
	history *history
	// forRewrite lists the changes that are left to a full rewrite.
	forRewrite []*change
}

// apply makes the changes that are possible now. It fails if the batch has to wait for a change
// that was not possible. changed is true if the table no longer has the definition on which the
// changes are based.
func (r *run) apply(ctx context.Context) (changed bool, err error) {
	change := func() (err error) {
		changed, err = r.tryAll(ctx)
		return err
	}
	if r.server, _ = r.tx.(sqlmodel.LiveAlterer); r.server != nil {
		err = r.server.LockAlterations(ctx, r.table.Name, change)
	} else {
		err = lockDefinitions(ctx, r.tx, change)
	}
	if err != nil {
		return false, err
	}
	if len(r.forRewrite) > 0 {
		if changed {
			return true, nil // the rewrite needs a survey of the new definition
		}
		r.changer.startRewrite(r.ledger, r.table, r.forRewrite)
	}
	return changed, r.judge()
}

// tryAll attempts the changes. The caller must hold the lock for alterations. An obstacle is not
// returned as an error, so that the other changes and the history are committed.
func (r *run) tryAll(ctx context.Context) (changed bool, err error) {
	t := r.table
	if err := r.loadHistory(ctx); err != nil {
		return false, err
	}
	now, err := r.tx.Describe(ctx, t.Name)
	if err != nil || !sqlmodel.SameDefinition(now, t.Stored) {
		return true, err // the survey is out of date
	}
	t.Stored = now // a column's comment or collation may have changed
	began := time.Now()
	for _, c := range r.changes {
		if changed && time.Since(began) > sqlmodel.AlterTimeLimit {
			break // commit, so that the table's other users get their turn
		}
		if c.obstacle, err = r.try(ctx, c); err != nil {
			return false, fmt.Errorf("%s: %w", c.description(), err)
		}
		if c.obstacle == nil {
			changed = true
			r.changer.obstacles.remove(t.Name, c.Subject())
			r.logMade(c)
		}
	}
	if r.server != nil {
		if err := r.ledger.Notes().SaveHistory(ctx, r.tx, r.history.History); err != nil {
			return false, err
		}
	}
	if !changed {
		return false, nil
	}
	now, err = r.tx.Describe(ctx, t.Name)
	return !sqlmodel.SameDefinition(now, t.Stored), err
}

// loadHistory reads the table's history on a server. It fails while the table is being rewritten.
func (r *run) loadHistory(ctx context.Context) (err error) {
	if r.server == nil {
		return nil
	}
	if r.history, err = readHistory(ctx, r.tx, r.changer.store, r.table.Name); err != nil {
		return err
	}
	switch running, err := r.history.isRewriting(ctx, r.server); {
	case err != nil:
		return err
	case running:
		return errRewriting(r.table.Name)
	}
	r.history.endRewrite(false)
	return nil
}

func (r *run) logMade(c *change) {
	switch {
	case c.Index != nil:
		r.layout.Logger.Info("created a unique index on the key of the change events", "table", r.table.Name, "statement", c.IndexSQL)
	case c.Stored == nil:
		r.layout.Logger.Info("added a column to the table", "table", r.table.Name, "statement", r.tx.AddSQL(r.table, c.Column))
	default:
		r.layout.Logger.Info("widened a column of the table", "table", r.table.Name, "column", c.Column.Name, "type", c.Column.SQL)
	}
}

// try makes one change, or returns what prevents it.
func (r *run) try(ctx context.Context, c *change) (*obstacle, error) {
	if r.server == nil {
		return obstacleOf(r.alterPlainly(ctx, c))
	}
	h := r.history
	id := c.ID()
	if known, found := r.changer.obstacles.find(r.table.Name, c.Subject()); found && known.id == id {
		if known.kind == rejected && !known.isDue() { // each attempt takes the table's lock
			return &known, nil
		}
		if known.kind == interrupted && !slices.Contains(h.Slow, id) {
			h.Slow = remember(h.Slow, id)
		}
	}
	assessment, err := r.server.Assess(ctx, &c.Alteration)
	if err != nil {
		return nil, err
	}
	if o := obstacleIn(&assessment); o != nil {
		return o, nil
	}
	scope, costly := h.scopeFor(&assessment)
	if slices.Contains(h.Slow, id) {
		return r.leaveToRewrite(c, costly), nil
	}
	if h.pause(time.Now()) > 0 {
		return r.lockObstacle(), nil
	}
	switch err := r.alterLive(ctx, c, scope); {
	case err == nil:
		h.clearLockTimeouts()
		return nil, nil
	case errors.Is(err, sqlmodel.ErrNeedsRewrite):
		return r.leaveToRewrite(c, costly), nil
	case errors.Is(err, sqlmodel.ErrTooSlow):
		h.Slow = remember(h.Slow, id)
		return r.leaveToRewrite(c, reasonSlow), nil
	case errors.Is(err, sqlmodel.ErrTableBusy), sqlmodel.LockWait.Is(err):
		h.noteLockTimeout(time.Now(), errors.Is(err, sqlmodel.ErrTableBusy))
		return r.lockObstacle(), nil
	default:
		return obstacleOf(err)
	}
}

// alterLive runs the statement for one change. If the sink's timeout interrupts the statement,
// alterLive remembers that in memory, because the connection is then closed and only the next
// attempt can add the change to the history.
func (r *run) alterLive(ctx context.Context, c *change, scope sqlmodel.Scope) error {
	began := time.Now()
	err := r.alterServer(ctx, scope, c)
	if err != nil && errors.Is(context.Cause(ctx), context.DeadlineExceeded) && time.Since(began) >= minInterrupted {
		r.changer.obstacles.put(r.table.Name, c.Subject(), obstacle{kind: interrupted, id: c.ID()})
	}
	return err
}

// alterPlainly makes a change in a database file, or on a server whose dialect does not implement
// [sqlmodel.LiveAlterer].
func (r *run) alterPlainly(ctx context.Context, c *change) error {
	if c.Index != nil {
		return r.indexPlainly(ctx, c)
	}
	if c.Stored == nil {
		return r.tx.Define(ctx, r.tx.AddSQL(r.table, c.Column))
	}
	if widener, ok := r.tx.(sqlmodel.Widener); ok {
		return widener.Widen(ctx, r.table, c.Column)
	}
	return sqlmodel.Misfit.Mark(errors.ErrUnsupported)
}

// obstacleOf turns an error that would recur into an obstacle.
func obstacleOf(err error) (*obstacle, error) {
	switch {
	case errors.Is(err, sqlmodel.ErrAlterDenied):
		return &obstacle{kind: denied, reason: sqlmodel.ErrAlterDenied.Error()}, nil
	case sqlmodel.Misfit.Is(err):
		return &obstacle{kind: rejected, reason: fmt.Sprintf("the change was rejected (%v)", err)}, nil
	}
	return nil, err
}

// obstacleIn returns the obstacle that an assessment has found in the catalog, or nil.
func obstacleIn(a *sqlmodel.Assessment) *obstacle {
	switch {
	case a.Denied:
		return &obstacle{kind: denied, reason: sqlmodel.ErrAlterDenied.Error()}
	case a.Dependent != "":
		return &obstacle{kind: dependent, reason: a.Dependent + " depends on the column's type"}
	}
	return nil
}

// The reasons for which the sink does not start a rewrite.
const (
	reasonLarge  = "that would rewrite a large table and block other sessions in the meantime"
	reasonSlow   = "an earlier attempt to rewrite the table took too long"
	reasonFailed = "the rewrite of the table failed or was interrupted, and is not repeated"
)

// scopeFor returns how much work a change may cause without the rewriteTables setting, and the
// reason for that limit.
func (h *history) scopeFor(a *sqlmodel.Assessment) (scope sqlmodel.Scope, reason string) {
	switch {
	case len(h.Slow) > 0:
		return sqlmodel.CatalogOnly, reasonSlow
	case a.TableBytes > maxSmallTable:
		return sqlmodel.CatalogOnly, reasonLarge
	}
	return sqlmodel.BriefRewrite, ""
}

// leaveToRewrite handles a change that only a full rewrite can make.
func (r *run) leaveToRewrite(c *change, reason string) *obstacle {
	switch {
	case r.history.hasStartedRewrite(c.ID()):
		return &obstacle{kind: tooCostly, reason: reasonFailed}
	case !r.layout.Target.RewriteTables:
		return &obstacle{kind: tooCostly, reason: reason}
	case r.history.pause(time.Now()) > 0:
		return r.lockObstacle()
	}
	r.forRewrite = append(r.forRewrite, c)
	return &obstacle{kind: rewriting}
}

func (r *run) lockObstacle() *obstacle {
	now := time.Now()
	o := &obstacle{kind: busy, reason: "another transaction, such as a backup, holds a lock on the table", retryAt: now.Add(r.history.pause(now))}
	if !o.retryAt.After(now) {
		o.kind = contended
	}
	return o
}
