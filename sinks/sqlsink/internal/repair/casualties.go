package repair

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/sqlsink/internal/generated"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// ConstraintReader is an optional part of a [sqlmodel.Tx]. It describes what a repair has to respect in a table
// that the sink shares with an application.
type ConstraintReader interface {
	// ReferringColumns returns a row for each column of each foreign key that refers to a table. A
	// row contains the key's ID, the SQL identifier and the name of the referring table, the
	// referring column, and the referenced column. The rows of one key are consecutive.
	ReferringColumns(ctx context.Context, stored *sqlmodel.Stored) ([][]string, error)
	// HasChecks reports whether the table may reject a row that fits its column types, for a reason other
	// than a unique index, a foreign key or a trigger.
	HasChecks(ctx context.Context, stored *sqlmodel.Stored) (bool, error)
	// ChangedSQL returns the condition for the rows in which a column no longer has its default. It returns
	// "" if the default is different for each row.
	ChangedSQL(stored *sqlmodel.Stored, c *sqlmodel.StoredColumn) string
}

// foreignColumn is a column that a redelivery would not fill. hasValue is the SQL condition for the
// rows in which the deletion would lose a value of that column.
type foreignColumn struct {
	*sqlmodel.StoredColumn
	hasValue string
}

// foreignColumns returns the columns of the selected table that a redelivery would not fill. It
// returns none if the deletion does not say which columns its records fill.
func foreignColumns(l *sqlmodel.Layout, tx sqlmodel.Tx, s *selection, what sinks.Deletion) (all []foreignColumn) {
	if what.Filled == nil {
		return nil
	}
	own := ownColumns(l, s, what)
	for i := range s.stored.Columns {
		c := &s.stored.Columns[i]
		if c.Computed || c.Name == sqlmodel.OwnID || own[c] {
			continue
		}
		hasValue := l.Dialect.Quote(c.Name) + " IS NOT NULL"
		if reader, ok := tx.(ConstraintReader); ok && c.HasDefault {
			hasValue = cmp.Or(reader.ChangedSQL(s.stored, c), hasValue)
		}
		all = append(all, foreignColumn{c, hasValue})
	}
	return all
}

// ownColumns returns the columns whose values come from the sink.
func ownColumns(l *sqlmodel.Layout, s *selection, what sinks.Deletion) map[*sqlmodel.StoredColumn]bool {
	own := map[*sqlmodel.StoredColumn]bool{}
	for _, name := range s.names {
		for _, column := range what.Filled[name] {
			own[sqlmodel.FindStored(s.stored, column)] = true
		}
	}
	columns := l.NewTable(s.stored.Name).Columns
	if l.HasFields {
		columns = planning.FieldTable(l, s.stored.Name, s.stored).Columns
	}
	for _, c := range columns {
		isInternal := sqlmodel.IsRest(&c) || c.MarksDeleted || byname.IsOrigin(c.Name)
		isMapped := !l.HasFields || sqlmodel.BindingOf(&c).Cell > 0 || isInternal
		if isMapped || (what.Remapped && sqlmodel.BindingOf(&c).Note.Field != "") {
			own[sqlmodel.FindStored(s.stored, c.Name)] = true
		}
	}
	return own
}

// foreignKey is a foreign key that refers to one of the sink's tables. table and name are the SQL
// identifier and the name of the referring table.
type foreignKey struct {
	table, name       string
	columns, referred []string
}

func foreignKeysTo(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Tx, stored *sqlmodel.Stored) (all []foreignKey, err error) {
	reader, ok := tx.(ConstraintReader)
	// In a replica, a deletion leaves the referring rows alone, and the redelivery restores their parents.
	areKeysOff := l.Target.Replica && (!stored.Triggers || !l.Traits.Server)
	if !ok || areKeysOff {
		return nil, nil
	}
	rows, err := reader.ReferringColumns(ctx, stored)
	for i, row := range rows {
		if i == 0 || row[0] != rows[i-1][0] {
			all = append(all, foreignKey{table: row[1], name: row[2]})
		}
		key := &all[len(all)-1]
		key.columns = append(key.columns, l.Dialect.Quote(row[3]))
		key.referred = append(key.referred, l.Dialect.Quote(row[4]))
	}
	return all, err
}

// referringRows counts, for each foreign key, the rows that refer to the selected ones.
func referringRows(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Tx, s *selection) (all []sinks.NamedRows, err error) {
	keys, err := foreignKeysTo(ctx, l, tx, s.stored)
	for _, key := range keys {
		found := sinks.NamedRows{Name: key.name}
		for _, from := range s.clauses("") {
			query := fmt.Sprintf("SELECT COUNT(*) FROM %s WHERE (%s) IN (SELECT %s %s)", key.table, strings.Join(key.columns, ", "), strings.Join(key.referred, ", "), from)
			n, err := ledger.QueryNumber(ctx, tx, query)
			if err != nil { // the sink's user need not have access to that table
				found.Rows = -1
				break
			}
			found.Rows += n
		}
		if found.Rows != 0 {
			all = append(all, found)
		}
	}
	return all, err
}

// casualtiesOf finds what a deletion would damage: values that a redelivery would not restore, and
// rows that refer to the deleted ones.
func casualtiesOf(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Tx, selections []selection, what sinks.Deletion) (all sinks.Casualties, _ error) {
	if what.Filled == nil {
		return all, nil
	}
	all.OnlyGenerated = true
	for _, s := range selections {
		columns, onlyGenerated, err := unrestorableColumns(ctx, l, tx, &s, what)
		if err != nil {
			return all, err
		}
		all.Unrestorable = slices.Concat(all.Unrestorable, columns)
		all.OnlyGenerated = all.OnlyGenerated && onlyGenerated
		referring, err := referringRows(ctx, l, tx, &s)
		if err != nil {
			return all, err
		}
		all.Referring = slices.Concat(all.Referring, referring)
	}
	return all, nil
}

// unrestorableColumns counts the values that the deletion of one table's rows would lose.
func unrestorableColumns(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Tx, s *selection, what sinks.Deletion) (all []sinks.NamedRows, onlyGenerated bool, _ error) {
	columns := foreignColumns(l, tx, s, what)
	if len(columns) == 0 {
		return nil, true, nil
	}
	db, _ := tx.(generated.Source)
	generators, err := generated.Read(ctx, db, s.stored)
	if err != nil {
		return nil, false, err
	}
	// Databases limit the number of columns in a result, so NULLs are counted only for the columns
	// whose values the database may have generated.
	conditions := make([]string, len(columns))
	nullsAt := map[int]int{}
	for i, c := range columns {
		conditions[i] = c.hasValue
		if generators.Explains(c.StoredColumn, true) {
			nullsAt[i] = len(conditions)
			conditions = append(conditions, l.Dialect.Quote(c.Name)+" IS NULL")
		}
	}
	counts, err := s.countEach(ctx, tx, conditions)
	if err != nil {
		return nil, false, err
	}
	onlyGenerated = true
	for i, c := range columns {
		if counts[i] > 0 {
			all = append(all, sinks.NamedRows{Name: s.stored.Name + "." + c.Name, Rows: counts[i]})
			at, mayBeGenerated := nullsAt[i]
			onlyGenerated = onlyGenerated && mayBeGenerated && counts[at] == 0
		}
	}
	return all, onlyGenerated, nil
}

// countEach counts, for each condition, the selected rows that meet it. All conditions share one
// scan.
func (s *selection) countEach(ctx context.Context, tx sqlmodel.Querier, conditions []string) ([]int64, error) {
	terms := make([]string, len(conditions))
	sums := make([]int64, len(conditions))
	for i, condition := range conditions {
		terms[i] = "COUNT(CASE WHEN " + condition + " THEN 1 END)"
	}
	for _, from := range s.clauses("") {
		rows, err := tx.Query(ctx, "SELECT "+strings.Join(terms, ", ")+" "+from)
		if err != nil {
			return nil, err
		}
		for i, text := range rows[0] {
			n, err := strconv.ParseInt(text, 10, 64)
			if err != nil {
				return nil, err
			}
			sums[i] += n
		}
	}
	return sums, nil
}

// deleteChecked deletes the selected rows. It first repeats the checks that the operator has not
// waived, because an application may have written to the table since those checks ran. The DELETE
// statement itself excludes the rows with unrestorable values, so that no such value can be added
// between a check and the deletion.
func deleteChecked(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Tx, s *selection, what sinks.Deletion) error {
	if what.SparesReferred {
		switch referring, err := referringRows(ctx, l, tx, s); {
		case err != nil:
			return err
		case len(referring) > 0:
			return fmt.Errorf("table %q now has rows that refer to the rows which would be deleted", referring[0].Name)
		}
	}
	var terms []string
	if what.SparesValues {
		for _, c := range foreignColumns(l, tx, s, what) {
			terms = append(terms, "NOT ("+c.hasValue+")")
		}
	}
	return s.delete(ctx, tx, strings.Join(terms, " AND "))
}
