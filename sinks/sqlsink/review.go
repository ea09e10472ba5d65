package sqlsink

import (
	"context"
	"slices"
)

// review judges and reports how the records have met each table.
func (p *pass) review(ctx context.Context) error {
	done := map[*Table]bool{nil: true}
	for _, b := range p.tables {
		if done[b.table] || b.table.filler == nil {
			continue
		}
		done[b.table] = true
		f := b.table.filler
		f.report(ctx)
		if err := p.sink.checkRequired(f); err != nil && !p.isolatesTables() {
			return err
		}
		p.unstored = append(p.unstored, p.sink.unstoredBy(f)...)
		findings := slices.Concat(f.findings, f.resetColumns(), p.sink.unknownPreserved(b.table), p.splitFields(b.table.Stored))
		p.sink.warn(b.table.Name, b.table.Stored, findings...)
	}
	return nil
}

// isolatesTables tells whether a table that needs an operator refuses its records, so that other
// tables go on. Otherwise the sink waits. It also waits if the records would be dropped.
func (a *attempt) isolatesTables() bool { return a.fixed == "" && !a.batch.DropsRefused }

// refusal is the finding for a table that falls behind its source.
func refusal(cause noticeCause, column string, reason error) finding {
	return finding{cause: cause, column: column, text: "is causing records to be refused: " + reason.Error()}
}

// needsSurvey tells whether a table must change before it takes the rows so far.
func (p *pass) needsSurvey(b binding) bool {
	if !p.fields || p.grown {
		return false
	}
	f := p.fillerOf(b.table)
	return f.outgrown || (f.narrow && !b.staysNarrow)
}
