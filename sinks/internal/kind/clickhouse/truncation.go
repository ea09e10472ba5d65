package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"forebay/internal/notice"
)

// truncationCheck follows the widened columns of a table through everything that is computed from
// them. A view or a computed column keeps the type that it had before the ALTER, and the server
// converts to that type silently. An explicit conversion in a query is deliberate, and is not
// reported.
type truncationCheck struct {
	server server
	table  *schema
	// followed has each visited pair of a table and a view that reads it, because views can form a
	// cycle.
	followed map[[2]tableName]bool
	notices  []notice.Notice
}

// relation is a table or a view, with those of its columns that can have widened values.
type relation struct {
	*definition
	columns []resultRow
	origins origins
}

// truncations returns a notice for each column that truncates the values of a widened column. The
// result depends only on the server's definitions, so it is the same on each node and after a
// restart.
func (s server) truncations(ctx context.Context, table *schema) ([]notice.Notice, error) {
	widened := widenedColumns(table.columns)
	if len(widened) == 0 || table.definition == nil {
		return nil, nil
	}
	c := &truncationCheck{server: s, table: table, followed: map[[2]tableName]bool{}}
	if err := c.follow(ctx, relation{table.definition, table.columns, widened}); err != nil {
		return nil, fmt.Errorf("comparing the views with the table's column types: %w", judge(err))
	}
	return c.notices, nil
}

// follow checks the computed columns of a relation, and the views that read from it. It fails only
// for an outage.
func (c *truncationCheck) follow(ctx context.Context, source relation) error {
	if len(source.origins) == 0 {
		return nil
	}
	if err := c.checkComputed(ctx, source); err != nil {
		return err
	}
	readers, err := c.server.readersOf(ctx, source.definition)
	if err != nil {
		return err
	}
	for _, name := range readers {
		edge := [2]tableName{source.name(), name}
		if c.followed[edge] {
			continue
		}
		if len(c.followed) == maxViews {
			c.warnUnverified(name, source, fmt.Sprintf("the table has more than %d views", maxViews))
			break
		}
		c.followed[edge] = true
		err := c.checkView(ctx, name, source)
		switch code, _ := exceptionOf(err); {
		case errors.Is(err, errHidden), code == accessDenied:
			c.warnUnverified(name, source, "the user needs SHOW COLUMNS on the view and its target, and SELECT on the tables that the view reads")
		case isOutage(err):
			return err
		}
		// After any other error the view fails whenever it runs, so it gives no wrong result.
	}
	return nil
}

// checkComputed checks the computed columns of a table, and adds them to the table's origins. In
// practice a column comes after the columns from which it is computed, so one pass finds them all.
func (c *truncationCheck) checkComputed(ctx context.Context, table relation) error {
	for _, column := range table.columns {
		if table.origins.of(identifiers(column.Expression)) == nil {
			continue
		}
		query := fmt.Sprintf("SELECT %s AS %s FROM %s", column.Expression, quote(column.Name, "`"), table.name())
		results, err := c.server.ask(ctx, "DESCRIBE ("+query+")")
		if isOutage(err) {
			return err
		}
		derived := table.origins.through(query, results)
		maps.Copy(table.origins, c.compare(results, derived, table.columns, culprit{"table", table.name()}, modifyColumn(table.name())))
	}
	return nil
}

func (c *truncationCheck) checkView(ctx context.Context, name tableName, source relation) error {
	view, err := c.server.define(ctx, name, c.table.capabilities)
	switch {
	case err != nil:
		return err
	case view.Select == "":
		c.warnUnverified(name, source, "the server does not report the view's query")
		return nil
	case source.origins.readBy(view.Select) == nil:
		return nil
	}
	columns, err := c.server.columnsOf(ctx, name)
	if err != nil || len(columns) == 0 { // a view with parameters has no types of its own
		return err
	}
	results, err := c.server.ask(ctx, "DESCRIBE ("+view.Select+")")
	if err != nil {
		return err
	}
	derived := source.origins.through(view.Select, results)
	subject := culprit{"view", name}
	advice := "Run CREATE OR REPLACE VIEW with the view's current query, so that the view picks up the new type"
	if view.Engine == "MaterializedView" {
		subject.kind = "materialized view"
		target, err := c.checkTarget(ctx, view, subject, results, derived)
		if err != nil {
			return err
		}
		// A SELECT from the view converts the target's values to the view's own types.
		results, derived = target.columns, target.origins
		advice = fmt.Sprintf("The view's target already has the correct type, so run ALTER TABLE %s MODIFY QUERY with the view's current query", name)
	}
	kept := c.compare(results, derived, columns, subject, func(string, string) string { return advice })
	return c.follow(ctx, relation{view, columns, kept})
}

// checkTarget checks and returns the table in which a materialized view stores its results.
func (c *truncationCheck) checkTarget(ctx context.Context, view *definition, subject culprit, results []resultRow, derived origins) (target relation, err error) {
	if target.definition, err = c.server.define(ctx, view.target(), c.table.capabilities); err != nil {
		return target, err
	}
	if target.columns, err = c.server.columnsOf(ctx, target.name()); err != nil {
		return target, err
	}
	target.origins = c.compare(results, derived, target.columns, subject, modifyColumn(target.name()))
	return target, c.follow(ctx, target)
}

// culprit is the table or view that a notice blames.
type culprit struct {
	kind string
	name tableName
}

// repair returns the advice for changing a column's type.
type repair func(column, sql string) string

func modifyColumn(table tableName) repair {
	return func(column, sql string) string {
		return fmt.Sprintf("Run ALTER TABLE %s MODIFY COLUMN %s %s. Then recompute the rows that were truncated. "+
			"If the conversion is deliberate, write it as an explicit CAST", table, quote(column, "`"), sql)
	}
}

// compare warns of each stored column that truncates the result column of the same name, and
// returns the origins of the other stored columns.
func (c *truncationCheck) compare(results []resultRow, derived origins, stored []resultRow, subject culprit, advise repair) origins {
	kept := origins{}
	for _, result := range results {
		from, column := derived[result.Name], columnNamed(stored, result.Name)
		if from == nil || column == nil {
			continue
		}
		switch {
		case parseKind(column.Type).truncates(parseKind(result.Type)):
			c.notices = append(c.notices, notice.Notice{
				Code: notice.ValuesRounded, Subject: notice.Subject{Table: subject.name.String(), Column: column.Name},
				Message: fmt.Sprintf("%s %s truncates values from %s: its column %q has type %s, but receives %s",
					subject.kind, subject.name, c.describe(from), column.Name, column.Type, result.Type),
				Next: advise(column.Name, widenedType(column.Type, result.Type)),
			})
		case fractionalType.MatchString(column.Type):
			kept[column.Name] = from
		}
	}
	return kept
}

func (c *truncationCheck) warnUnverified(view tableName, source relation, why string) {
	if c.server.settings.CheckViews {
		c.notices = append(c.notices, notice.Notice{
			Code: notice.ViewUnchecked, Subject: notice.Subject{Table: view.String()}, Next: acceptUncheckedViews,
			Message: fmt.Sprintf("cannot verify that view %s preserves the full values of %s, because %s", view, c.describe(source.origins.all()), why),
		})
	}
}

func (c *truncationCheck) describe(columns []string) string {
	return fmt.Sprintf("column %s of %s", quoteAll(columns, ", "), c.server.settings.Table)
}
