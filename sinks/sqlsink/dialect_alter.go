package sqlsink

import "forebay/sinks/sqlsink/internal/sqlmodel"

// LiveAlterer is an optional interface of a server's [Tx], whose dialect must then be an [Alterer].
// It changes tables that other programs are using. The sink uses it instead of Define and [Widener]
// for every change to an existing table.
//
// See [sqlmodel.LiveAlterer] for its methods.
type LiveAlterer = sqlmodel.LiveAlterer

// Alteration is one change to an existing table.
//
// See [sqlmodel.Alteration] for its fields.
type Alteration = sqlmodel.Alteration

// Assessment is what the catalog says about an [Alteration].
//
// See [sqlmodel.Assessment] for its fields.
type Assessment = sqlmodel.Assessment

// Scope says how much work an ALTER TABLE may do.
type Scope = sqlmodel.Scope

// The scopes.
const (
	// CatalogOnly allows no change that copies or checks the table's rows, or rebuilds an index.
	CatalogOnly = sqlmodel.CatalogOnly
	// BriefRewrite allows any change that completes within [AlterTimeLimit].
	BriefRewrite = sqlmodel.BriefRewrite
	// FullRewrite allows any change, and is the only scope to which AlterTimeLimit does not apply.
	FullRewrite = sqlmodel.FullRewrite
)

// AlterTimeLimit is the longest that an ALTER TABLE may run, unless its scope is [FullRewrite].
const AlterTimeLimit = sqlmodel.AlterTimeLimit

// The errors of [LiveAlterer.Alter], which may be wrapped. The table is unchanged after each of them.
var (
	// ErrNeedsRewrite means that the change exceeds the scope [CatalogOnly].
	ErrNeedsRewrite = sqlmodel.ErrNeedsRewrite
	// ErrTooSlow means that the statement was canceled at [AlterTimeLimit].
	ErrTooSlow = sqlmodel.ErrTooSlow
	// ErrTableBusy means that a long transaction of another program is known to use the table.
	ErrTableBusy = sqlmodel.ErrTableBusy
	// ErrAlterDenied means that the user is missing a privilege.
	ErrAlterDenied = sqlmodel.ErrAlterDenied
)
