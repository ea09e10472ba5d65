package sqlsink

import "forebay/sinks/sqlsink/internal/reader"

// TableReader reads tables back for an audit. It is an optional interface of a [ServerTx], and is
// used outside any transaction.
//
// See [reader.TableReader] for its methods.
type TableReader = reader.TableReader

// TableAccess obtains a connection, and calls use with its [TableReader].
type TableAccess = reader.TableAccess

// Comparison says how an audit compares the values of a column. A database may store a value in a
// different form than the sink sent, so the audit normalizes both forms before it compares them.
// Each rule applies only to values of its class, and the zero Comparison compares exactly.
//
// See [reader.Comparison] for its fields and methods.
type Comparison = reader.Comparison

// CompareAs returns the comparison rules for a column that apply to all servers.
func CompareAs(c *StoredColumn, selected string) Comparison { return reader.CompareAs(c, selected) }

// KeySelector is an optional interface of a [Dialect]. It lets an audit select rows by their keys.
//
// See [reader.KeySelector] for its methods.
type KeySelector = reader.KeySelector

// Normalizer is an optional interface of a [TableReader], for types that only the server can parse.
//
// See [reader.Normalizer] for its methods.
type Normalizer = reader.Normalizer

// AreAlike reports whether a common collation would treat two strings as equal.
func AreAlike(a, b string) bool { return reader.AreAlike(a, b) }
