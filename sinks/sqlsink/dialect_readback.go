package sqlsink

import "forebay/sinks/sqlsink/internal/reader"

// TableReader reads tables back for an audit. It is an optional part of a [ServerTx], and is used
// outside any transaction.
//
// See [reader.TableReader] for its methods.
type TableReader = reader.TableReader

// TableAccess calls use with a connection.
type TableAccess = reader.TableAccess

// Comparison says how an audit compares a column. A database may store a value in another form
// than it was given. Both forms are therefore reduced to one. Each rule applies only to values of
// its class, and the zero value compares exactly.
//
// See [reader.Comparison] for its fields and methods.
type Comparison = reader.Comparison

// CompareAs returns the rules that all servers share for a column.
func CompareAs(c *StoredColumn, selected string) Comparison { return reader.CompareAs(c, selected) }

// KeySelector is an optional part of a Dialect. It lets an audit select rows by their keys.
//
// See [reader.KeySelector] for its methods.
type KeySelector = reader.KeySelector

// Normalizer is an optional part of a [TableReader], for types that only the server can parse.
//
// See [reader.Normalizer] for its methods.
type Normalizer = reader.Normalizer

// AreAlike reports whether a usual collation takes two texts for equal.
func AreAlike(a, b string) bool { return reader.AreAlike(a, b) }
