package sqlsink

import "fmt"

// NothingToKeep is the reason to refuse a row that has typed.Unchanged in this column, if the
// table has no row with its key.
func (c *Column) NothingToKeep() error {
	return fmt.Errorf("the event leaves column %q unchanged, and the table has no row with its key: "+
		"give the source table REPLICA IDENTITY FULL", c.Name)
}
