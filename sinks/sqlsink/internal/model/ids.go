package model

import "slices"

// GeneratesID tells whether the table makes up a column's values to identify its rows: the column
// has a default, and is unique by itself. An upsert without a value leaves a stored id alone.
func (s *Stored) GeneratesID(column string) bool {
	c := FindStored(s, column)
	return c != nil && c.HasDefault && slices.ContainsFunc(s.Unique, func(x Index) bool {
		return len(x.Columns) == 1 && x.Columns[0] == c.Name
	})
}
