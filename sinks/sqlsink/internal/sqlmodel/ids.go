package sqlmodel

import "slices"

// GeneratesID reports whether the table generates a column's values to identify its rows, which
// means that the column has a default and a unique index of its own. An upsert without a value for
// such a column leaves the stored ID unchanged.
func (s *Stored) GeneratesID(column string) bool {
	c := FindStored(s, column)
	return c != nil && c.HasDefault && slices.ContainsFunc(s.Unique, func(x Index) bool {
		return len(x.Columns) == 1 && x.Columns[0] == c.Name
	})
}
