package sqlite

import (
	"context"
	"fmt"
	"slices"
	"strings"

	lib "modernc.org/sqlite/lib"

	"forebay/sinks/internal/replica"
	"forebay/sinks/sqlsink"
)

var (
	_ replica.Dialect = dialect{}
	_ replica.Source  = (*session)(nil)
)

// IsUniqueConflict implements [replica.Dialect].
func (dialect) IsUniqueConflict(refusal error) bool {
	return extendedCode(refusal) == lib.SQLITE_CONSTRAINT_UNIQUE
}

// catalog is the [replica.Catalog] of a session. The setting replica has nothing to turn off, because the
// sink never enables foreign keys, and because the driver has no switch for triggers.
type catalog struct{ ses *session }

// Catalog implements [replica.Source].
func (ses *session) Catalog() replica.Catalog { return catalog{ses} }

// Names implements [replica.Catalog].
func (k catalog) Names(ctx context.Context) ([]string, error) {
	rows, err := k.ses.Query(ctx, `SELECT name FROM pragma_table_list WHERE schema = 'main' AND type = 'table'`)
	return slices.Concat(rows...), err
}

// Inspect implements [replica.Catalog].
func (k catalog) Inspect(ctx context.Context, names []string) (tables []replica.Table, _ error) {
	existing, err := k.Names(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if !slices.ContainsFunc(existing, func(stored string) bool { return sqlsink.SameName(stored, name) }) {
			continue
		}
		t := replica.Table{Name: name}
		if t.Constraints, err = k.constraints(ctx, name); err != nil {
			return nil, err
		}
		if t.Unique, err = k.indexes(name); err != nil {
			return nil, err
		}
		tables = append(tables, t)
	}
	return tables, nil
}

// constraints names a foreign key after its first column, because SQLite does not report its name.
func (k catalog) constraints(ctx context.Context, table string) (all []replica.Constraint, _ error) {
	rows, err := k.ses.Query(ctx, `SELECT name, 'trigger' FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ?1 COLLATE NOCASE
		UNION ALL SELECT "from", 'cascade' FROM pragma_foreign_key_list(?1)
		WHERE seq = 0 AND (on_delete NOT IN ('NO ACTION', 'RESTRICT') OR on_update NOT IN ('NO ACTION', 'RESTRICT'))`, table)
	for _, row := range rows {
		if row[1] == "trigger" {
			all = append(all, replica.Constraint{Kind: replica.Trigger, Name: row[0], State: replica.Droppable})
		} else {
			all = append(all, replica.Constraint{Kind: replica.ForeignKey, Name: row[0], State: replica.Inactive, Cascades: true})
		}
	}
	return all, err
}

func (k catalog) indexes(table string) (all []replica.Index, _ error) {
	stored, err := k.ses.stored(table)
	if stored == nil {
		return nil, err
	}
	for _, x := range stored.Unique {
		index := replica.Index{Name: x.Name, Columns: x.Columns, Primary: x.Primary, CanBeKey: x.Whole && !slices.Contains(x.Columns, "")}
		for i, collation := range stored.Detail.(*detail).collations[x.Name] {
			if !sqlsink.SameName(collation, "BINARY") {
				index.Loose = append(index.Loose, x.Columns[i])
			}
		}
		all = append(all, index)
	}
	return all, err
}

// Prepare implements [replica.Catalog]. There is no counter to advance, because SQLite continues after
// the highest ID.
func (k catalog) Prepare(ctx context.Context, tables []replica.Obstacles) (replica.Preparation, error) {
	p := replica.Preparation{Begin: []string{"BEGIN IMMEDIATE"}, End: []string{"COMMIT"}}
	rows, err := k.ses.Query(ctx, `SELECT type, name, sql FROM sqlite_schema WHERE type IN ('index', 'trigger')`)
	definitions := map[[2]string]string{}
	for _, row := range rows {
		definitions[[2]string{row[0], row[1]}] = row[2]
	}
	for _, o := range tables {
		for _, trigger := range slices.Backward(o.Triggers) {
			p.Changes = append(p.Changes, replica.Change{
				Comment: fmt.Sprintf("A trigger cannot be turned off, so drop this one from table %q.", o.Table.Name),
				SQL:     []string{"DROP TRIGGER IF EXISTS " + quote(trigger.Name)}, Undo: definitions[[2]string{"trigger", trigger.Name}] + ";",
			})
		}
		for _, x := range o.Indexes {
			p.Changes = append(p.Changes, demoteIndex(o.Table.Name, x, definitions[[2]string{"index", x.Name}]))
		}
	}
	return p, err
}

// demoteIndex leaves a constraint inside CREATE TABLE to the operator. Removing it means copying the
// table, and sqlite3 would go on to drop the original even if the copy had failed.
func demoteIndex(table string, x replica.Index, definition string) replica.Change {
	rest, isSeparate := strings.CutPrefix(definition, "CREATE UNIQUE INDEX ") // SQLite normalizes these words
	if !isSeparate {
		return replica.Change{Comment: fmt.Sprintf("Table %q has a UNIQUE constraint on %q, which SQLite cannot drop.\nCreate the table again without it.", table, x.Columns)}
	}
	if strings.Contains(rest, "--") { // the definition may end in a comment
		rest += "\n"
	}
	return replica.Change{
		Comment: fmt.Sprintf("Make %q an ordinary index.", x.Name),
		SQL:     []string{"DROP INDEX " + quote(x.Name), "CREATE INDEX " + rest},
		Undo:    "DROP INDEX " + quote(x.Name) + ";\nCREATE UNIQUE INDEX " + rest + ";",
	}
}
