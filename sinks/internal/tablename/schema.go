package tablename

import (
	"context"
	"strings"
)

// ChoosesSchema reports whether a pattern has the form SCHEMA.TABLE, with an expression in SCHEMA.
func ChoosesSchema(pattern string) bool {
	texts, _, err := Split(pattern)
	return err == nil && !strings.Contains(texts[0], ".") && strings.Count(strings.Join(texts, ""), ".") == 1
}

// Shadower is an optional interface of a database connection, for a pattern that [ChoosesSchema].
type Shadower interface {
	// Shadowed returns the identifier of the existing table that a name appears to refer to, if the
	// sink writes to a table with a dot in its name instead. Otherwise it returns "".
	Shadowed(ctx context.Context, name string) (other, advice string, err error)
}
