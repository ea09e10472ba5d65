package clickhouse

import (
	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
)

// splitsOf finds each column that addColumns has created for a further spelling of a field.
func splitsOf(s *schema, settings *Settings) []byname.Split {
	var columns []byname.Spelled
	for i := range s.columns {
		if c := &s.columns[i]; !c.isComputed() {
			columns = append(columns, byname.Spelled{Column: c.Name, Field: c.createdFor()})
		}
	}
	return byname.Splits(columns, settings.SeparateSpellings)
}

// spellings checks, with the rows of one attempt, whether two columns store the same field.
type spellings struct {
	table *table
	watch *byname.SplitWatch
	// mapped has the names of the mapping's columns that fields fill, by cell. Such a field is missing
	// from Row.Fields.
	mapped map[int][]byte
	fields []typed.Field
}

func newSpellings(t *table) spellings {
	s := spellings{table: t, watch: byname.WatchSplits(t.splits), mapped: map[int][]byte{}}
	for _, c := range t.columns {
		if c.byField {
			s.mapped[c.cell] = []byte(c.name)
		}
	}
	return s
}

func (s *spellings) note(row *sinks.Row) {
	if len(s.table.splits) == 0 {
		return
	}
	s.fields = append(s.fields[:0], row.Fields...)
	for cell, name := range s.mapped {
		if row.Cells[cell].Class != typed.Absent {
			s.fields = append(s.fields, typed.Field{Name: name})
		}
	}
	s.watch.Note(s.fields)
}

// report gives each notice a basis, because the values stay in two columns if the mapping changes.
func (s *spellings) report(set *notice.Set, table string) {
	for _, split := range s.watch.Judge(set, table) {
		set.Raise(notice.Lasting{Notice: split.Warning(table), Basis: split.First.Column})
	}
}
