package readback

import (
	"context"
	"fmt"
	"strings"
)

// StoredTable is a table in which a repair looks for values that the mapping no longer stores. It
// is valid only during the call that receives it.
type StoredTable struct {
	// Name is the name in messages, and SQL is the identifier in statements.
	Name, SQL string
	// Columns omits the key, the version, and all columns that the sink or an expression computes.
	Columns []StoredColumn
	// Scan reads the columns with the given indexes from all rows, including soft-deleted rows. A
	// text is nil if the row has no value or the column's default, and is JSON for a nested value.
	Scan func(ctx context.Context, columns []int, each func(texts [][]byte)) error
	// RemovalSQL returns the statement that removes a member from a column in all rows, or "" if
	// there is no such statement. The names in the path need no escaping.
	RemovalSQL func(column int, path []Step) string
}

// StoredColumn is a column of a [StoredTable].
type StoredColumn struct {
	// Field is the name of the field that would fill the column. SQL is the column's identifier.
	Name, Field, SQL string
	// HasValueSQL is the condition for the rows that have a value. EmptySQL is the expression that
	// clears the column, or "" if the column requires a value.
	HasValueSQL, EmptySQL string
	// IsOwn is true if the sink is known to have created the column, or the mapping lists it.
	IsOwn bool
	// IsRest is true for the column of mapping.rest.
	IsRest bool
	// IsText is true for a column of plain text. IsNested is true for JSON, a struct, a list or a map.
	IsText, IsNested bool
}

// Step leads to a member of an object or, if Name is "", to an element of a list.
type Step struct {
	Name  string
	Index int
}

// JSONPath returns a path as a literal for the JSON functions of MySQL and SQLite.
func JSONPath(path []Step) string {
	var text strings.Builder
	for _, step := range path {
		if step.Name == "" {
			fmt.Fprintf(&text, "[%d]", step.Index)
		} else {
			text.WriteString(`."` + step.Name + `"`)
		}
	}
	return "'$" + text.String() + "'"
}
