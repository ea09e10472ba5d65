package sqlsink

import (
	"context"
	"errors"
	"slices"
	"strings"

	"forebay/internal/base/hint"
	"forebay/internal/base/preflight"
	"forebay/sinks/internal/connpool"
	"forebay/sinks/internal/rights"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

var _ preflight.Checker = ServerSink{}

// HostsAndDatabase returns the server addresses and the database that the sink connects to, without
// credentials. It does not contact a server, and returns no hosts if they are unknown.
func (s ServerSink) HostsAndDatabase() (hosts []string, database string) {
	if server, ok := s.layout.Dialect.(rights.Server); ok {
		return server.HostsAndDatabase()
	}
	return nil, ""
}

// Preflight checks authentication, tables and privileges, for `forebay validate --connect`.
func (s ServerSink) Preflight(ctx context.Context, r preflight.Request, report preflight.Report) {
	about := report.About("%s", s.layout.Traits.Where)
	if hosts, database := s.HostsAndDatabase(); len(hosts) > 0 {
		about = report.About("database %q at %s", database, hosts[0])
	}
	err := s.conns.ask(ctx, func(ctx context.Context, tx Tx) error {
		if preflight.PreparationOf(r) != nil {
			return s.prepare(ctx, tx, r)
		}
		asker, ok := tx.(rights.Asker)
		if !ok {
			about.Uncheckedf("authentication succeeded, but the user's privileges cannot be checked")
			return nil
		}
		c := &serverCheck{
			tableCheck: tableCheck{layout: s.layout, store: s.store, tx: tx, request: r, report: report},
			asker:      asker, setup: "run `forebay sinks ddl " + hint.Word(r.Sink) + "` to print the SQL statements for an administrator",
		}
		if asker.CheckDatabase(ctx, about, c.setup) {
			c.checkLedger(ctx)
			c.eachTable(ctx, c.checkTable)
			s.hazards.Check(ctx, tx, r, report)
		}
		return nil
	})
	if errors.Is(err, connpool.ErrExhausted) {
		about.Uncheckedf("the time limit was reached while other sinks of this database were being checked")
	} else if err != nil {
		about.Fail(err)
	}
}

// ConnectionLimits returns the server's limits that apply to the sink's pool. It returns none if
// the sink has no [Pooler].
func (s ServerSink) ConnectionLimits(ctx context.Context) (limits []ConnectionLimit, err error) {
	if s.conns.member.pooler == nil {
		return nil, nil
	}
	err = s.conns.askBriefly(ctx, func(ctx context.Context, tx Tx) (err error) {
		limits, err = tx.(PooledTx).ConnectionLimits(ctx)
		return err
	})
	return limits, err
}

// PreflightTables compares the tables of a database file with the settings. It only reads.
func (s *Sink) PreflightTables(ctx context.Context, tx Tx, r preflight.Request, report preflight.Report) {
	if preflight.PreparationOf(r) != nil {
		if err := s.prepare(ctx, tx, r); err != nil {
			report.About("database %s", s.layout.Traits.Where).Fail(err)
		}
		return
	}
	c := &tableCheck{layout: s.layout, store: s.store, tx: tx, request: r, report: report}
	c.eachTable(ctx, func(ctx context.Context, name string, about preflight.Subject) {
		stored, err := tx.Describe(ctx, name)
		switch {
		case err != nil:
			about.Fail(err)
		case stored != nil:
			c.checkFit(ctx, name, stored, about)
		case c.mayBeMissing(ctx, name, about):
			about.OKf("does not exist yet; the sink will create it")
		}
	})
	s.hazards.Check(ctx, tx, r, report)
}

// tableCheck compares tables with the settings.
type tableCheck struct {
	layout  *sqlmodel.Layout
	store   ledger.Store
	tx      Tx
	request preflight.Request
	report  preflight.Report
}

// eachTable calls check for each table whose name is known without a record.
func (c *tableCheck) eachTable(ctx context.Context, check func(context.Context, string, preflight.Subject)) {
	var o SetupOptions
	if c.layout.Pattern != nil {
		o.Topics = c.request.Topics()
	}
	tables := setupTables(c.layout, o)
	if len(tables) == 0 {
		c.report.About("table %q", c.layout.Target.Table).Uncheckedf("the table names depend on the records, so the tables cannot be checked in advance")
	}
	for _, name := range tables {
		about := c.report.About("table %q", name)
		if err := c.layout.CheckTableName(name); err != nil {
			about.Failf("%v: correct the table setting", err)
			continue
		}
		if c.mayClaim(ctx, name, about) {
			check(ctx, name, about)
		}
		if ctx.Err() != nil {
			return
		}
	}
}

// mayBeMissing reports whether the sink would create a missing table. If not, it adds the reason to
// the report.
func (c *tableCheck) mayBeMissing(ctx context.Context, name string, about preflight.Subject) bool {
	unowned := c.store.CheckOwned(ctx, c.tx)
	if unowned != nil {
		if err := c.store.RefuseNamesake(ctx, c.tx); err != nil {
			about.Fail(err)
			return false
		}
	}
	if !c.layout.Target.Create {
		about.Failf("does not exist and create = false: correct the table setting, create the table, or set create = true")
		return false
	}
	if unowned != nil || name != c.layout.Target.Table {
		return true
	}
	if awaited, err := c.store.Notes().IsAwaited(ctx, c.tx); awaited || err != nil {
		return true
	}
	about.Failf("no longer exists, and the rows delivered to it are missing: restore the table, or run `forebay status` to see the other options")
	return false
}

// checkFit reports whether a stored table has the columns and the key that the sink needs.
func (c *tableCheck) checkFit(ctx context.Context, name string, stored *Stored, about preflight.Subject) {
	if c.request.NoColumns {
		about.Uncheckedf("exists, but cannot be checked because the columns from the schema registry are unavailable")
		return
	}
	t, changes, err := planning.Plan(c.layout, c.tx, name, stored)
	if errors.Is(err, planning.ErrNoKeyIndex) {
		c.reportNoKeyIndex(about)
		return
	}
	if errors.Is(err, planning.ErrUndefined) || (err == nil && len(changes) > 0) {
		about.OKf("exists; the sink will add the missing columns")
		c.checkAuditIndex(ctx, t, about)
		return
	}
	if err == nil && !c.layout.Traits.Server { // in a database file, only Prepare detects a mismatch
		planning.MarkKept(c.layout, t)
		err = c.tx.Prepare(ctx, t)
	}
	switch {
	case err != nil:
		about.Failf("is incompatible with the sink: %v", err)
	case c.layout.Traits.Server && c.layout.Target.Mode == Accumulate:
		about.Uncheckedf("has the required columns and key. The update expressions are not checked until the sink starts")
	default:
		about.OKf("exists and is compatible with the sink")
		c.checkAuditIndex(ctx, t, about)
	}
}

func (c *tableCheck) reportNoKeyIndex(about preflight.Subject) {
	if c.layout.Target.AddColumns {
		about.OKf("exists without a primary key; the sink will create a unique index on the key of its first event")
	} else {
		about.Failf("is incompatible with the sink: %v: add one on the key of the events, or set addColumns = true", planning.ErrNoKeyIndex)
	}
}

// serverCheck extends a tableCheck with checks of the user's privileges.
type serverCheck struct {
	tableCheck
	asker rights.Asker
	// setup is the advice for a missing privilege.
	setup string
}

// checkLedger adds one line to the report for all of the sink's internal tables.
func (c *serverCheck) checkLedger(ctx context.Context) {
	about := c.report.About("ledger")
	wanted := append(allRowRights(), rights.Create)
	var missing bool
	var unknown []rights.Right
	for _, own := range c.store.WithPositions(c.tx.(ServerTx).OwnTables()) {
		answer, err := c.asker.AskRights(ctx, own.Name, wanted)
		switch {
		case err != nil:
			about.Fail(err)
			return
		case len(answer.Denied) > 0 && own.Name == ledger.PositionsTableName:
			about.Warnf("missing privileges for table %[2]s, so records would be duplicated if the log were lost: "+
				"the user needs %[1]s; %[3]s", rights.List(answer.Denied), own.Name, c.setup)
			return
		case len(answer.Denied) > 0:
			about.Failf("missing privileges for the sink's internal table %[2]s: the user needs %[1]s; %[3]s", rights.List(answer.Denied), own.Name, c.setup)
			return
		case len(answer.Unknown) > 0:
			unknown = answer.Unknown
		}
		missing = missing || !answer.Exists
	}
	switch {
	case len(unknown) > 0:
		about.Uncheckedf("only an actual write can show whether the user has %s on the sink's internal tables", rights.List(unknown))
	case missing:
		about.OKf("the user can create the sink's internal tables")
	default:
		about.OKf("the user can read and write the sink's internal tables")
	}
}

func (c *serverCheck) checkTable(ctx context.Context, name string, about preflight.Subject) {
	wanted := rowRights(c.layout.NewTable(name))
	if c.layout.Target.Create {
		wanted = append(wanted, rights.Create)
	}
	if c.layout.Target.AddColumns {
		wanted = append(wanted, rights.Alter)
	}
	answer, err := c.asker.AskRights(ctx, name, wanted)
	if err != nil {
		about.Fail(err)
		return
	}
	if !answer.Exists && !answer.Hidden && !c.mayBeMissing(ctx, name, about) {
		return
	}
	if !c.reportRights(name, answer, about) || !answer.Exists {
		return
	}
	if len(answer.Sequences) > 0 {
		about.Warnf("missing USAGE privilege on sequence %s, so inserting a row without that ID will fail: %s", preflight.List(answer.Sequences), c.setup)
	}
	stored, err := c.tx.Describe(ctx, name)
	if err != nil {
		about.Fail(err)
	} else if stored != nil {
		c.checkFit(ctx, name, stored, about)
	}
}

// reportRights adds the user's privileges on a table to the report. It returns false if the sink
// could not deliver with them.
func (c *serverCheck) reportRights(name string, answer rights.Answer, about preflight.Subject) bool {
	switch denied := answer.Denied; {
	case slices.Equal(denied, []rights.Right{rights.Alter}):
		about.Warnf("the user has no permission to alter the table, so addColumns cannot add columns: %s", c.setup)
	case slices.Equal(denied, []rights.Right{rights.Select}) && c.layout.Target.Mode == Insert && !answer.Hidden:
		about.Warnf("missing SELECT privilege, which audits and rewinds require: %s", c.setup)
	case len(denied) > 0 && !answer.Exists && !answer.Hidden:
		about.Failf("does not exist, and the user is missing privileges (%s): correct the table setting, or %s", rights.List(denied), c.setup)
		return false
	case len(denied) > 0:
		about.Failf("missing privileges: the user needs %s; %s", rights.List(denied), c.setup)
		return false
	case len(answer.Unknown) > 0:
		about.Uncheckedf("only an actual write can show whether the user has %s", rights.List(answer.Unknown))
	case !answer.Exists:
		about.OKf("does not exist yet; the user has permission to create it")
	default:
		about.OKf("the user has %s", rights.List(rowRights(c.layout.NewTable(name))))
	}
	return true
}

// mayClaim reports whether the sink could claim a table. If another gateway's ownership would block
// the sink, it adds the reason to the report.
func (c *tableCheck) mayClaim(ctx context.Context, table string, about preflight.Subject) bool {
	releasedBy, isReleased, err := c.store.CheckHandover(ctx, c.tx, c.request.Gateway, table, c.topicOf)
	if err != nil {
		about.Fail(err)
		return false
	}
	if isReleased {
		about.OKf("was released by gateway %q; the sink will continue where that gateway stopped", releasedBy)
	}
	return true
}

// topicOf returns the topic from which a table's name is derived, or "" for a single table.
func (c *tableCheck) topicOf(table string) string {
	if c.layout.Pattern == nil {
		return ""
	}
	for _, topic := range c.request.Topics() {
		if strings.ReplaceAll(c.layout.Target.Table, "{topic}", topic) == table {
			return topic
		}
	}
	return ""
}
