package sqlsink

import (
	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/repair"
)

// Alterer is an optional part of a Dialect. It gives statements for an operator.
//
// See [model.Alterer] for its methods.
type Alterer = model.Alterer

// DefinitionLocker is an optional part of a server's Definer.
//
// See [model.DefinitionLocker] for its methods.
type DefinitionLocker = model.DefinitionLocker

// Widener is an optional part of a Definer.
//
// See [model.Widener] for its methods.
type Widener = model.Widener

// NamesakeFinder is an optional part of a Definer. The sink never follows a name to a table of
// another spelling. The name is the key of the ledger, so one table could get two owners.
//
// See [model.NamesakeFinder] for its methods.
type NamesakeFinder = model.NamesakeFinder

// KeyMatcher is an optional part of a RowWriter. [Keep] needs it beside a rest column.
//
// See [model.KeyMatcher] for its methods.
type KeyMatcher = model.KeyMatcher

// DurabilityChecker is an optional part of a ServerTx. Every sink checks the same own tables each time
// that it opens, and AreDurable is much cheaper than describing them.
//
// See [model.DurabilityChecker] for its methods.
type DurabilityChecker = model.DurabilityChecker

// Deferrer is an optional part of a RowWriter. It checks deferrable constraints only when asked,
// and at the end of a careful Write. At the commit it would be too late to refuse a row.
//
// See [model.Deferrer] for its methods.
type Deferrer = model.Deferrer

// Pipeliner is an optional part of a server's Tx, which sends several statements without waiting
// for the response to each. Both methods are called in a transaction.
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

// ConstraintReader is an optional part of a [Tx]. It describes what a repair has to respect in a table
// that the sink shares with an application.
//
// See [repair.ConstraintReader] for its methods.
type ConstraintReader = repair.ConstraintReader
