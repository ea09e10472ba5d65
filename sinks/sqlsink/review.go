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
		p.sink.warn(b.table.Name, b.table.Stored, p.sink.withoutExplained(b.table.Name, findings)...)
		p.sink.endRewound(b.table.Name)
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

// needsSurvey tells whether the sink should try to change a table for the rows so far.
func (p *pass) needsSurvey(b binding) bool {
	if !p.fields || p.grown {
		return false
	}
	f := p.fillerOf(b.table)
	wants := f.wants
	f.wants = nil
	return slices.ContainsFunc(wants, func(w want) bool {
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
		if f.cause != causeNarrow {
			return false
		}
		o, known := s.obstacles.find(table, f.column)
		return known && o.isLasting()
	})
}
