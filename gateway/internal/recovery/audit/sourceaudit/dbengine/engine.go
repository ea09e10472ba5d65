package dbengine

import (
	"context"
	"slices"
	"strings"

	"forebay/internal/readback"
)

// Engine is PostgreSQL or MySQL.
type Engine interface {
	Catalog
	Syntax
	Replication
	// Compare returns the comparable form of two columns. ok is false if their types have none.
	// inUTC is false if the sink converts times to another zone.
	Compare(source, copied *Column, inUTC bool) (_ Comparison, ok bool)
	// Isolate surrounds statements that change a table of the copy, so that they see the same values as
	// [DB.Query], and neither cascade nor fire triggers. ok is false if triggers would still fire.
	Isolate(table *Table, statements []string) (_ []string, ok bool)

	setUp(ctx context.Context, session readback.Session) error
	withSettings(sql string) string
	chooseHash(ctx context.Context, source, copied *DB) error
}

// Catalog reads definitions.
type Catalog interface {
	// List returns the name of the connection's database, and the tables that the connection can reach.
	List(ctx context.Context, db *DB) (database string, tables []Entry, err error)
	// Describe reads a table that exists, given its quoted name.
	Describe(ctx context.Context, db *DB, sqlName string) (*Table, error)
}

// Syntax builds parts of statements.
type Syntax interface {
	Quote(name string) string
	Literal(text string) string
	// RowHash returns an integer of about 64 bits that depends on all values of [Comparison].
	RowHash(values []string) string
	// Beyond compares columns with literals in the order of an index. operator is ">" or "<=".
	Beyond(columns []string, operator string, literals []string) string
	// NewUUID is the expression for a new UUID.
	NewUUID() string
}

// Replication observes the source's replication clients.
type Replication interface {
	// Mark returns the present moment of the source.
	Mark(ctx context.Context, db *DB) (Mark, error)
	// Stream reports how far Debezium has read the source's log.
	Stream(ctx context.Context, db *DB, q *StreamQuery) (Stream, error)
}

// Name identifies a table of the source. In MySQL, Schema is the database.
type Name struct{ Schema, Table string }

func (n Name) String() string { return n.Schema + "." + n.Table }

// SQL returns the quoted name.
func (n Name) SQL(syntax Syntax) string { return syntax.Quote(n.Schema) + "." + syntax.Quote(n.Table) }

// Entry is a table in the list of the source's tables.
type Entry struct {
	Name
	// Root is the partitioned table at the top of a partition's tree, and otherwise zero.
	Root Name
	// IsPartitioned is true if the table has partitions instead of rows.
	IsPartitioned bool
	// IsElsewhere is true for a table in another database of a MySQL server.
	IsElsewhere bool
}

// Table is the definition of a table.
type Table struct {
	// From selects the table's rows in a statement.
	From string
	// Identity is equal if two connections have described the same table.
	Identity   string
	Columns    []Column
	PrimaryKey []string
	// HidesRows is true if row-level security applies to the user.
	HidesRows bool

	hasTriggers bool
}

// Column returns the column of a name, or nil.
func (t *Table) Column(name string) *Column {
	if i := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == name }); i >= 0 {
		return &t.Columns[i]
	}
	return nil
}

// Column is the definition of a column.
type Column struct {
	Name string
	// Declared is the type with its parameters, such as numeric(10,2).
	Declared string
	NotNull  bool
	// IsUnpublished is true for a generated column of PostgreSQL, which Debezium does not stream.
	IsUnpublished bool

	// base is the type without its parameters. In PostgreSQL, it is the type of an array's elements,
	// and that on which a domain is based. baseSchema is its quoted schema.
	base, baseSchema string
	isArray, isEnum  bool
	// collation is equal for two columns whose texts have the same order.
	collation string
}

// Comparison has two expressions whose texts are equal if a source column and its copy have the same
// value.
type Comparison struct {
	Source, Copy string
	// Key is nil if the columns cannot be a part of the key.
	Key *KeyPart
}

// KeyPart is one column of a key. Its values travel as a text that is the same for both databases.
type KeyPart struct {
	Source, Copy KeyColumn
	// Literal turns the text into a value for both columns.
	Literal func(text string) string
	// SameOrder is true if both columns sort their values alike.
	SameOrder bool
	// AsInEvents is true if Debezium's events contain the same text, apart from trailing spaces.
	AsInEvents bool
	// NeedsUTC is true if the literal has another meaning in a session with another time zone.
	NeedsUTC bool
}

// KeyColumn has the expressions for a part of a key in one database.
type KeyColumn struct {
	// Column is the quoted name, Sort is ordered like the literals, and Text returns the text.
	Column, Sort, Text string
}

// Mark is a moment in the source's log.
type Mark struct {
	// Time is the source's clock, in Unix milliseconds.
	Time int64

	lsn string
}

// StreamQuery is the argument of [Replication.Stream].
type StreamQuery struct {
	Mark Mark
	// Slot names Debezium's replication slot in PostgreSQL. With "", all logical slots count.
	Slot string
	// Tables are the captured tables, and Newest is the position of their newest event in Kafka.
	Tables []Name
	Newest BinlogPosition
	// OnlyAttached skips the work for [Stream.Obstacle].
	OnlyAttached bool
}

// BinlogPosition is the position of an event in MySQL's binary log. It is zero if it is unknown.
type BinlogPosition struct {
	File   string
	Offset int64
	// InTransaction is false for the position of a snapshot, which lies between two transactions.
	InTransaction bool
}

// After reports whether p is later than another position.
func (p BinlogPosition) After(other BinlogPosition) bool {
	switch {
	case len(p.File) != len(other.File):
		return len(p.File) > len(other.File)
	case p.File != other.File:
		return p.File > other.File
	}
	return p.Offset > other.Offset || (p.Offset == other.Offset && p.InTransaction && !other.InTransaction)
}

// Stream is the state of Debezium as the source sees it.
type Stream struct {
	// IsAttached is true if a client is streaming changes from the source.
	IsAttached bool
	// Obstacle is "" if Debezium is attached and has read all changes up to the mark.
	Obstacle string
}

// forms is a [Comparison] without its key.
func forms(source, copied string) (Comparison, bool) {
	return Comparison{Source: source, Copy: copied}, true
}

// fill replaces each @ of a template with an expression.
func fill(template, expression string) string { return strings.ReplaceAll(template, "@", expression) }

func among(name, list string) bool { return slices.Contains(strings.Fields(list), name) }
