package sqlsink

import (
	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/repair"
)

// Alterer is an optional interface of a [Dialect]. It generates statements that the sink suggests
// to an operator.
//
// See [model.Alterer] for its methods.
type Alterer = model.Alterer

// DefinitionLocker is an optional interface of a server's [Definer]. It serializes the changes that
// different lanes make to table definitions.
//
// See [model.DefinitionLocker] for its methods.
type DefinitionLocker = model.DefinitionLocker

// Widener is an optional interface of a [Definer]. It lets the sink widen the type of a column.
//
// See [model.Widener] for its methods.
type Widener = model.Widener

// NamesakeFinder is an optional interface of a [Definer]. It finds an existing table whose name is
// spelled differently from the configured one. The sink never writes to such a table, because the
// ledger is keyed by the name, so one table could end up with two owners.
//
// See [model.NamesakeFinder] for its methods.
type NamesakeFinder = model.NamesakeFinder

// KeyMatcher is an optional interface of a [RowWriter]. It looks up stored rows by key, which
// [Keep] requires if the mapping has a rest column.
//
// See [model.KeyMatcher] for its methods.
type KeyMatcher = model.KeyMatcher

// DurabilityChecker is an optional interface of a [ServerTx]. Every sink checks the same internal
// tables each time it opens, and AreDurable is much cheaper than describing them.
//
// See [model.DurabilityChecker] for its methods.
type DurabilityChecker = model.DurabilityChecker

// Deferrer is an optional interface of a [RowWriter] that checks deferrable constraints only on
// request, and at the end of a Write with careful set. The sink requests the check before it
// commits, because at the commit it would be too late to refuse a row.
//
// See [model.Deferrer] for its methods.
type Deferrer = model.Deferrer

// Pipeliner is an optional interface of a server's [Tx]. It sends several statements without
// waiting for the response to each. Both methods are called in a transaction.
//
// See [model.Pipeliner] for its methods.
type Pipeliner = model.Pipeliner

// Command holds the arguments of [Querier.Exec].
//
// See [model.Command] for its fields.
type Command = model.Command

// TableWrite holds consecutive rows of one table.
//
// See [model.TableWrite] for its fields.
type TableWrite = model.TableWrite

// ConstraintReader is an optional interface of a [Tx]. It describes the constraints that a repair
// must respect in a table that the sink shares with an application.
//
// See [repair.ConstraintReader] for its methods.
type ConstraintReader = repair.ConstraintReader
