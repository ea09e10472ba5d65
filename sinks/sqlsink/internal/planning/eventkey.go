package planning

import (
	"slices"
	"strings"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/byname"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// comparesKeys reports whether a table's key must match the key of the events. A key that an
// expression computes from the record's raw bytes cannot be compared.
func comparesKeys(l *sqlmodel.Layout, t *sqlmodel.Table) bool {
	if t.Stored == nil || t.Mode != sqlmodel.Upsert {
		return false
	}
	isIncomparable := func(c sqlmodel.Column) bool {
		return c.Key && (byname.IsOrigin(c.Name) || bykey.ReadsRecord(sqlmodel.BindingOf(&c).Expression))
	}
	return l.Unwraps && !l.Target.IgnoreEventKey && !slices.ContainsFunc(t.Columns, isIncomparable)
}

// checkKey refuses an event whose key has more fields than the table's key, because rows that
// differ only in the extra fields would overwrite each other.
func (f *Filler) checkKey(row *sinks.Row) error {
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
	if usesKeyIndex(f.layout, f.table) && (otherKey || further != nil || !f.hasWholeKey()) {
		return f.refuseOtherKey(row)
	}
	if otherKey || further == nil {
		// Both keys may be unique, so only the operator can decide whether the mismatch is a
		// problem.
		if otherKey && hasKey && f.layout.HasChanges {
			f.note(Finding{Code: notice.KeyMismatch})
		}
		return nil
	}
	advice := keyAdvice(f.layout, f.table, further)
	f.note(Refusal(notice.KeyTooShort, "", "the event has more key columns than the table, so rows would be merged", advice))
	return bykey.LongerKey(advice)
}

// hasWholeKey reports whether the current row has a field for each key column.
func (f *Filler) hasWholeKey() bool {
	return !slices.ContainsFunc(f.keys, func(i int) bool { return !f.HasField(i) })
}

func (f *Filler) fillsKey(field *typed.Field) bool {
	for _, i := range f.keys {
		if f.binder.Sources[i] == field || slices.Contains(f.layout.ReadsOf(&f.table.Columns[i]), string(field.Name)) {
			return true
		}
	}
	return false
}

func (f *Filler) columnNameOf(field *typed.Field) string {
	if i := slices.Index(f.binder.Sources, field); i >= 0 {
		return f.layout.Dialect.Quote(f.table.Columns[i].Name)
	}
	return record.Private(f.layout.Dialect.Quote(string(field.Name)))
}

// keyAdvice explains how to extend a table's key by further columns, whose names are already
// quoted.
func keyAdvice(l *sqlmodel.Layout, t *sqlmodel.Table, further []string) string {
	var names []string
	for _, name := range sqlmodel.KeyNames(t) {
		names = append(names, l.Dialect.Quote(name))
	}
	columns := slices.Concat(names, further)
	advice := "set the table's primary key to (" + strings.Join(columns, ", ") + ")"
	primary := slices.IndexFunc(t.Stored.Unique, func(x sqlmodel.Index) bool { return x.Primary && x.Covers(t) })
	if d, ok := l.Dialect.(sqlmodel.Alterer); ok && primary >= 0 {
		advice = "run " + d.AlterKeySQL(t, &t.Stored.Unique[primary], columns)
	}
	if len(l.Target.Key) > 0 {
		return "extend key, and " + advice
	}
	return advice
}
