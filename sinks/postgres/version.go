package postgres

import (
	"slices"

	"forebay/sinks/internal/bykey"
	"forebay/sinks/sqlsink"
)

// shapeOfAlike is like shapeOf, but either all of the first n rows have a [bykey.KeptVersion], or none
// does. The statements can then treat the version like any other column that no row sets.
func shapeOfAlike(t *sqlsink.Table, rows []*sqlsink.Row) (s *shape, n int) {
	version := slices.IndexFunc(t.Columns, func(c sqlsink.Column) bool { return c.Version })
	if version < 0 || len(rows) == 0 {
		return shapeOf(t, rows)
	}
	keeps := bykey.IsKeptVersion(&rows[0].Values[version])
	if other := slices.IndexFunc(rows, func(r *sqlsink.Row) bool { return bykey.IsKeptVersion(&r.Values[version]) != keeps }); other >= 0 {
		rows = rows[:other]
	}
	s, n = shapeOf(t, rows)
	if keeps {
		s.uses[version].kept = true
		s.uses[version].set = false
	}
	return s, n
}

// keepsVersion reports whether the rows apply regardless of the stored version, and leave it unchanged.
func (s *shape) keepsVersion() bool {
	version := s.version()
	return version >= 0 && s.uses[version].kept
}

// comparedVersion returns the index of the column that decides which row of a key wins, or -1.
func (s *shape) comparedVersion() int {
	if s.keepsVersion() {
		return -1
	}
	return s.version()
}
