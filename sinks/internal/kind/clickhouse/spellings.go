package clickhouse

import "forebay/sinks/internal/byname"

// spellingNotices names each column that addColumns has created for a further spelling of a field.
func spellingNotices(s *schema, settings *Settings) (notices []string) {
	var columns []byname.Spelled
	for i := range s.columns {
		if c := &s.columns[i]; !c.isComputed() {
			columns = append(columns, byname.Spelled{Column: c.Name, Field: c.madeFor()})
		}
	}
	splits := byname.Splits(columns, settings.SeparateSpellings)
	for _, split := range splits[:min(len(splits), maxNotices)] {
		notices = append(notices, "table "+settings.Table+" "+split.Notice())
	}
	return notices
}
