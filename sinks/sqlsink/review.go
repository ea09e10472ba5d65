package sqlsink

import (
	"context"
	"slices"

	"forebay/internal/notice"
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
		if err := p.sink.checkRequired(f); err != nil && !p.isolatesTables() {
			return err
		}
		p.sink.warnOfRows(f)
	}
	return nil
}

// warnOfRows raises the notices for the rows of one table, before the batch is settled.
func (s *Sink) warnOfRows(f *planning.Filler) {
	t, findings := f.Table(), f.Findings()
	if s.fixed != "" {
		findings = append(findings, planning.UnknownPreserved(s.layout, t)...)
	}
	findings = s.withoutExplained(t.Name, findings)
	s.warn(t.Name, t.Stored, findings...)
	s.warnOfUnstored(f)
	s.warnOfSpellings(f)
	if i := slices.IndexFunc(findings, func(f planning.Finding) bool { return f.Code == notice.ColumnTooNarrow }); i >= 0 {
		s.obstacles.noteNarrow(t.Name, findings[i].Column)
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
	if !p.layout.HasFields || p.grown {
		return false
	}
	return slices.ContainsFunc(b.filler.TakeWants(), func(w planning.Want) bool {
		if o, known := p.sink.obstacles.find(b.table.Name, w.Subject); known {
			// A record is never refused for an obstacle that may have been removed.
			return o.isDue() || (!w.Optional && !o.bypassed)
		}
		return !w.Optional || !b.staysNarrow
	})
}

// withoutExplained drops the findings about narrow columns for which an obstacle has its own finding.
func (s *Sink) withoutExplained(table string, findings []planning.Finding) []planning.Finding {
	return slices.DeleteFunc(findings, func(f planning.Finding) bool {
		if f.Code != notice.ColumnTooNarrow {
			return false
		}
		o, known := s.obstacles.find(table, f.Column)
		return known && o.isLasting()
	})
}
