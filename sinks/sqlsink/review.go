package sqlsink

import (
	"context"
	"slices"

	"forebay/sinks/sqlsink/internal/planning"
)

// review judges and reports how the records have met each table.
func (p *pass) review(ctx context.Context) error {
	done := map[*Table]bool{nil: true}
	for _, b := range p.tables {
		if done[b.table] || !b.filler.IsUsed() {
			continue
		}
		done[b.table] = true
		f := b.filler
		f.Report(ctx)
		if err := p.sink.given.check(f); err != nil && !p.isolatesTables() {
			return err
		}
		p.warnOfRows(f)
	}
	return nil
}

// warnOfRows raises the notices for the rows of one table, before the batch is settled.
func (p *pass) warnOfRows(f *planning.Filler) {
	t, findings := f.Table(), f.Findings()
	if p.fixed != "" {
		findings = append(findings, planning.UnknownPreserved(p.layout, t)...)
	}
	findings = p.sink.changer.WithoutExplained(t.Name, findings)
	p.sink.board.Warn(t.Name, t.Stored, findings...)
	p.sink.board.WarnOfUnstored(f)
	p.sink.board.WarnOfSpellings(f)
	p.sink.changer.NoteNarrow(t.Name, findings)
}

// isolatesTables tells whether a table that needs an operator refuses its records, so that other
// tables go on. Otherwise the sink waits. It also waits if the records would be dropped.
func (a *attempt) isolatesTables() bool { return a.fixed == "" && !a.batch.DropsRefused }

// needsSurvey tells whether the sink should try to change a table for the rows so far.
func (p *pass) needsSurvey(b *binding) bool {
	if !p.layout.HasFields || p.grown {
		return false
	}
	return slices.ContainsFunc(b.filler.TakeWants(), func(w planning.Want) bool {
		return p.sink.changer.IsWorthSurvey(b.table.Name, w, b.staysNarrow)
	})
}
