package sqlsink

import "forebay/sinks/sqlsink/internal/model"

// Table is one table with the columns that the sink fills. If the table exists on a server, the
// columns take their names and types from its stored definition.
//
// See [model.Table] for its fields and methods.
type Table = model.Table

// Column is one column that the sink fills.
//
// See [model.Column] for its fields and methods.
type Column = model.Column

// Stored is the definition of a table in the database.
//
// See [model.Stored] for its fields and methods.
type Stored = model.Stored

// StoredColumn is one column of a stored table.
//
// See [model.StoredColumn] for its fields and methods.
type StoredColumn = model.StoredColumn

// Index is a unique index or an exclusion constraint.
//
// See [model.Index] for its fields and methods.
type Index = model.Index

// Row is one record on its way into a table.
//
// See [model.Row] for its fields.
type Row = model.Row
