// Package rights defines the interfaces through which the SQL sinks query a server for their user's
// privileges. These checks do not perform the operations in question, so they change nothing on the
// server.
package rights

import (
	"context"

	"forebay/internal/base/preflight"
)

// Right is a privilege as GRANT spells it.
type Right string

// The rights on a table.
const (
	Select Right = "SELECT"
	Insert Right = "INSERT"
	Update Right = "UPDATE"
	Delete Right = "DELETE"
	// Create counts only for a table that is missing, and Alter for one that is there.
	Create Right = "CREATE"
	Alter  Right = "ALTER"
)

// Answer is what a server says about a table. The wanted rights that it does not list are granted.
type Answer struct {
	Exists bool
	// Hidden is true if the user has too few rights to learn whether the table exists.
	Hidden bool
	Denied []Right
	// Unknown lists those that only a write would tell.
	Unknown []Right
	// Sequences lists those behind the table's defaults that the user may not use.
	Sequences []string
}

// Server is the part of a dialect that names its server.
type Server interface {
	// HostsAndDatabase returns the server addresses and the database that the sink connects to,
	// without credentials. It does not contact a server, and returns no hosts if the settings are
	// invalid.
	HostsAndDatabase() (hosts []string, database string)
}

// Asker is the part of a server's connection that knows its privileges. It changes nothing.
type Asker interface {
	// CheckDatabase reports on the login, and on what all tables need. It returns false if that
	// makes it useless to ask about tables. setup is the advice for a missing right.
	CheckDatabase(ctx context.Context, about preflight.Subject, setup string) bool
	AskRights(ctx context.Context, table string, wanted []Right) (Answer, error)
}

// List joins rights as in a sentence.
func List(rights []Right) string { return preflight.List(Names(rights)) }

// Names returns rights as texts.
func Names(rights []Right) []string {
	names := make([]string, len(rights))
	for i, right := range rights {
		names[i] = string(right)
	}
	return names
}
