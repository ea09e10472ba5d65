package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks/internal/bulk"
)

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
			return fmt.Errorf("checking the materialized view %s before widening column %q: %w", v.name, column, judge(errors.Join(after, before)))
		case before == nil:
			return bulk.Judged(bulk.Failed, fmt.Errorf("addColumns cannot widen column %q, because the materialized view %s would then fail each INSERT. "+
				"Recreate the view so that its query reads CAST(%s AS %s), or drop it, and delivery resumes: %w",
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
