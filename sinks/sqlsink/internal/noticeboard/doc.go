// Package noticeboard raises and ends the lasting notices about a SQL sink's tables.
//
// Each notice has a basis, which records the facts that caused it. The gateway saves the basis in its
// log, so its format is stored and must not change. A [Board] ends a notice when a table's definition or
// the settings no longer match that basis. The package does no I/O.
package noticeboard
