package mapping

import "forebay/internal/record"

// wouldKeep tells whether mapping a record would leave large values in a long-lived Program. Its
// variables, stack and buffers keep them until the next record, which an idle sink may never get.
func (p *Program) wouldKeep(rec *record.Record) bool {
	return rec.Size() >= record.LargeBytes && !p.disposable
}

// disposableClone returns a Program that becomes garbage with the rows that it makes.
func (p *Program) disposableClone() *Program {
	c := p.Clone()
	c.disposable = true
	return c
}
