package sqlsink

import (
	"forebay/sinks/sqlsink/internal/repair"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Alterer is an optional interface of a [Dialect]. It generates statements that the sink suggests
// to an operator.
//
// See [sqlmodel.Alterer] for its methods.
type Alterer = sqlmodel.Alterer

// DefinitionLocker is an optional interface of a server's [Definer]. It serializes the changes that
// different lanes make to table definitions.
//
// See [sqlmodel.DefinitionLocker] for its methods.
type DefinitionLocker = sqlmodel.DefinitionLocker

// Widener is an optional interface of a [Definer]. It lets the sink widen the type of a column.
//
// See [sqlmodel.Widener] for its methods.
type Widener = sqlmodel.Widener

// NamesakeFinder is an optional interface of a [Definer]. It finds an existing table whose name is
// spelled differently from the configured one. The sink never writes to such a table, because the
// ledger is keyed by the name, so one table could end up with two owners.
//
// See [sqlmodel.NamesakeFinder] for its methods.
type NamesakeFinder = sqlmodel.NamesakeFinder

// KeyMatcher is an optional interface of a [RowWriter]. It looks up stored rows by key, which
// [Keep] requires if the mapping has a rest column.
//
// See [sqlmodel.KeyMatcher] for its methods.
type KeyMatcher = sqlmodel.KeyMatcher

// DurabilityChecker is an optional interface of a [ServerTx]. Every sink checks the same internal
// tables each time it opens, and AreDurable is much cheaper than describing them.
//
// See [sqlmodel.DurabilityChecker] for its methods.
type DurabilityChecker = sqlmodel.DurabilityChecker

// Deferrer is an optional interface of a [RowWriter] that checks deferrable constraints only on
// request, and at the end of a Write with careful set. The sink requests the check before it
// commits, because at the commit it would be too late to refuse a row.
//
// See [sqlmodel.Deferrer] for its methods.
type Deferrer = sqlmodel.Deferrer

// Pipeliner is an optional interface of a server's [Tx]. It sends several statements without
// waiting for the response to each. Both methods are called in a transaction.
//
// See [sqlmodel.Pipeliner] for its methods.
type Pipeliner = sqlmodel.Pipeliner

// Command holds the arguments of [Querier.Exec].
//
// See [sqlmodel.Command] for its fields.
type Command = sqlmodel.Command

// TableWrite holds consecutive rows of one table.
//
// See [sqlmodel.TableWrite] for its fields.
type TableWrite = sqlmodel.TableWrite

// ConstraintReader is an optional interface of a [Tx]. It describes the constraints that a repair
// must respect in a table that the sink shares with an application.
//
// See [repair.ConstraintReader] for its methods.
type ConstraintReader = repair.ConstraintReader
