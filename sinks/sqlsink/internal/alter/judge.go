package alter

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"forebay/internal/base/hint"
	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/noticeboard"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// judge decides what happens to the values whose column could not be added or widened, and warns
// about them. It returns an error if the batch has to wait.
func (r *run) judge() (wait error) {
	failed := slices.DeleteFunc(slices.Clone(r.changes), func(c *change) bool { return c.obstacle == nil })
	for _, c := range failed {
		c.obstacle.bypassed = r.fitsInRest(c)
		if err := r.waitFor(c); err != nil {
			wait = cmp.Or(wait, err)
		} else if c.obstacle.isLasting() {
			r.warnOfLasting(c)
		}
	}
	for _, c := range failed {
		o := *c.obstacle
		o.id = c.ID()
		o.column = c.Column.Name
		if !o.isLasting() { // later batches may skip their survey only after a warning was raised
			o.bypassed = o.bypassed && wait == nil && !c.Optional
		}
		if o.bypassed && !o.isLasting() {
			r.warnOfDiverted(c)
		}
		r.changer.obstacles.put(r.table.Name, c.Subject(), o)
	}
	return wait
}

// fitsInRest reports whether the rest column may store the values that need a change. If a lock is
// the only obstacle, the rest column may do so only if a rewind can later move the values into
// their own column.
func (r *run) fitsInRest(c *change) bool {
	l := r.layout
	column := c.Column
	var fits bool
	if c.Stored != nil {
		fits = planning.UsesRest(l, r.table, sqlmodel.ColumnNamed(r.table, column.Name))
	} else {
		isInternal := column.MarksDeleted || sqlmodel.IsRest(column)
		isNeeded := column.NotNull() || column.Version || isInternal
		hasRest := l.HasFields && l.Rest != nil
		if hasRest && !isNeeded {
			fits = sqlmodel.BindingOf(column).Cell == 0 || r.awaitsValue(column)
		}
	}
	if !fits || c.obstacle.isLasting() {
		return fits
	}
	// A later change event may omit a large value because it is unchanged, which would erase the
	// value from the rest column.
	isNumber := column.Class == typed.Int || column.Class == typed.Float
	isSmall := isNumber || column.Class == typed.Bool || column.Class.IsTemporal()
	mayBeOmitted := l.HasChanges && l.Target.Mode == sqlmodel.Upsert && !isSmall
	return c.obstacle.kind == busy && r.isReplaceable(column) && !mayBeOmitted
}

// awaitsValue applies [planning.AwaitsValue] to the column as the mapping declares it, because the
// survey has already given c a type.
func (r *run) awaitsValue(c *sqlmodel.Column) bool {
	return planning.AwaitsValue(r.layout, &r.layout.Columns[sqlmodel.BindingOf(c).Cell-1])
}

// isReplaceable reports whether a rewind would overwrite both the given column and the rest column.
func (r *run) isReplaceable(c *sqlmodel.Column) bool {
	target := &r.layout.Target
	isPreserved := func(name string) bool {
		i := sqlmodel.LookUp(r.table, name)
		return i >= 0 && (r.table.Columns[i].Name == c.Name || sqlmodel.IsRest(&r.table.Columns[i]))
	}
	return target.Mode != sqlmodel.Accumulate && !target.IgnoreDuplicates && !slices.ContainsFunc(target.Preserve, isPreserved)
}

// waitFor returns the error with which the batch waits for a change, or nil if the batch can be
// delivered without that change. A record is never refused because of a lock, and never dropped
// because of a change that only needs an operator's consent.
func (r *run) waitFor(c *change) error {
	o := c.obstacle
	needsConsent := o.kind == denied || o.kind == tooCostly
	wouldDropWithoutConsent := needsConsent && r.dropsRefused
	mayRefuse := c.Stored != nil && o.isLasting() && !wouldDropWithoutConsent
	switch {
	case o.kind == rewriting:
		return errRewriting(r.table.Name)
	case o.bypassed, c.Optional && o.kind != contended, mayRefuse:
		return nil
	}
	err := fmt.Errorf("%s failed, because %s. The batch will be retried; to make the change yourself, %s", c.description(), o.reason, r.advice(c))
	switch {
	case o.kind == contended:
		return sqlmodel.LockWait.Mark(err)
	case o.kind == rejected, c.Index != nil && o.isLasting(): // a table without a key must not stop other tables
		return sqlmodel.Misfit.Mark(err)
	}
	return err
}

// description names the change in a message, for example: adding column "a".
func (c *change) description() string {
	if c.Index != nil {
		return "creating a unique index on the event's key"
	}
	if c.Stored == nil {
		return fmt.Sprintf("adding column %q", c.Column.Name)
	}
	return fmt.Sprintf("widening column %q to %s", c.Column.Name, c.Column.SQL)
}

// advice tells the operator how to make a change by hand. The text ends with the statement, so that
// the statement is easy to copy.
func (r *run) advice(c *change) string {
	var advice string
	switch {
	case c.Index != nil:
		advice = "run " + c.IndexSQL
	case c.Stored == nil:
		advice = "run " + r.tx.AddSQL(r.table, c.Column)
	default:
		advice = planning.AlterAdvice(r.layout, r.table, c.Stored, c.Column.SQL)
	}
	switch o := c.obstacle; {
	case o.kind == tooCostly && o.reason != reasonFailed:
		return "set rewriteTables = true, or " + advice
	case o.kind == denied:
		return "grant that permission, or " + advice
	case o.kind == dependent:
		return "drop that object, and " + advice
	}
	return advice
}

// rewindCommand returns the command that moves a column's values out of the rest column, or "" if a
// rewind cannot replace the affected rows.
func (r *run) rewindCommand(c *sqlmodel.Column, to string) string {
	findsRows := r.table.Mode != sqlmodel.Insert || r.layout.OriginIn(r.table.Columns).HasOffsets()
	if !findsRows || !r.isReplaceable(c) {
		return ""
	}
	return "`forebay sinks rewind " + hint.Word(r.ledger.Identity().Sink) + " --to " + to + " --apply`"
}

func (r *run) warnOfLasting(c *change) {
	o := c.obstacle
	name := c.Column.Name
	f := planning.Finding{Code: notice.AlterFailed, Column: name, Next: "To change the table, " + r.advice(c)}
	if o.kind == denied || o.kind == dependent {
		f.Code = notice.AlterBlocked
	}
	if c.Stored == nil {
		f.Text = fmt.Sprintf("has no column %q, and the sink did not add it, because %s. ", name, o.reason)
	} else {
		f.Text = fmt.Sprintf("has a narrower type than its source in column %q, and the sink did not widen it, because %s. ", name, o.reason)
	}
	if o.bypassed {
		f.Text += fmt.Sprintf("The affected values are stored in %q", r.layout.Rest.Name)
		if command := r.rewindCommand(c.Column, "oldest"); command != "" {
			f.Text += "; after the change, " + command + " moves them into the column"
		}
	} else {
		f.Text += "Records with values that do not fit are not delivered"
	}
	subject := notice.Subject{Table: r.table.Name, Column: name}
	r.changer.board.Set().End(func(old notice.Lasting) bool {
		advisesAlteration := old.Code == notice.ColumnTooNarrow || old.Code == notice.AlterBlocked || old.Code == notice.AlterFailed
		return advisesAlteration && old.Subject == subject && old.Code != f.Code
	})
	r.changer.board.Warn(r.table.Name, r.table.Stored, f)
}

func (r *run) warnOfDiverted(c *change) {
	column := c.Column.Name
	r.changer.board.WarnOfDiverted(r.table, column, r.first, func(since time.Time) planning.Finding {
		f := planning.Finding{Code: notice.ValuesDiverted, Column: column, Next: "The sink makes the change once the lock is released"}
		f.Text = fmt.Sprintf("has values of column %q in %q, because another transaction held a lock on the table when the sink had to change that column",
			column, r.layout.Rest.Name)
		// Whole minutes let the status merge the warnings of several lanes.
		to := since.UTC().Truncate(time.Minute).Format(time.RFC3339)
		if command := r.rewindCommand(c.Column, to); command != "" {
			f.Next += ". After that, " + command + " moves the values into the column"
		}
		return f
	})
}

// EndUnblocked ends the notices about blocked changes if the missing privilege has been granted or
// the dependent object has been dropped. It has to ask the server, because the table's definition
// shows neither event.
func (ch *Changer) EndUnblocked(ctx context.Context, server sqlmodel.LiveAlterer, table *planning.Evidence, blocked []notice.Lasting) error {
	for _, n := range blocked {
		if n.Subject.Table != table.Name || noticeboard.HasFixed(table, n) {
			continue
		}
		column := n.Subject.Column
		found, err := server.Assess(ctx, &sqlmodel.Alteration{Table: table.Planned(), Column: &sqlmodel.Column{Name: column}, Stored: sqlmodel.FindStored(table.Stored, column)})
		if sqlmodel.IsTransient(ctx, err) {
			return err
		}
		if err == nil && obstacleIn(&found) == nil && !found.MayBeDenied {
			ch.board.Set().End(func(other notice.Lasting) bool { return other == n })
			ch.obstacles.removeColumn(table.Name, column)
		}
	}
	return nil
}
