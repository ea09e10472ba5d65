package sqlsink

import "forebay/sinks/sqlsink/internal/sqlmodel"

// Table is a destination table, with the columns that the sink fills. If the table exists on a
// server, the names and types of the columns come from its stored definition.
//
// See [sqlmodel.Table] for its fields and methods.
type Table = sqlmodel.Table

// Column is one column that the sink fills.
//
// See [sqlmodel.Column] for its fields and methods.
type Column = sqlmodel.Column

// Stored is the definition of a table in the database.
//
// See [sqlmodel.Stored] for its fields and methods.
type Stored = sqlmodel.Stored

// StoredColumn is one column of a stored table.
//
// See [sqlmodel.StoredColumn] for its fields and methods.
type StoredColumn = sqlmodel.StoredColumn

// Index is a unique index or an exclusion constraint.
//
// See [sqlmodel.Index] for its fields and methods.
type Index = sqlmodel.Index

// Row is a row that the sink writes to a table, or deletes from it, for a record.
//
// See [sqlmodel.Row] for its fields.
type Row = sqlmodel.Row
