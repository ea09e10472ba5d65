package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/internal/typed/infer"
	"forebay/internal/typed/widening"
	"forebay/sinks/internal/bulk"
)

// widerType is the type to which addColumns may widen a column.
type widerType struct {
	sql  string
	kind *kind
}

// plainType matches a type without parts, or an array of one.
var plainType = regexp.MustCompile(`^((?:Array\()?(?:Nullable\()?)(\w+(?:\(\d+, \d+\))?)(\)*)$`)

// widest returns the only type to which a column may grow, or nil. A column that the user has created
// grows only for the fields of a schema.
func (c *column) widest(hasSchema bool) *widerType {
	parts := plainType.FindStringSubmatch(c.sql)
	if parts == nil {
		return nil
	}
	isFilledByField := !c.origin && (c.cell < 0 || c.byField)
	var situation widening.Situation
	switch {
	case c.field != "" && strings.Contains(c.sql, "Nullable("):
		situation = widening.ClickHouseAdded
	case hasSchema && c.field == "" && isFilledByField:
		situation = widening.ClickHouseDeclared
	default:
		return nil
	}
	wider := widening.Widest(situation, c.widenable(parseKind(parts[2])))
	if wider == "" {
		return nil
	}
	sql := parts[1] + typeFor(wider, infer.Values{}) + parts[3]
	return &widerType{sql, parseKind(sql)}
}

// widenable describes a column for the table of widenings. element is the column's type without Array
// and Nullable. An array of dates never grows.
func (c *column) widenable(element *kind) widening.Type {
	t := widening.Type{Bits: element.Bits, Whole: element.Digits - element.Places, Places: element.Places}
	k := colkind.Unknown
	switch {
	case c.kind.form == date:
		k = colkind.Date
	case element.Class == typed.Int:
		k = colkind.Int
	case element.Class == typed.Float:
		k = colkind.Float
	case element.Class == typed.Decimal && element.form == scalar:
		k = colkind.SizedDecimal
	}
	t.Kinds = colkind.SetOf(k)
	return t
}

// checkUnread fails with errIllegalColumn if a view or another column may be computed from a column
// that the user has created. That view or column would keep the narrow type, and the truncation
// check follows only the columns that addColumns has created.
func (s server) checkUnread(ctx context.Context, table *schema, column, sql string) error {
	readers, err := s.readersOf(ctx, table.definition)
	if err != nil {
		return fmt.Errorf("listing the table's views before widening column %q: %w", column, judge(err))
	}
	isComputedFromIt := func(c resultRow) bool { return slices.Contains(identifiers(c.Expression), column) }
	if len(readers) == 0 && !slices.ContainsFunc(table.columns, isComputedFromIt) {
		return nil
	}
	return fmt.Errorf("%w, because a view or a computed column might truncate the wider values. Widen those first, and then run "+
		"ALTER TABLE %s MODIFY COLUMN %s %s", errIllegalColumn, s.table(), quote(column, "`"), sql)
}

// checkWidening fails if a materialized view on the table could not run once a column has another
// type. The server would allow the ALTER, and then fail each INSERT into the table.
func (s server) checkWidening(ctx context.Context, table *schema, column, sql string) error {
	widened := slices.Clone(table.columns)
	columnNamed(widened, column).Type = sql
	for _, v := range viewsOn(table.definition, nil) {
		if err := s.readView(ctx, v, table.capabilities); err != nil && !errors.Is(err, errHidden) {
			return err
		}
		if v.target == nil {
			continue
		}
		after := s.analyzeView(ctx, v, widened)
		if after == nil {
			continue
		}
		before := s.analyzeView(ctx, v, table.columns)
		switch {
		case isOutage(after), isOutage(before):
			return fmt.Errorf("checking materialized view %s before widening column %q: %w", v.name, column, judge(errors.Join(after, before)))
		case before == nil:
			return bulk.Judged(bulk.Failed, fmt.Errorf("addColumns cannot widen column %q, because materialized view %s would then cause every INSERT to fail. "+
				"To resume delivery, recreate the view so that its query reads CAST(%s AS %s), or drop the view: %w",
				column, v.name, quote(column, "`"), sql, judge(after)))
		}
	}
	return nil
}

// analyzeView has the server derive a view's types for a source with these columns, and convert them
// to those of its target. It reads no rows. It returns nil for a query whose source cannot be replaced.
func (s server) analyzeView(ctx context.Context, v *view, source []resultRow) error {
	var list []string
	for _, c := range source {
		list = append(list, "materialize(defaultValueOfTypeName("+quote(c.Type, "'")+")) AS "+quote(c.Name, "`"))
	}
	query, ok := replaceTable(v.query, v.source, "SELECT "+strings.Join(list, ", "))
	if !ok {
		return nil
	}
	results, err := s.ask(ctx, "DESCRIBE ("+query+")")
	if err != nil {
		return err
	}
	target, err := s.columnsOf(ctx, v.target.name())
	if err != nil {
		return err
	}
	_, err = s.ask(ctx, "DESCRIBE ("+selectConverted(query, results, target)+")")
	return err
}
