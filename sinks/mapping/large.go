package mapping

import "forebay/internal/record"

// wouldKeep reports whether mapping a record would leave large values in a long-lived Program. Its
// variables, stack and buffers retain such values until the next record, which an idle sink may
// never receive.
func (p *Program) wouldKeep(rec *record.Record) bool {
	return rec.Size() >= record.LargeBytes && !p.disposable
}

// disposableClone returns a Program that is garbage collected together with the rows that it
// produces.
func (p *Program) disposableClone() *Program {
	c := p.Clone()
	c.disposable = true
	c.provenanceHolder = p.provenanceHolder
	return c
}
