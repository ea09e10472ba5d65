package bulk

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/placeholder"
	"forebay/sinks/internal/textform"
)

// Source appends one text of a row. An error refuses the record.
type Source func(dst []byte, row *sinks.Row) ([]byte, error)

// ErrNil is the error of a [Source] that finds no value.
var ErrNil = errors.New("has no value")

// ColumnSource returns the text of a mapping's column, or under fields that of any field.
func ColumnSource(m sinks.Mapper, name string) (Source, error) {
	at, column := slices.Index(sinks.Columns(m), name), new(textform.Column)
	if at >= 0 {
		column = &textform.Of(m)[at]
	} else if !sinks.HasFields(m) || strings.HasPrefix(name, MetaPrefix) {
		return nil, fmt.Errorf(`the mapping has no column %q; add the column, or set fields = "json" to use a field of the record's value`, name)
	}
	return func(dst []byte, row *sinks.Row) ([]byte, error) {
		var v typed.Value
		if at >= 0 {
			v = row.Cells[at]
		}
		for i := 0; at < 0 && i < len(row.Fields); i++ {
			if string(row.Fields[i].Name) == name {
				v = row.Fields[i].Value
			}
		}
		switch v, err := convert(column, v); {
		case err != nil:
			return nil, fmt.Errorf("column %q: %w", name, err)
		case v.Class == typed.Unchanged:
			return nil, fmt.Errorf("column %q: %w", name, ErrUnchanged)
		case v.IsNil():
			return nil, fmt.Errorf("column %q %w", name, ErrNil)
		default:
			return v.AppendText(dst), nil
		}
	}, nil
}

// Part is a text of a template, and the placeholder after it. The last part has none.
type Part struct {
	Text, Name string
	Source     Source
}

// Template is a text with placeholders such as {topic}.
type Template []Part

// Split cuts a template into its parts, which have no sources yet.
func Split(text string) (t Template, err error) {
	for {
		before, rest, opens := strings.Cut(text, "{")
		name, after, closes := strings.Cut(rest, "}")
		if opens != closes || strings.Contains(before, "}") {
			return nil, errors.New("contains an unmatched brace; write placeholders as {name}")
		}
		t, text = append(t, Part{Text: before, Name: name}), after
		if !opens {
			return t, nil
		}
	}
}

// Parse reads a template. Its errors quote only the placeholders.
func Parse(text string, m sinks.Mapper) (Template, error) {
	t, err := Split(text)
	for i := 0; i < len(t)-1 && err == nil; i++ {
		t[i].Source, err = sourceOf(t[i].Name, m)
	}
	return t, err
}

// With returns the template with one text in place of each placeholder.
func (t Template) With(text string) string {
	texts := make([]string, len(t))
	for i := range t {
		texts[i] = t[i].Text
	}
	return strings.Join(texts, text)
}

// NamedColumns lists the columns that a template names.
func NamedColumns(text string) (names []string) {
	t, _ := Split(text)
	for _, part := range t {
		if f, name, _ := placeholder.Parse(part.Name); f == placeholder.Column {
			names = append(names, name)
		}
	}
	return names
}

func sourceOf(name string, m sinks.Mapper) (Source, error) {
	f, column, err := placeholder.Parse(name)
	switch {
	case err != nil:
		return nil, err
	case f == placeholder.Column:
		return ColumnSource(m, column)
	}
	return func(dst []byte, row *sinks.Row) ([]byte, error) { return f.Append(dst, row.Record), nil }, nil
}
