package repair

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// selection describes the rows that a deletion removes from one table.
type selection struct {
	stored *sqlmodel.Stored
	// table is the table's SQL identifier. A row is selected if it meets one of the conditions. An
	// empty condition selects all rows.
	table      string
	conditions []string
	// names lists the names by which records refer to the table.
	names []string
	// empties is the reason why the whole table must be emptied, as in [sinks.RowCount.Empties]. If
	// there is no such reason, unnamed is the condition for the rows without offsets.
	empties, unnamed string
	linked           bool
}

// clauses returns a FROM clause for each condition. also is an additional condition that is added
// to every clause, or "".
func (s *selection) clauses(also string) (all []string) {
	for _, condition := range s.conditions {
		if also != "" && condition != "" {
			condition = "(" + condition + ") AND " + also
		}
		clause := "FROM " + s.table
		if condition = cmp.Or(condition, also); condition != "" {
			clause += " WHERE\n     " + condition
		}
		all = append(all, clause)
	}
	return all
}

// delete deletes the selected rows that also meet a condition, which may be "".
func (s *selection) delete(ctx context.Context, tx sqlmodel.Querier, also string) error {
	for _, from := range s.clauses(also) {
		if err := tx.Exec(ctx, "DELETE "+from); err != nil {
			return err
		}
	}
	return nil
}

// selectRows returns a selection for each table that the deletion affects. It skips the tables that
// do not exist.
func selectRows(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Tx, what sinks.Deletion) (all []selection, err error) {
	tables, err := tablesOf(ctx, l, tx, what)
	if err != nil {
		return nil, err
	}
	if err := ledger.NewStore(l).RefuseForeignTables(ctx, tx, tables); err != nil {
		return nil, err
	}
	definitions, topics, names := map[string]*sqlmodel.Stored{}, map[string][]string{}, map[string][]string{}
	for name, ofName := range tables {
		stored, err := tx.Describe(ctx, name)
		if err != nil {
			return nil, err
		}
		if stored != nil { // two spellings may name one table
			definitions[stored.Name] = stored
			topics[stored.Name] = append(topics[stored.Name], ofName...)
			names[stored.Name] = append(names[stored.Name], name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(definitions)) {
		again := what.Redelivery
		if l.Pattern != nil && strings.Contains(l.Target.Table, "{topic}") {
			again.Topics = withNamesakes(topics[name], what.Topics, l.Target.Table)
			again.Spans = slices.DeleteFunc(slices.Clone(again.Spans), func(s sinks.Span) bool { return !slices.Contains(topics[name], s.Topic) })
		}
		if len(again.Spans) > 0 {
			s := selectIn(l, definitions[name], again)
			s.names = names[name]
			all = append(all, s)
		}
	}
	return all, nil
}

// withNamesakes adds to a table's topics those that a pattern may give the same table, although the deletion
// includes none of their records. The conditions must distinguish their rows too.
func withNamesakes(own, all []string, pattern string) []string {
	nameOf := func(logged string) string {
		if strings.Contains(pattern, "{receiver}") {
			return logged
		}
		_, topic := record.SplitTopic(logged)
		return topic
	}
	topics := slices.Clone(own)
	for _, other := range all {
		if slices.ContainsFunc(own, func(topic string) bool { return nameOf(topic) == nameOf(other) }) {
			topics = append(topics, other)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(topics)))
}

func tablesOf(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Tx, what sinks.Deletion) (map[string][]string, error) {
	only := map[string][]string{l.Target.Table: what.Topics}
	if l.Pattern == nil {
		return only, nil
	}
	if !l.Traits.Server { // version 0.2 may have created a table with braces in its name
		if stored, err := tx.Describe(ctx, l.Target.Table); stored != nil || err != nil {
			return only, err
		}
	}
	if what.Tables == nil {
		return nil, sinks.ErrTablesUnknown
	}
	return what.Tables, nil
}

func selectIn(l *sqlmodel.Layout, stored *sqlmodel.Stored, again sinks.Redelivery) selection {
	name := l.Target.Table
	if l.Pattern != nil {
		name = stored.Name
	}
	s := selection{stored: stored, table: l.Dialect.Qualify(name), linked: sqlmodel.HasDependents(stored), empties: "the table has no partition and offset columns"}
	if columns, unnamed, ok := storedOrigin(l, stored); ok {
		table := deletionOf(l, columns)
		table.Combines = l.Target.Mode == sqlmodel.Accumulate
		if s.empties = table.Unselectable(again); s.empties == "" {
			s.unnamed = unnamed
			s.conditions = table.Conditions(again.Spans)
			return s
		}
	}
	s.conditions = []string{""}
	return s
}

func countSelected(ctx context.Context, tx sqlmodel.Querier, selections []selection) (sum int64, err error) {
	for _, s := range selections {
		for _, from := range s.clauses("") {
			n, err := ledger.QueryNumber(ctx, tx, "SELECT COUNT(*) "+from)
			if err != nil {
				return 0, err
			}
			sum += n
		}
	}
	return sum, nil
}

func describeSelections(ctx context.Context, tx sqlmodel.Querier, selections []selection) (count sinks.RowCount, err error) {
	for _, s := range selections {
		for _, from := range s.clauses("") {
			count.Statements = append(count.Statements, "DELETE "+from+";")
		}
		count.Empties = cmp.Or(count.Empties, s.empties)
		count.Linked = count.Linked || s.linked
		if s.unnamed == "" || count.Unnamed {
			continue
		}
		rows, err := tx.Query(ctx, "SELECT 1 FROM "+s.table+" WHERE "+s.unnamed+" LIMIT 1")
		if err != nil {
			return count, err
		}
		count.Unnamed = len(rows) > 0
	}
	count.Matches, err = countSelected(ctx, tx, selections)
	return count, err
}
