package sqlsink

import "forebay/sinks/sqlsink/internal/model"

// Table is a destination table, with the columns that the sink fills. If the table exists on a
// server, the names and types of the columns come from its stored definition.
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

// Row is a row that the sink writes to a table, or deletes from it, for a record.
//
// See [model.Row] for its fields.
type Row = model.Row
