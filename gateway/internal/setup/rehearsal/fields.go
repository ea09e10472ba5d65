package rehearsal

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// fields knows which fields the records have, and which of them the mapping hides.
type fields struct {
	// whole is the mapping without the settings that drop or rename fields. It is nil unless the
	// mapping has fields.
	whole sinks.Mapper
	// hidden has the names of the hidden fields at any depth, in lower case.
	hidden []string
}

func newFields(ctx context.Context, m *sinks.Mapping, records []record.Record) (*fields, error) {
	f := new(fields)
	if m == nil {
		return f, nil
	}
	omitted, err := mapping.OmittedFields(ctx, *m, records)
	if err != nil {
		return nil, err
	}
	for _, path := range m.Include {
		if parent, _, isNested := strings.Cut(path, "."); isNested { // its other members are hidden
			omitted = append(omitted, parent)
		}
	}
	for _, path := range slices.Concat(omitted, m.Hash, slices.Collect(maps.Keys(m.Mask))) {
		name := path[strings.LastIndex(path, ".")+1:]
		f.hidden = append(f.hidden, strings.ToLower(name), strings.ToLower(cmp.Or(m.Rename[path], name)))
	}
	whole := *m
	whole.Include, whole.Exclude, whole.Rename = nil, nil, nil
	if program, err := mapping.Compile(whole); err == nil && m.HasFields() { // without it, has finds no field
		f.whole = program
	}
	return f, nil
}

// has reports whether a record has a field with the name and the value of a stored column.
func (f *fields) has(ctx context.Context, rec *record.Record, stored readback.Value) bool {
	if f.whole == nil {
		return false
	}
	rows := sinks.Rows{ColumnsOnly: true}
	if refused, err := sinks.ApplyAll(ctx, f.whole, rec, &rows); refused != nil || err != nil {
		return false
	}
	isStored := func(field typed.Field) bool {
		if field.IsNil() || !strings.EqualFold(string(field.Name), stored.Column) {
			return false
		}
		text := string(field.AppendText(nil))
		return stored.Text == text || stored.Text == strconv.Quote(text)
	}
	return slices.ContainsFunc(rows.List, func(row sinks.Row) bool { return slices.ContainsFunc(row.Fields, isStored) })
}

// show returns both values of a mismatch. The connector may have stored a field that the mapping hides, so
// it withholds a stored value if its column or its text has the name of such a field.
func (f *fields) show(m mismatch) (stored, sink string) {
	const absent = "nothing"
	stored, sink = excerpts(cmp.Or(m.stored.Text, absent), cmp.Or(m.sink.Text, absent))
	column, text := strings.ToLower(m.sink.Column), strings.ToLower(m.stored.Text)
	isNamed := func(name string) bool { // in a flattened name, in JSON, or in a struct
		return strings.HasSuffix(column, name) || strings.Contains(text, name+`"`) || strings.Contains(text, name+`\"`) || strings.Contains(text, name+"=")
	}
	if m.stored.Digest != 0 && slices.ContainsFunc(f.hidden, isNamed) {
		stored = "a value that the mapping hides"
	}
	return stored, sink
}

// excerpts shortens two long texts to the place where they begin to differ.
func excerpts(a, b string) (string, string) {
	const width, before = 100, 20
	x, y := []rune(a), []rune(b)
	start := 0
	if max(len(x), len(y)) > width {
		for start < min(len(x), len(y)) && x[start] == y[start] {
			start++
		}
		start = max(0, start-before)
	}
	cut := func(text []rune) string {
		shown := string(text[start:min(len(text), start+width)])
		if start > 0 {
			shown = "…" + shown
		}
		if start+width < len(text) {
			shown += "…"
		}
		return shown
	}
	return cut(x), cut(y)
}
