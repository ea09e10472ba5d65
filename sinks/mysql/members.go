package mysql

import (
	"fmt"

	"forebay/internal/readback"
	"forebay/sinks/sqlsink"
)

// WithoutMemberSQL returns the expression for a column's JSON without a member, and the condition
// for the rows that have the member.
func (*dialect) WithoutMemberSQL(c *sqlsink.StoredColumn, path []readback.Step) (value, condition string) {
	column, member := quote(c.Name), readback.JSONPath(path)
	return fmt.Sprintf("JSON_REMOVE(%s, %s)", column, member),
		fmt.Sprintf("CASE WHEN JSON_VALID(%s) THEN JSON_CONTAINS_PATH(%[1]s, 'one', %s) END", column, member)
}
