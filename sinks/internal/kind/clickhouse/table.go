package clickhouse

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/mapped"
)

// table writes rows as JSONEachRow, for one attempt.
type table struct {
	columns []column
	// list names the columns for an INSERT. It is "" unless one is EPHEMERAL, which needs that.
	list    string
	matcher *typed.Matcher
	// needsField is true if a row says nothing about its record unless a field fills a column.
	needsField bool
	watch      *typed.Watch
	writer     writer
	values     []typed.Value
	// places has the column of each field of the current row. unused lists the fields without one.
	places []int
	unused []typed.Field
	// rest is nil without mapping.rest.
	rest *tableRest
}

type column struct {
	name string
	// label is the name as JSON, with its colon.
	label []byte
	kind  *kind
	rules typed.Rules
	// cell is the mapping's column that fills it, or -1.
	cell int
	// byField is true if a field fills that cell.
	byField, origin bool
	// required is true if the server would put a zero in place of the column's DEFAULT.
	required bool
	// usesRest is true if a value that the column cannot hold goes into the rest column.
	usesRest bool
}

func newTable(described []resultRow, m sinks.Mapper, n nulls, fillsDefaults bool) (*table, error) {
	t := &table{needsField: sinks.HasFields(m), writer: writer{nulls: n}}
	var names, quoted []string
	for _, d := range described {
		if d.Default == "MATERIALIZED" || d.Default == "ALIAS" {
			continue
		}
		names, quoted = append(names, d.Name), append(quoted, quote(d.Name, "`"))
		t.columns = append(t.columns, column{
			name: d.Name, label: append(typed.AppendQuoted(nil, []byte(d.Name)), ':'), kind: parseKind(d.Type),
			rules: sinks.RulesOf(m, -1), cell: -1, origin: sinks.OriginKind(d.Name) != "", required: d.Default != "" && !fillsDefaults,
		})
	}
	if slices.ContainsFunc(described, func(d resultRow) bool { return d.Default == "EPHEMERAL" }) {
		t.list = " (" + strings.Join(quoted, ",") + ")"
	}
	if err := t.bindRest(m, names); err != nil {
		return nil, err
	}
	watched := make([]typed.Watched, len(names))
	for i, c := range mapped.Describe(m).Columns {
		if t.rest != nil && i == t.rest.cell {
			watched[t.rest.column].Rest = true
			continue
		}
		at := byname.LookUp(names, c.Name)
		if at < 0 || t.columns[at].cell >= 0 {
			return nil, fmt.Errorf("the table has no column %q that takes values: add it, or correct the mapping", c.Name)
		}
		t.columns[at].cell, t.columns[at].rules = i, c.Rules
		watched[at].Reads = c.Reads
		if c.Expression == "" {
			t.columns[at].byField = !t.columns[at].origin
		} else if byname.FromValue(c.Name, c.Expression) {
			t.needsField = false
		}
	}
	for i, c := range t.columns {
		watched[i].Name, watched[i].Class, watched[i].Rules = c.name, c.kind.Class, c.rules
		if c.cell >= 0 || c.origin {
			names[i] = ""
		}
	}
	t.matcher, t.watch, t.values = typed.NewMatcher(names), typed.NewWatch(watched), make([]typed.Value, len(names))
	t.matcher.SkipAmbiguous = t.rest != nil
	return t, nil
}

// gather finds the value of each column.
func (t *table) gather(row *sinks.Row) error {
	matched := !t.needsField
	for i := range t.columns {
		switch c := &t.columns[i]; {
		case c.cell >= 0:
			t.values[i] = row.Cells[c.cell]
			matched = matched || c.byField && t.values[i].Class != typed.Absent
		case c.origin:
			t.values[i] = row.Origin(c.name)
		default:
			t.values[i] = typed.Value{Class: typed.Absent}
		}
	}
	columns, err := t.matcher.Match(row.Fields)
	if err != nil {
		return err
	}
	t.places, t.unused = columns, t.unused[:0]
	for i, at := range columns {
		if at < 0 {
			t.watch.Unused(row.Fields[i].Name)
			t.unused = append(t.unused, row.Fields[i])
		} else {
			t.values[at], matched = row.Fields[i].Value, true
		}
	}
	if !matched {
		return byname.NoMatch(row.Fields)
	}
	t.watch.Row(t.values)
	return nil
}

// appendRow appends one line. An error refuses the record.
func (t *table) appendRow(dst []byte, row *sinks.Row) (_ []byte, err error) {
	if err := t.gather(row); err != nil {
		return nil, err
	}
	t.writer.scanner.Reset()
	if t.rest != nil {
		t.rest.Reset()
	}
	dst = append(dst, '{')
	for i := range t.columns {
		switch c, v := &t.columns[i], &t.values[i]; {
		case t.rest != nil && i == t.rest.column:
		case c.usesRest && !v.IsNil():
			dst, err = t.appendOrKeep(dst, row, i)
		default:
			dst, err = t.appendColumn(dst, c, v)
		}
		if err != nil {
			return nil, fmt.Errorf("column %q is %s: %w", t.columns[i].name, t.columns[i].kind.SQL, err)
		}
	}
	if t.rest != nil {
		if dst, err = t.appendRest(dst); err != nil {
			return nil, err
		}
	}
	return append(dst, "}\n"...), nil
}

// appendColumn appends a name and its value, or nothing for the column's default. It may change v.
func (t *table) appendColumn(dst []byte, c *column, v *typed.Value) ([]byte, error) {
	switch {
	case v.Class != typed.Absent && (v.Class != typed.Null || c.kind.nullable || t.writer.nulls == refuseNulls):
		return t.writer.append(append(separate(dst), c.label...), c.kind, &c.rules, v)
	case c.required:
		return nil, errors.New("the record has no value, and this old server would not fill in the DEFAULT")
	}
	return dst, nil
}

// separate appends a comma, unless a list or an object has just begun.
func separate(dst []byte) []byte {
	if last := dst[len(dst)-1]; last == '{' || last == '[' {
		return dst
	}
	return append(dst, ',')
}
