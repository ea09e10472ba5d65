// Package ledger reads and writes a SQL sink's own tables: forebay_sinks, forebay_lanes, forebay_ledger
// and forebay_positions. No other package sends statements for them. DESIGN.md has
// their formats, and explains why a crash at any step is safe.
//
//   - A [Store] reads what needs no open lane, such as the owner and each lane's progress (its mark).
//   - A [Claim] makes the sink the owner of its target, fences lower terms, and provides a Lane.
//   - A [Lane] checks that its term is still current, and records each applied batch.
//   - [OwnedTables] divides the tables of a pattern among gateways.
//   - [Notes] and [LaneNotes] give access to the rows of the ledger that are not batches.
//   - A [Log] is the ledger of all lanes, as a repair uses it.
//
// An opening lasts from one Open of a sink until its Close. A pattern is a table setting that derives
// the table's name from each record. A share is one sink's row in forebay_sinks; several sinks can
// have shares of the same pattern. A table is awaited if the sink's first record has yet to create it.
//
// The package holds no connection. Its callers pass one, and begin the transactions unless a method
// accepts a [sqlmodel.Conn].
package ledger
