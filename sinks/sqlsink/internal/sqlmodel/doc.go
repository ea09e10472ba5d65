// Package sqlmodel describes a SQL sink's tables: their columns and rows, the layout that the settings
// give them, and the interfaces through which a dialect reads and writes them. It does no I/O, and all
// other packages of the sink build on it.
//
// Package sqlsink publishes most of these types under the same names, as the contract for dialects.
// An exported field or method of such a type is therefore part of the public API. Anything that
// only the sink needs is a package-level function instead, such as [BindingOf] and [LookUp].
package sqlmodel
