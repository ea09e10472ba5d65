// Package replica is the contract through which package sqlsink learns what keeps a table from being
// a faithful copy of its source: foreign keys, triggers, secondary unique indexes, row-level security
// and collations. Only the built-in dialects implement it.
package replica

import (
	"context"
	"errors"
)

// Dialect is implemented by the dialects that honor the setting replica. Each of their connections
// is a [Source].
type Dialect interface {
	// IsUniqueConflict reports whether a row was refused because another row has the same value in
	// a unique index.
	IsUniqueConflict(refusal error) bool
}

// Source is a connection that has a catalog.
type Source interface {
	Catalog() Catalog
}

// Catalog reads the definitions of many tables at once. It changes nothing, and is used outside any
// transaction.
type Catalog interface {
	// Names lists the tables that a pattern could name, spelled as the pattern would spell them.
	Names(ctx context.Context) ([]string, error)
	// Inspect describes those of the named tables that exist, in the given order. It locks none of them.
	Inspect(ctx context.Context, names []string) ([]Table, error)
	// Prepare returns the statements that remove the given obstacles.
	Prepare(ctx context.Context, tables []Obstacles) (Preparation, error)
}

// ErrNoPrivilege means that the user may not turn off a table's constraints. No record is at fault.
var ErrNoPrivilege = errors.New("replica = true cannot turn off foreign keys and triggers, because the database user may not set session_replication_role: " +
	"run `forebay sinks prepare NAME` to print the SQL statements for an administrator")

// Table has the facts about one table and its partitions.
type Table struct {
	Name        string
	Constraints []Constraint
	Unique      []Index
	// Partitions names those of the table's partitions that were inspected together with it.
	Partitions []string
	// HasRowSecurity is true if policies apply to the sink's user. FiltersDeletes is true if they
	// may also hide rows from a DELETE.
	HasRowSecurity, FiltersDeletes bool
	// LacksPrivilege is true if a write would fail with [ErrNoPrivilege].
	LacksPrivilege bool
	// MayHideTriggers is true if the user is not known to have the privilege to see triggers.
	MayHideTriggers bool
}

// Constraint is a foreign key from or to a table, or one of its triggers or rules.
type Constraint struct {
	Kind  Kind
	Name  string
	State State
	// Cascades is true for a foreign key that changes this table's rows when their parent changes.
	Cascades bool
}

// Kind names a type of constraint in messages.
type Kind string

// The kinds.
const (
	ForeignKey Kind = "foreign key"
	Trigger    Kind = "trigger"
	Rule       Kind = "rule"
	// Deferrable is a unique or exclusion constraint that is not checked in a transaction that has turned
	// off other constraints. It is always Inactive, because its index is the hazard.
	Deferrable Kind = "deferrable constraint"
)

// State says whether a constraint acts on the sink's writes, and what would stop it.
type State uint8

// The states.
const (
	// Inactive does not act, whatever the settings are.
	Inactive State = iota
	// Switchable acts unless replica is set.
	Switchable
	// Droppable acts until it is dropped.
	Droppable
	// Forced was deliberately enabled for replicas.
	Forced
)

// Index is a unique index or an exclusion constraint.
type Index struct {
	// ID identifies the index in the dialect's catalog.
	ID, Name string
	// Columns has "" for each part that is not a whole column compared for equality.
	Columns []string
	// CanBeKey is true if an upsert could use the index as its key.
	CanBeKey bool
	Primary  bool
	// Loose lists the columns in which the index ignores differences such as case.
	Loose []string
}

// Obstacles lists what must change for one table.
type Obstacles struct {
	Table *Table
	// Indexes must become ordinary indexes, and Triggers must be dropped.
	Indexes  []Index
	Triggers []Constraint
	// FindsTriggers is true if the user must be able to see the table's triggers.
	FindsTriggers bool
	// BypassesRowSecurity is true if the user must be exempt from the table's policies.
	BypassesRowSecurity bool
}

// Preparation is a dialect's part of the script that `forebay sinks prepare` prints.
type Preparation struct {
	// User is the connection's user, as an argument for sqlsink.Granter.Admit.
	User string
	// Begin and End enclose the changes, and also the statements for the cutover.
	Begin, End []string
	// Changes are applied in this order, and undone in the reverse order.
	Changes []Change
	// Advance moves the sequences beyond the IDs that the sink has written.
	Advance []string
}

// Change is one step of a preparation. Without SQL, the operator must act on its comment.
type Change struct {
	Comment string
	// SQL has statements without a terminator.
	SQL []string
	// Undo is input for the database's command-line client, including any terminators. It is "" if
	// the change can stay after a cutover.
	Undo string
}
