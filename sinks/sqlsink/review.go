package sqlsink

import (
	"context"
	"slices"

	"forebay/internal/notice"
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
		f.report(ctx)
		if err := p.sink.checkRequired(f); err != nil && !p.isolatesTables() {
			return err
		}
		p.sink.warnOfRows(f)
	}
	return nil
}

// warnOfRows raises the notices for the rows of one table, before the batch is settled.
func (s *Sink) warnOfRows(f *filler) {
	t, findings := f.Table(), f.Findings()
	if s.fixed != "" {
		findings = append(findings, s.unknownPreserved(t)...)
	}
	findings = s.withoutExplained(t.Name, findings)
	s.warn(t.Name, t.Stored, findings...)
	s.warnOfUnstored(f)
	s.warnOfSpellings(f)
	if i := slices.IndexFunc(findings, func(f finding) bool { return f.code == notice.ColumnTooNarrow }); i >= 0 {
		s.obstacles.noteNarrow(t.Name, findings[i].column)
	}
}

// failedToWiden tells whether a batch of this opening has left a table too narrow, and it still is. An
// earlier opening does not count, because the obstacle may have been removed in the meantime.
func (s *Sink) failedToWiden(table string) bool {
	column, found := s.obstacles.narrowColumn(table)
	if found {
		_, found = s.notices.Find(notice.ColumnTooNarrow, notice.Subject{Table: table, Column: column})
	}
	return found
}

// isolatesTables tells whether a table that needs an operator refuses its records, so that other
// tables go on. Otherwise the sink waits. It also waits if the records would be dropped.
func (a *attempt) isolatesTables() bool { return a.fixed == "" && !a.batch.DropsRefused }

// needsSurvey tells whether the sink should try to change a table for the rows so far.
func (p *pass) needsSurvey(b binding) bool {
	if !p.fields || p.grown {
		return false
	}
	return slices.ContainsFunc(b.filler.TakeWants(), func(w want) bool {
		if o, known := p.sink.obstacles.find(b.table.Name, w.subject); known {
			// A record is never refused for an obstacle that may have been removed.
			return o.isDue() || (!w.optional && !o.bypassed)
		}
		return !w.optional || !b.staysNarrow
	})
}

// withoutExplained drops the findings about narrow columns for which an obstacle has its own finding.
func (s *Sink) withoutExplained(table string, findings []finding) []finding {
	return slices.DeleteFunc(findings, func(f finding) bool {
		if f.code != notice.ColumnTooNarrow {
			return false
		}
		o, known := s.obstacles.find(table, f.column)
		return known && o.isLasting()
	})
}
