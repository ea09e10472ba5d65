// Package noticeboard raises and ends the lasting notices about a SQL sink's tables. A lasting
// notice is a warning that stays in effect until its cause is fixed or it expires.
//
// Each notice has a basis, which records the facts that caused it. The gateway saves the basis in
// its log, so the format must not change. A [Board] ends a notice when a table's definition or the
// settings no longer match that basis. The package does no I/O.
package noticeboard
