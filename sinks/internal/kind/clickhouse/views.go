package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// maxViews limits the views that are followed from one table, because views can form a cycle.
const maxViews = 200

// view is a materialized view that an INSERT into the table reaches.
type view struct {
	name tableName
	// parent fills the table from which this view reads. It is nil for a view on the sink's table.
	parent *view
	source tableName
	query  string
	// create is the view's definition, which also has the types of its own columns.
	create string
	// target is nil if it could not be determined. unknown then has the reason.
	target  *definition
	unknown error
}

// views lists the materialized views that an INSERT reaches, each after its parent. It omits a view
// that selects from another view instead of from that view's target, because not every version runs
// such a view.
func (s server) views(ctx context.Context, table *schema) ([]*view, error) {
	views := viewsOn(table.definition, nil)
	for i := 0; i < len(views); i++ {
		v := views[i]
		if i >= maxViews {
			v.unknown = fmt.Errorf("the table has more than %d views", maxViews)
			continue
		}
		if err := s.readView(ctx, v, table.capabilities); errors.Is(err, errHidden) {
			v.unknown = err
		} else if err != nil {
			return nil, err
		}
		views = append(views, viewsOn(v.target, v)...)
	}
	return views, nil
}

func viewsOn(table *definition, parent *view) (views []*view) {
	if table == nil {
		return nil
	}
	for i := range min(len(table.ViewDatabases), len(table.ViewNames)) {
		views = append(views, &view{name: tableName{table.ViewDatabases[i], table.ViewNames[i]}, parent: parent, source: table.name()})
	}
	return views
}

func (s server) readView(ctx context.Context, v *view, c *capabilities) error {
	own, err := s.define(ctx, v.name, c)
	if err != nil {
		return err
	}
	if own.Engine != "MaterializedView" {
		v.unknown = fmt.Errorf("the view's engine is %s", own.Engine)
		return nil
	}
	v.query, v.create = own.Select, own.Create
	v.target, err = s.define(ctx, own.target(), c)
	return err
}

// readersOf lists all views that select from a table or a view. It combines the server's list of
// dependencies, which includes hidden views, with a search for ordinary and refreshable views,
// which that list lacks. It fails only for an outage.
func (s server) readersOf(ctx context.Context, source *definition) (names []tableName, err error) {
	for _, v := range viewsOn(source, nil) {
		names = append(names, v.name)
	}
	candidates, err := s.ask(ctx, "SELECT name, database AS value, as_select AS default_expression FROM system.tables "+
		"WHERE engine IN ('View', 'MaterializedView') AND position(as_select, "+quote(source.Name, "'")+") > 0")
	if isOutage(err) {
		return nil, err
	}
	for _, c := range candidates {
		name := tableName{c.Value, c.Name}
		if namesTable(c.Expression, source.name()) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names, nil
}

// fingerprint returns a text that changes when the table, a view or a target is altered, created or
// dropped.
func fingerprint(table *schema, views []*view) string {
	var text strings.Builder
	fmt.Fprintln(&text, table.columns)
	if table.definition != nil {
		fmt.Fprintln(&text, table.definition.Create)
	}
	for _, v := range views {
		fmt.Fprintln(&text, v.name, v.query, v.create)
		if v.target != nil {
			fmt.Fprintln(&text, v.target.Create)
		}
	}
	return text.String()
}
