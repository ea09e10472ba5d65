package writer

import (
	"context"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// maxLookedUpKeys bounds the keys of one query for versions.
const maxLookedUpKeys = 200

// Unversioned returns all rows of each table for which the chunk has a write without a version.
func Unversioned(c *planning.Chunk) map[*sqlmodel.Table][]*sqlmodel.Row {
	if !c.HasUnversioned {
		return nil
	}
	byTable := map[*sqlmodel.Table][]*sqlmodel.Row{}
	for i := range c.Rows {
		row := &c.Rows[i]
		if t := sqlmodel.InfoOf(row).Table; row.Refused == nil && t != nil && sqlmodel.VersionColumn(t) >= 0 {
			byTable[t] = append(byTable[t], row)
		}
	}
	return byTable
}

// IgnoresUnversioned reports whether a table will ignore one of its rows because the row has no
// version, while the stored row or an earlier row with its key has one. The rows must not have been
// written yet. If the dialect cannot look up keys, any row without a version counts as ignored.
func IgnoresUnversioned(ctx context.Context, l *sqlmodel.Layout, tx sqlmodel.Tx, rows []*sqlmodel.Row) (bool, error) {
	t := sqlmodel.InfoOf(rows[0]).Table
	column, deletesRemove := sqlmodel.VersionColumn(t), t.FlagColumn() < 0
	// hasVersion has an entry for each key whose stored version no longer matters.
	hasVersion := map[sqlmodel.RowKey]bool{}
	var undecided []*sqlmodel.Row
	for _, row := range rows {
		key, version := sqlmodel.KeyOf(row), &row.Values[column]
		switch versioned, isDecided := hasVersion[key]; {
		case row.Delete && deletesRemove:
			hasVersion[key] = false
		case sqlmodel.InfoOf(row).LacksVersion && versioned:
			return true, nil
		case sqlmodel.InfoOf(row).LacksVersion && !isDecided:
			undecided = append(undecided, row)
		case !version.IsNil() && version.Class != typed.Unchanged && !row.Delete:
			hasVersion[key] = true
		}
	}
	matcher, canLookUp := tx.(sqlmodel.KeyMatcher)
	if !canLookUp {
		return len(undecided) > 0, nil
	}
	for group := range slices.Chunk(undecided, maxLookedUpKeys) {
		keys := make([]string, len(group))
		for i, row := range group {
			keys[i] = matcher.KeySQL(t, row)
		}
		found, err := matcher.QueryByKeys(ctx, "SELECT 1 FROM "+l.Dialect.Qualify(t.Name)+" WHERE "+l.Dialect.Quote(t.Columns[column].Name)+
			" IS NOT NULL AND ("+strings.Join(keys, " OR ")+") LIMIT 1", true)
		if sqlmodel.BadRow.Is(err) { // the write will refuse the record with that key
			continue
		}
		if len(found) > 0 || err != nil {
			return len(found) > 0, err
		}
	}
	return false, nil
}
