package readback

import (
	"context"

	"forebay/internal/record"
)

// Database gives access to a destination on a database server, so that an audit can compare its
// tables with those of a source database of the same engine. One goroutine uses it.
type Database interface {
	Dialer
	// TableOf returns the name of the table to which the sink writes a record. refused is the reason
	// why the record has no table.
	TableOf(ctx context.Context, rec *record.Record) (name string, refused, err error)
	// Target reads the current definition of such a table.
	Target(ctx context.Context, name string) (*Target, error)
}

// Dialer opens connections that the sink's pool does not know of. It is safe for concurrent use.
type Dialer interface {
	// DialCopy connects to the sink's own database.
	DialCopy(ctx context.Context) (Session, error)
	// DialSource connects to another database. dsn has the form of the sink's setting, and a password
	// other than "" replaces the one in dsn. Errors quote neither.
	DialSource(ctx context.Context, dsn, password string) (Session, error)
}

// Session is one connection.
type Session interface {
	// Query runs SQL without parameters in a read-only transaction of its own. It returns the rows of
	// the last statement as text, with "" for NULL.
	Query(ctx context.Context, sql string) ([][]string, error)
	Close()
}

// Target describes how a sink fills one table.
type Target struct {
	// SQLName is the table's quoted name. Exists is false if the database has no such table.
	SQLName string
	Exists  bool
	// Key names the key columns that the settings specify, if any.
	Key []string
	// ColumnOf returns the column that has the name of a field, or "".
	ColumnOf func(field string) string
	// Expressions has the mapping's expression for each column that has one.
	Expressions map[string]string
	// Preserved names the columns that an update leaves unchanged.
	Preserved []string
	// SoftDelete names the column that marks deleted rows, or is "".
	SoftDelete string
	// OmitsFields is true if the settings omit the fields without a column on purpose.
	OmitsFields bool
	// IgnoresDuplicates and MergesTables are the settings of those names.
	IgnoresDuplicates, MergesTables bool
}
