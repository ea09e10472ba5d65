package postgres

import (
	"cmp"
	"strconv"
	"strings"

	"forebay/internal/readback"
	"forebay/sinks/sqlsink"
)

// WithoutMemberSQL returns the expression for a column's JSON without a member, and the condition
// for the rows that have the member.
func (*dialect) WithoutMemberSQL(c *sqlsink.StoredColumn, path []readback.Step) (value, condition string) {
	steps := make([]string, len(path))
	for i, step := range path {
		steps[i] = `"` + cmp.Or(step.Name, strconv.Itoa(step.Index)) + `"`
	}
	list, document := "'{"+strings.Join(steps, ",")+"}'", quote(c.Name)+"::jsonb"
	condition = document + " #> " + list + " IS NOT NULL"
	if c.Class != sqlsink.JSON { // other rows may have plain text
		condition = "CASE WHEN " + quote(c.Name) + " ~ '^ *[[{]' THEN " + condition + " END"
	}
	return document + " #- " + list, condition
}
