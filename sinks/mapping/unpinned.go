package mapping

import (
	"fmt"
	"strings"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/rest"
)

// unpinned handles the fields of a record that the version in Config.Schema lacks.
type unpinned struct {
	program *Program
	// rest is the index of the rest column, or -1.
	rest    int
	objects rest.Builder
	// silent contains the fields that need no further notice, because an expression reads them or
	// because they were already reported. reported counts the latter.
	silent   map[string]bool
	reported int
}

func newUnpinned(p *Program) *unpinned {
	u := &unpinned{program: p, rest: p.RestColumn(), silent: map[string]bool{}}
	for i := range p.names {
		for _, name := range p.FieldsRead(i) {
			u.silent[name] = true
		}
	}
	return u
}

// take lists the unpinned fields in Row.Fields. They carry their values only if there is a rest
// column, because a sink must not store them anywhere else.
func (u *unpinned) take(row *sinks.Row, rows *sinks.Rows) error {
	p := u.program
	if u.rest >= 0 {
		row.Cells[u.rest] = typed.Value{Class: typed.Absent}
	}
	if row.Delete {
		return nil
	}
	switch {
	case u.rest >= 0:
		if err := u.keep(row, rows); err != nil {
			return fmt.Errorf("mapping rest: %w", p.run.reason(err))
		}
	case p.run.value != nil:
		u.report(row)
	}
	return nil
}

func (u *unpinned) keep(row *sinks.Row, rows *sinks.Rows) error {
	p := u.program
	d, err := p.schemaValue()
	if err != nil {
		return err
	}
	row.Fields = p.reader.AppendUnused(row.Fields, d)
	members, _ := d.Value.(map[string]any)
	for i := range row.Fields {
		f := &row.Fields[i]
		if v := members[string(f.Name)]; v != nil {
			f.Value = typed.Value{Class: typed.JSON, Checked: true}
			if f.Bytes, err = p.run.document(v); err != nil {
				return err
			}
		}
	}
	if rows.FillsRest {
		return nil
	}
	if len(rows.List) == 1 {
		u.objects.Reset()
	}
	return fillRest(row, u.rest, &u.objects)
}

func (u *unpinned) report(row *sinks.Row) {
	p := u.program
	d := *p.run.value
	row.Fields = p.reader.AppendUnused(row.Fields, d)
	members, _ := d.Value.(map[string]any)
	for i := 0; i < len(row.Fields) && u.reported < maxUnpinnedFields; i++ {
		if name := row.Fields[i].Name; !u.silent[string(name)] && members[string(name)] != nil {
			u.silent[string(name)] = true
			u.reported++
			p.notices.Raise(notice.Lasting{Notice: unpinnedNotice(string(name), p.config.Schema)})
		}
	}
}

// unstoredPrefix begins the message about an unstored field, for [CountUnstored].
const unstoredPrefix = "unstored field "

func unpinnedNotice(field string, s *sinks.SchemaColumns) notice.Notice {
	return notice.Notice{
		Code: notice.UnstoredField, Subject: notice.Subject{Field: field},
		Message: fmt.Sprintf(unstoredPrefix+"%s: version %d of subject %q does not define this field, so its values are not stored",
			record.Private(fmt.Sprintf("%.64q", field)), s.Version, s.Subject),
		Next: `Set mapping.schema.version to a version that has the field, set mapping.rest = "_rest", or replace mapping.schema with fields = "registry". ` +
			"Then run `forebay sinks rewind` to redeliver the older records that are still in the log",
	}
}

// CountUnstored counts those results of [Program.Notices] that name an unstored field.
//
// Deprecated: Use [Program.UnpinnedFields], which does not depend on the wording.
func CountUnstored(notices []string) (n int) {
	for _, text := range notices {
		if strings.HasPrefix(text, unstoredPrefix) {
			n++
		}
	}
	return n
}
