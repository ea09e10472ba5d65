package planning

import "forebay/sinks/sqlsink/internal/sqlmodel"

// Change is an alteration that a batch or the settings call for.
type Change struct {
	sqlmodel.Alteration
	// Optional is true if the column can store the batch's values as it is.
	Optional bool
	// Index is nil unless the change creates a unique index, with the statement IndexSQL. Column then
	// only identifies the change.
	Index    *sqlmodel.Index
	IndexSQL string
}

// ID identifies a change among those of its table.
func (c *Change) ID() string { return c.Column.Name + " " + c.Column.SQL }

// Subject returns the name by which a [Want] refers to the change.
func (c *Change) Subject() string {
	if c.Stored != nil {
		return c.Column.Name
	}
	return sqlmodel.FieldName(c.Column)
}

// Additions returns a change for each column of t that does not exist in the database yet.
func Additions(t *sqlmodel.Table) (changes []*Change) {
	for i := range t.Columns {
		if c := &t.Columns[i]; sqlmodel.StoredOf(c) == nil {
			changes = append(changes, &Change{Alteration: sqlmodel.Alteration{Table: t, Column: c}})
		}
	}
	return changes
}
