package sqlsink

import (
	"slices"
	"strings"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/byname"
)

// comparesKeys tells whether a table's key must be that of the events. One that an expression takes
// from the record's bytes cannot be compared.
func (l *layout) comparesKeys(t *Table) bool {
	return t.Stored != nil && t.Mode == Upsert && l.unwraps && !l.target.IgnoreEventKey &&
		!slices.ContainsFunc(t.Columns, func(c Column) bool {
			return c.Key && (byname.IsOrigin(c.Name) || bykey.ReadsRecord(c.expression))
		})
}

// checkKey refuses an event whose key has more fields than the table's. Rows that differ only in
// those would replace each other.
func (f *filler) checkKey(row *sinks.Row) error {
	var further []string
	hasKey, otherKey := false, false
	for _, fields := range [...][]typed.Field{row.Taken, row.Fields} {
		for i := range fields {
			field := &fields[i]
			hasKey = hasKey || field.Key
			switch fills := f.fillsKey(field); {
			case fills && !field.Key:
				otherKey = true
			case field.Key && !fills:
				further = append(further, f.columnNameOf(field))
			}
		}
	}
	if otherKey || further == nil {
		// Both keys may be unique, so only the operator can tell.
		if otherKey && hasKey && f.layout.changes {
			f.note(finding{code: notice.KeyMismatch})
		}
		return nil
	}
	advice := f.layout.keyAdvice(f.table, further)
	f.note(refusal(notice.KeyTooShort, "", "the event has more key columns than the table, so rows would be merged", advice))
	return bykey.LongerKey(advice)
}

func (f *filler) fillsKey(field *typed.Field) bool {
	for _, i := range f.keys {
		if f.fields[i] == field || slices.Contains(f.layout.readsOf(&f.table.Columns[i]), string(field.Name)) {
			return true
		}
	}
	return false
}

func (f *filler) columnNameOf(field *typed.Field) string {
	if i := slices.Index(f.fields, field); i >= 0 {
		return f.layout.dialect.Quote(f.table.Columns[i].Name)
	}
	return record.Private(f.layout.dialect.Quote(string(field.Name)))
}

// keyAdvice says how a table's key gets further columns, which are identifiers.
func (l *layout) keyAdvice(t *Table, further []string) string {
	var names []string
	for _, name := range t.keyNames() {
		names = append(names, l.dialect.Quote(name))
	}
	columns := slices.Concat(names, further)
	advice := "set the table's primary key to (" + strings.Join(columns, ", ") + ")"
	primary := slices.IndexFunc(t.Stored.Unique, func(x Index) bool { return x.Primary && x.Covers(t) })
	if d, ok := l.dialect.(Alterer); ok && primary >= 0 {
		advice = "run " + d.AlterKeySQL(t, &t.Stored.Unique[primary], columns)
	}
	if len(l.target.Key) > 0 {
		return "extend key, and " + advice
	}
	return advice
}
