package reader

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/base/preflight"
	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Outlines serves [preflight.Outlines].
func Outlines(ctx context.Context, l *sqlmodel.Layout, access TableAccess, topics []string) (tables []preflight.Outline, _ error) {
	r := &tableSet{layout: l, store: ledger.NewStore(l), access: access}
	names, err := r.tableNames(ctx, topics)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		err := r.access(ctx, func(db TableReader) error {
			stored, err := db.Describe(ctx, name)
			if stored == nil || err != nil {
				return err
			}
			table, err := r.outline(ctx, db, planning.FieldTable(r.layout, name, stored))
			tables = append(tables, table)
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("reading table %q in %s: %w", name, r.layout.Traits.Where, err)
		}
	}
	return tables, nil
}

// NameLister is an optional interface of a [TableReader].
type NameLister interface {
	// TableNames lists the tables and views, as values for the setting table.
	TableNames(ctx context.Context) ([]string, error)
}

// guessesTables is true for a pattern without {topic}, because the ledger does not list its tables.
func (r *tableSet) guessesTables() bool {
	return r.layout.Pattern != nil && r.layout.Target.TopicPattern() == ""
}

// tableNames lists the tables that the sink has written to, and those that the topics lead to.
func (r *tableSet) tableNames(ctx context.Context, topics []string) ([]string, error) {
	if r.layout.Pattern == nil {
		return []string{r.layout.Target.Table}, nil
	}
	if r.guessesTables() {
		return r.matchingTables(ctx)
	}
	names, err := r.store.ClaimedTables(ctx, r.streamLedger)
	for _, topic := range topics {
		name := strings.ReplaceAll(r.layout.Target.Table, "{topic}", topic)
		if !strings.Contains(name, "{") && !slices.ContainsFunc(names, func(listed string) bool { return strings.EqualFold(listed, name) }) {
			names = append(names, name)
		}
	}
	return names, err
}

// matchingTables lists the tables whose names begin and end like the pattern.
func (r *tableSet) matchingTables(ctx context.Context) (names []string, err error) {
	err = r.access(ctx, func(db TableReader) (err error) {
		if lister, ok := db.(NameLister); ok {
			names, err = lister.TableNames(ctx)
		}
		return err
	})
	pattern := strings.ToLower(r.layout.Target.Table)
	prefix, _, _ := strings.Cut(pattern, "{")
	suffix := pattern[strings.LastIndex(pattern, "}")+1:]
	return slices.DeleteFunc(names, func(name string) bool {
		lower := strings.ToLower(name)
		return !strings.HasPrefix(lower, prefix) || !strings.HasSuffix(lower, suffix) || r.layout.CheckTableName(name) != nil
	}), err
}

func (r *tableSet) outline(ctx context.Context, db TableReader, t *sqlmodel.Table) (preflight.Outline, error) {
	l, table := r.layout, preflight.Outline{Name: t.Name}
	if t.Mode != sqlmodel.Insert && len(l.Target.Key) == 0 {
		_ = planning.TakePrimaryKey(l, t) // the sink reports a table without a key
	}
	var keyColumns []string
	for i := range t.Columns {
		c := &t.Columns[i]
		stored := sqlmodel.StoredOf(c)
		if stored == nil {
			continue
		}
		field := cmp.Or(sqlmodel.BindingOf(c).Note.Field, c.Name)
		table.Columns = append(table.Columns, preflight.ColumnOutline{
			Name: c.Name, Field: field, Type: cmp.Or(stored.FullType, stored.SQL),
			Accepts: func(text string) bool { return planning.AcceptsText(l, c, text) },
		})
		if c.Key {
			table.Key, keyColumns = append(table.Key, field), append(keyColumns, l.Dialect.Quote(c.Name))
		}
	}
	if len(keyColumns) == 0 {
		return table, nil
	}
	from := "FROM " + l.Dialect.Qualify(t.Name)
	if t.Mode == sqlmodel.Upsert {
		table.RefusesHiddenKey, table.Emptying = true, "run `DELETE "+from+"`"
		if r.guessesTables() {
			table.Emptying += " if the sink writes to that table"
		}
	}
	err := db.Stream(ctx, "SELECT "+strings.Join(keyColumns, ", ")+" "+from+" LIMIT 1", func(row []typed.Value) error {
		table.HasRows = true
		if r.guessesTables() { // the table may belong to another program
			return nil
		}
		for i := range row {
			table.SomeKey += string(row[i].AppendText(nil)) + " "
		}
		return nil
	})
	return table, err
}
