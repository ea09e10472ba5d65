package mysql

import (
	"context"
	"errors"
	"slices"
	"strings"

	"forebay/sinks/internal/replica"
)

var (
	_ replica.Dialect = (*dialect)(nil)
	_ replica.Source  = (*conn)(nil)
)

// IsUniqueConflict implements [replica.Dialect].
func (*dialect) IsUniqueConflict(refusal error) bool {
	return errors.Is(refusal, errOtherKey) || numberOf(refusal) == errDuplicate
}

// catalog is the [replica.Catalog] of a connection. The server shows it only the tables for which the
// user has some privilege.
type catalog struct{ c *conn }

// Catalog implements [replica.Source].
func (c *conn) Catalog() replica.Catalog { return catalog{c} }

const baseTablesSQL = `SELECT table_name FROM information_schema.TABLES WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE'`

// Names implements [replica.Catalog].
func (k catalog) Names(ctx context.Context) ([]string, error) {
	rows, err := k.c.Query(ctx, baseTablesSQL)
	return slices.Concat(rows...), err
}

// inspection is a query whose rows begin with a table's name. $names stands for the list of tables.
type inspection struct {
	query string
	add   func(t *replica.Table, row []string)
}

// inspections returns the queries in order. The collations come last, because they refer to the indexes.
func inspections() []inspection {
	return []inspection{
		{`SELECT table_name, constraint_name, delete_rule NOT IN ('RESTRICT', 'NO ACTION') OR update_rule NOT IN ('RESTRICT', 'NO ACTION')
			FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE constraint_schema = DATABASE() AND table_name IN ($names) ORDER BY 2`, addForeignKey},
		{`SELECT referenced_table_name, constraint_name, 0 FROM information_schema.REFERENTIAL_CONSTRAINTS
			WHERE constraint_schema = DATABASE() AND referenced_table_name IN ($names) AND table_name <> referenced_table_name ORDER BY 2`, addForeignKey},
		{`SELECT event_object_table, trigger_name FROM information_schema.TRIGGERS
			WHERE event_object_schema = DATABASE() AND event_object_table IN ($names) ORDER BY action_order, trigger_name`, addTrigger},
		{`SELECT table_name, index_name, seq_in_index, IF(sub_part IS NULL, column_name, NULL) FROM information_schema.STATISTICS
			WHERE table_schema = DATABASE() AND table_name IN ($names) AND non_unique = 0 ORDER BY index_name, seq_in_index`, addIndexColumn},
		{`SELECT table_name, column_name FROM information_schema.COLUMNS
			WHERE table_schema = DATABASE() AND table_name IN ($names) AND RIGHT(collation_name, 3) = '_ci' AND data_type NOT IN ('enum', 'set')`, addLooseColumn},
	}
}

func addForeignKey(t *replica.Table, row []string) {
	t.Constraints = append(t.Constraints, replica.Constraint{Kind: replica.ForeignKey, Name: row[1], State: replica.Switchable, Cascades: row[2] == "1"})
}

func addTrigger(t *replica.Table, row []string) {
	t.Constraints = append(t.Constraints, replica.Constraint{Kind: replica.Trigger, Name: row[1], State: replica.Droppable})
}

func addIndexColumn(t *replica.Table, row []string) {
	if row[2] == "1" {
		t.Unique = append(t.Unique, replica.Index{Name: row[1], Primary: row[1] == "PRIMARY", CanBeKey: true})
	}
	x := &t.Unique[len(t.Unique)-1]
	x.Columns, x.CanBeKey = append(x.Columns, row[3]), x.CanBeKey && row[3] != ""
}

func addLooseColumn(t *replica.Table, row []string) {
	for i := range t.Unique {
		if x := &t.Unique[i]; slices.Contains(x.Columns, row[1]) {
			x.Loose = append(x.Loose, row[1])
		}
	}
}

// Inspect implements [replica.Catalog].
func (k catalog) Inspect(ctx context.Context, names []string) (tables []replica.Table, _ error) {
	rows, err := k.c.Query(ctx, "SHOW GRANTS")
	if unlessRefused(err) != nil {
		return nil, err
	}
	for names := range slices.Chunk(names, maxTablesPerQuery) {
		some, err := k.inspect(ctx, names)
		if err != nil {
			return nil, err
		}
		tables = append(tables, some...)
	}
	grants := slices.Concat(rows...)
	for i := range tables {
		tables[i].MayHideTriggers = !showsTriggers(grants, k.c.database, tables[i].Name)
	}
	return tables, nil
}

func (k catalog) inspect(ctx context.Context, names []string) (tables []replica.Table, _ error) {
	args := make([]any, len(names))
	for i, name := range names {
		args[i] = name
	}
	ask := func(query string) ([][]string, error) {
		return k.c.Query(ctx, strings.Replace(query, "$names", "?"+strings.Repeat(", ?", len(names)-1), 1), args...)
	}
	rows, err := ask(baseTablesSQL + " AND table_name IN ($names)")
	if err != nil {
		return nil, err
	}
	existing, positions := slices.Concat(rows...), map[string]int{}
	for _, name := range names {
		at := slices.Index(existing, name)
		if at < 0 { // the server may report a name in another case
			at = slices.IndexFunc(existing, func(stored string) bool { return strings.EqualFold(stored, name) })
		}
		if at >= 0 {
			positions[existing[at]] = len(tables)
			tables = append(tables, replica.Table{Name: name})
		}
	}
	for _, next := range inspections() {
		if rows, err = ask(next.query); err != nil {
			return nil, err
		}
		for _, row := range rows {
			if at, isNamed := positions[row[0]]; isNamed {
				next.add(&tables[at], row)
			}
		}
	}
	return tables, nil
}
