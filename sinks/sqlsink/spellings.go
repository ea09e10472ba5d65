package sqlsink

import "forebay/sinks/internal/byname"

// splitFields returns a finding for each column that stores a further spelling of another column's
// field. The definition alone reveals these, but they are saved like other findings, so that a sink
// with many tables need not read them all when it starts.
func (l *layout) splitFields(stored *Stored) (findings []finding) {
	if !l.fields {
		return nil
	}
	var columns []byname.Spelled
	for i := range stored.Columns {
		if c := &stored.Columns[i]; !c.Computed && !SameName(c.Name, l.target.SoftDelete) {
			columns = append(columns, byname.Spelled{Column: c.Name, Field: l.noteOf(c).field})
		}
	}
	for _, split := range byname.Splits(columns, l.target.SeparateSpellings) {
		findings = append(findings, finding{cause: causeSpelling, column: split.Second.Column, text: split.Notice()})
	}
	return findings
}
