package config

import (
	"slices"
	"strings"

	"forebay/sinks"
)

func (s Sink) validateExpiry(report Report) {
	if s.ExpiresAfter < 0 {
		report("expiresAfter", `must be a positive duration, such as "30d"`)
	}
	if s.ExpiresAfter > 0 && s.keepsTotals() {
		report("expiresAfter", "cannot be used with running totals, because a repair that omits older records would compute wrong totals: "+
			"remove this key, and run `forebay audit --accept-deleted` after you have deleted rows")
	}
	switch m := s.Mapping; {
	case s.ExpiresBy == "":
	case s.ExpiresAfter == 0:
		report("expiresBy", `has no effect without expiresAfter: add a duration such as expiresAfter = "30d"`)
	case m == nil || !mayHaveColumn(m, s.ExpiresBy):
		report("expiresBy", "the mapping has no column %q: add the column to mapping.columns, or remove this key to use the records' timestamps", s.ExpiresBy)
	case m.Each != "":
		report("expiresBy", "cannot be used with mapping.each, because the rows of one record could expire at different times: remove this key to use the records' timestamps")
	}
}

func (s Sink) keepsTotals() bool {
	return slices.ContainsFunc(s.Tables, func(t Table) bool {
		updates, hasRules := t.Settings.(sinks.UpdateSettings)
		return hasRules && len(updates.UpdateRules()) > 0
	})
}

func mayHaveColumn(m *sinks.Mapping, name string) bool {
	hasFields := m.Fields != "" || m.Unwrap != "" || m.Schema != nil
	return hasFields || slices.ContainsFunc(m.Columns, func(c sinks.Column) bool { return strings.EqualFold(c.Name, name) })
}
