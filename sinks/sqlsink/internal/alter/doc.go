// Package alter creates a SQL sink's tables, and changes them while other programs are using them.
//
// Package planning decides which changes a table needs, in a pass over the batch that is called a
// survey. A [Changer] decides which of those changes are safe to make now, and what happens to the
// affected values if an obstacle prevents a change. All lanes and nodes learn of failed attempts from
// the table's history in the ledger. DESIGN.md lists the crash points of a rewrite.
package alter
