package sqlite

import (
	"fmt"

	"forebay/internal/readback"
	"forebay/sinks/sqlsink"
)

// WithoutMemberSQL returns the expression for a column's JSON without a member, and the condition
// for the rows that have the member.
func (dialect) WithoutMemberSQL(c *sqlsink.StoredColumn, path []readback.Step) (value, condition string) {
	column, member := quote(c.Name), readback.JSONPath(path)
	return fmt.Sprintf("json_remove(%s, %s)", column, member),
		fmt.Sprintf("CASE WHEN json_valid(%s) THEN json_type(%[1]s, %s) IS NOT NULL END", column, member)
}
