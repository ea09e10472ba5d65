// Package planning decides how rows fit a table. It does no I/O, so a delivery, an audit, a rewind's
// trial and a preview all reach the same decisions.
//
//   - [Plan] binds the settings to a stored definition, and returns the table that the sink fills.
//   - A [Filler] converts the rows of one table into a [Chunk]. It reports each [Finding] that deserves
//     a warning, and each change of the table that the rows want.
//   - A [Survey] reads rows, and proposes the new columns and wider types that they need.
//   - An [Evidence] summarizes the facts behind a finding, so that its warning can end when they change.
//
// The functions may run concurrently on one layout. Each value of these types serves one goroutine.
package planning
