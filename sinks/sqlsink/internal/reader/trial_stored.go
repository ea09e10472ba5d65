package reader

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/readback"
	"forebay/internal/typed"
	"forebay/sinks/internal/byname"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// defaultComparer is an optional interface of a [TableReader]. See repair.ConstraintReader.
type defaultComparer interface {
	ChangedSQL(stored *sqlmodel.Stored, c *sqlmodel.StoredColumn) string
}

// memberRemover is an optional interface of a dialect.
type memberRemover interface {
	// WithoutMemberSQL returns the expression for a column's JSON without a member, and the condition
	// for the rows that have the member.
	WithoutMemberSQL(c *sqlmodel.StoredColumn, path []readback.Step) (value, condition string)
}

// StoredTables implements [readback.Abilities.StoredTables].
func (r *trial) StoredTables(ctx context.Context, visit func(*readback.StoredTable) error) error {
	names, err := r.tableNames(ctx, nil)
	if err != nil {
		return err
	}
	for _, name := range slices.Compact(names) {
		var table *readback.StoredTable
		err := r.access(ctx, func(db TableReader) error {
			stored, err := db.Describe(ctx, name)
			if stored != nil {
				table = r.describeStored(db, name, stored)
			}
			return err
		})
		if err == nil && table != nil {
			err = visit(table)
		}
		if err != nil {
			return fmt.Errorf("reading table %q in %s: %w", name, r.layout.Traits.Where, err)
		}
	}
	return nil
}

func (r *trial) describeStored(db TableReader, name string, stored *sqlmodel.Stored) *readback.StoredTable {
	table := &readback.StoredTable{Name: name, SQL: r.layout.Dialect.Qualify(name)}
	var columns []*sqlmodel.StoredColumn
	for i, c := range planning.FieldTable(r.layout, name, stored).Columns {
		if r.mayStoreField(&c, i < len(r.layout.Columns), stored) {
			columns = append(columns, sqlmodel.StoredOf(&c))
			table.Columns = append(table.Columns, r.describeStoredColumn(db, stored, &c))
		}
	}
	table.Scan = func(ctx context.Context, chosen []int, each func([][]byte)) error {
		return r.scanTexts(ctx, table, chosen, each)
	}
	table.RemovalSQL = func(column int, path []readback.Step) string {
		dialect, ok := r.layout.Dialect.(memberRemover)
		if !ok {
			return ""
		}
		value, condition := dialect.WithoutMemberSQL(columns[column], path)
		return fmt.Sprintf("UPDATE %s SET %s = %s WHERE %s;", table.SQL, table.Columns[column].SQL, value, condition)
	}
	return table
}

// mayStoreField reports whether a column belongs in [readback.StoredTable.Columns].
func (r *trial) mayStoreField(c *sqlmodel.Column, isListed bool, stored *sqlmodel.Stored) bool {
	binding := sqlmodel.BindingOf(c)
	isComputed := isListed && !binding.IsRest && (binding.Expression != "" || !r.layout.HasFields)
	inPrimaryKey := slices.ContainsFunc(stored.Unique, func(x sqlmodel.Index) bool { return x.Primary && slices.Contains(x.Columns, c.Name) })
	hasRole := c.Key || c.Version || c.MarksDeleted || inPrimaryKey || byname.IsOrigin(c.Name)
	return binding.Stored != nil && !isComputed && !hasRole
}

func (r *trial) describeStoredColumn(db TableReader, stored *sqlmodel.Stored, c *sqlmodel.Column) readback.StoredColumn {
	is := sqlmodel.StoredOf(c)
	quoted := r.layout.Dialect.Quote(is.Name)
	described := readback.StoredColumn{
		Name: is.Name, Field: sqlmodel.FieldName(c), SQL: quoted, HasValueSQL: quoted + " IS NOT NULL",
		IsOwn: isFilledBySink(c) && !r.guessesTables(), IsRest: sqlmodel.IsRest(c), IsText: is.Class == typed.Text || sqlmodel.ComparesAsText(&sqlmodel.Column{Type: is.Type}),
		IsNested: is.Class == typed.JSON,
	}
	var changed string
	if comparer, ok := db.(defaultComparer); ok && is.HasDefault {
		changed = comparer.ChangedSQL(stored, is)
	}
	if open, ok := strings.CutSuffix(changed, "\n)"); ok && !strings.Contains(open, "--") { // SQLite's line break only ends a comment
		changed = open + ")"
	}
	if changed != "" {
		described.HasValueSQL += " AND " + changed
	}
	switch {
	case is.Nullable:
		described.EmptySQL = "NULL"
	case changed != "" && r.layout.Traits.Server:
		described.EmptySQL = "DEFAULT"
	case changed != "": // SQLite has no such keyword, but its condition ends with the default
		described.EmptySQL = strings.TrimPrefix(changed, quoted+" IS NOT ")
	}
	return described
}

func (r *trial) scanTexts(ctx context.Context, t *readback.StoredTable, chosen []int, each func([][]byte)) error {
	selected, conditions := make([]string, len(chosen)), make([]string, len(chosen))
	for i, at := range chosen {
		conditions[i] = "(" + t.Columns[at].HasValueSQL + ")"
		selected[i] = "CASE WHEN " + conditions[i] + " THEN " + t.Columns[at].SQL + " END"
	}
	query := "SELECT " + strings.Join(selected, ", ") + " FROM " + t.SQL + " WHERE " + strings.Join(conditions, " OR ")
	texts := make([][]byte, len(chosen))
	return r.access(ctx, func(db TableReader) error {
		return db.Stream(ctx, query, func(values []typed.Value) error {
			for i := range values {
				if texts[i] = nil; !values[i].IsNil() {
					texts[i] = values[i].AppendText([]byte{})
				}
			}
			each(texts)
			return nil
		})
	})
}
