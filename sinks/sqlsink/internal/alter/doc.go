// Package alter creates a SQL sink's tables, and changes them while other programs are using them.
//
// Package planning decides which changes a table needs. A [Changer] decides which of them are safe to
// make now, and what becomes of the affected values if an obstacle prevents one. All lanes and nodes
// learn of failed attempts from the table's history in the ledger. The DESIGN.md of sqlsink lists the
// crash points of a rewrite.
package alter
