package sqlsink

import (
	"context"
	"slices"

	"forebay/sinks/sqlsink/internal/planning"
)

// review runs after all rows are written. For each table, it checks the required fields, and
// reports what happened to the records' values.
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
	return p.resolveRowless(ctx)
}

// warnOfRows raises the notices for the rows of one table, before the batch is settled.
func (p *pass) warnOfRows(f *planning.Filler) {
	t := f.Table()
	findings := f.Findings()
	if p.fixed != "" {
		findings = append(findings, planning.UnknownPreserved(p.layout, t)...)
	}
	findings = p.sink.changer.WithoutExplained(t.Name, findings)
	p.sink.board.Warn(t.Name, t.Stored, findings...)
	p.sink.board.WarnOfUnstored(f)
	p.sink.board.WarnOfSpellings(f)
	p.sink.changer.NoteNarrow(t.Name, findings)
}

// isolatesTables reports whether the sink refuses the records of a table that needs an operator, so
// that delivery to other tables continues. The sink is blocked instead if it has a single table, or
// if refused records would be dropped.
func (a *attempt) isolatesTables() bool { return a.fixed == "" && !a.batch.DropsRefused }

// needsSurvey reports whether the rows so far call for a change to the table, in which case the
// sink must survey the fields of the whole batch.
func (p *pass) needsSurvey(b *binding) bool {
	if !p.layout.HasFields || p.grown {
		return false
	}
	return slices.ContainsFunc(b.filler.TakeWants(), func(w planning.Want) bool {
		return p.sink.changer.IsWorthSurvey(b.table.Name, w, b.staysNarrow)
	})
}
