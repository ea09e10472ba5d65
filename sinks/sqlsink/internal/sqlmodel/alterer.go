package sqlmodel

import (
	"context"
	"errors"
	"time"
)

// Alteration is one change to an existing table.
type Alteration struct {
	Table *Table
	// Column is the column to add, or a stored column with its wider type.
	Column *Column
	// Stored is the column to widen. It is nil if the column is to be added.
	Stored *StoredColumn
}

// Scope says how much work an ALTER TABLE may do.
type Scope uint8

// The scopes.
const (
	// CatalogOnly allows no change that copies or checks the table's rows, or rebuilds an index.
	CatalogOnly Scope = iota
	// BriefRewrite allows any change that completes within [AlterTimeLimit].
	BriefRewrite
	// FullRewrite allows any change, and is the only scope to which AlterTimeLimit does not apply.
	FullRewrite
)

// AlterTimeLimit is the longest that an ALTER TABLE may run, unless its scope is [FullRewrite].
const AlterTimeLimit = 5 * time.Second

// The errors of [LiveAlterer.Alter], which may be wrapped. The table is unchanged after each of them.
var (
	// ErrNeedsRewrite means that the change exceeds the scope [CatalogOnly].
	ErrNeedsRewrite = errors.New("the change would rewrite the table")
	// ErrTooSlow means that the statement was canceled at [AlterTimeLimit].
	ErrTooSlow = errors.New("the change took too long")
	// ErrTableBusy means that a long transaction of another program is known to use the table.
	ErrTableBusy = errors.New("a long transaction is using the table")
	// ErrAlterDenied means that the user is missing a privilege.
	ErrAlterDenied = errors.New("the database user has no permission to alter the table")
)

// Assessment is what the catalog says about an [Alteration].
type Assessment struct {
	// TableBytes estimates the size of the table with its indexes.
	TableBytes int64
	// Rewrites is true if the change is expected to exceed the scope [CatalogOnly].
	Rewrites bool
	// Denied is true if the user cannot alter the table. MayBeDenied is true if only running the
	// statement can show whether the user has permission.
	Denied, MayBeDenied bool
	// Dependent describes an object that requires the column's current type, such as a view, or is
	// "".
	Dependent string
}

// LiveAlterer is an optional interface of a server's [Tx], whose dialect must then be an [Alterer].
// It changes tables that other programs are using. The sink uses it instead of Define and [Widener]
// for every change to an existing table.
type LiveAlterer interface {
	// Assess predicts the cost of a change and what may prevent it. It only reads, and does not
	// delay any other user of the table.
	Assess(ctx context.Context, a *Alteration) (Assessment, error)
	// LockAlterations is like [DefinitionLocker.LockDefinitions], but for one table. The statements
	// that the function change runs are durable once LockAlterations has returned nil.
	LockAlterations(ctx context.Context, table string, change func() error) error
	// Alter applies changes to one table, all or none, and keeps all other attributes of a widened
	// column. It waits only briefly for the table's lock, and then fails with [LockWait]. If the
	// table does not accept a change, the error is a [Misfit].
	//
	// The scope FullRewrite is used outside LockAlterations and any transaction. If ctx ends, the
	// server must complete that statement on its own, and the caller closes the connection.
	Alter(ctx context.Context, scope Scope, changes ...*Alteration) error
	// IsRewriting reports whether any connection is running a FullRewrite of the table.
	IsRewriting(ctx context.Context, table string) (bool, error)
}
