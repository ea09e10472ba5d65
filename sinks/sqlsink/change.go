package sqlsink

// Change is an alteration that a batch or the settings call for.
type Change struct {
	Alteration
	// Optional is true if the column can store the batch's values as it is.
	Optional bool
}

// ID identifies a change among those of its table.
func (c *Change) ID() string { return c.Column.Name + " " + c.Column.SQL }

// Subject is the name under which a filler asks for the change.
func (c *Change) Subject() string {
	if c.Stored != nil {
		return c.Column.Name
	}
	return c.Column.fieldName()
}

// additionsTo returns a change for each column of a table that is not stored.
func additionsTo(t *Table) (changes []*Change) {
	for i := range t.Columns {
		if c := &t.Columns[i]; c.stored == nil {
			changes = append(changes, &Change{Alteration: Alteration{Table: t, Column: c}})
		}
	}
	return changes
}
