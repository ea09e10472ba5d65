package writer

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Regrouping may cost a query, so it needs at least this many runs of rows of one kind, or this many rows.
const (
	minRegroupedRuns = 5
	minRegroupedRows = 500
)

// A rowKind distinguishes the rows of an upsert that cannot share a statement.
type rowKind int

const (
	wholeRow rowKind = iota
	// partialRow has a value that a change event marks as unchanged.
	partialRow
	deletingRow
	rowKinds
)

func kindOf(row *sqlmodel.Row) rowKind {
	if row.Delete {
		return deletingRow
	}
	for i := range row.Values {
		if row.Values[i].Class == typed.Unchanged {
			return partialRow
		}
	}
	return wholeRow
}

// regroup reorders the rows of an upsert for a [sqlmodel.Regrouper], so that rows of one kind follow
// each other in the order of their keys. The rows of each key keep their order, so the table and the
// refusals are the same as without regrouping.
func regroup(ctx context.Context, tx sqlmodel.Tx, rows []*sqlmodel.Row) error {
	t := sqlmodel.InfoOf(rows[0]).Table
	regrouper, ok := tx.(sqlmodel.Regrouper)
	if !ok || t.Mode != sqlmodel.Upsert || !gainsByRegrouping(rows) || !mayRegroup(t, rows) {
		return nil
	}
	if independent, err := regrouper.AreKeysIndependent(ctx, t); !independent {
		return err
	}
	sortIntoRounds(t, rows)
	return nil
}

func gainsByRegrouping(rows []*sqlmodel.Row) bool {
	if len(rows) >= minRegroupedRows {
		return true
	}
	runs := 1
	for i := 1; i < len(rows); i++ {
		if kindOf(rows[i]) != kindOf(rows[i-1]) {
			runs++
		}
	}
	return runs >= minRegroupedRuns
}

// mayRegroup reports whether each row is a whole record for t, and whether the rows of one stored row
// can be recognized without the database.
func mayRegroup(t *sqlmodel.Table, rows []*sqlmodel.Row) bool {
	isLinked := func(r *sqlmodel.Row) bool { return sqlmodel.InfoOf(r).More || sqlmodel.InfoOf(r).Table != t }
	return sqlmodel.MergedColumn(t) < 0 && !slices.ContainsFunc(rows, isLinked) && hasCanonicalKeys(rows)
}

// sortIntoRounds puts each row into the first round of its kind that does not precede the round of its
// key's previous row. The kinds of the rounds take turns.
func sortIntoRounds(t *sqlmodel.Table, rows []*sqlmodel.Row) {
	var key []int
	for i := range t.Columns {
		if t.Columns[i].Key {
			key = append(key, i)
		}
	}
	compareKeys := func(a, b *sqlmodel.Row) int {
		for _, i := range key {
			if order := compareCanonical(&a.Values[i], &b.Values[i]); order != 0 {
				return order
			}
		}
		return 0
	}
	slices.SortStableFunc(rows, compareKeys)
	var rounds [][]*sqlmodel.Row
	round := 0
	for i, row := range rows {
		if i > 0 && compareKeys(rows[i-1], row) != 0 {
			round = 0
		}
		for kind := kindOf(row); rowKind(round)%rowKinds != kind; {
			round++
		}
		for len(rounds) <= round {
			rounds = append(rounds, nil)
		}
		rounds[round] = append(rounds[round], row)
	}
	copy(rows, slices.Concat(rounds...))
}

// compareCanonical orders two values of one column for which [isCanonical] is true.
func compareCanonical(a, b *typed.Value) int {
	if a.Class == typed.Text || a.Class == typed.Bytes {
		return bytes.Compare(a.Bytes, b.Bytes)
	}
	return cmp.Compare(a.Int, b.Int)
}
