package typed

import (
	"fmt"
	"slices"
	"unicode"

	"forebay/internal/record"
)

// maxShapeBytes bounds the names that a Matcher keeps from one record to the next.
const maxShapeBytes = 256 << 10

// Matcher gives fields to the columns of the same name: exact first, then ignoring case and
// underscores, and last by the names that a field has in other versions of its schema. One goroutine
// uses it at a time.
type Matcher struct {
	// SkipAmbiguous gives no column to a field that matches two, or to two that match one.
	// Otherwise Match fails. Set it before the first Match.
	SkipAmbiguous bool

	columns []string
	exact   map[string]int
	loose   map[string][]int

	// names and ends hold the fields of the last record, and to its result. Most records have the
	// fields of the one before, and need no lookup.
	names    []byte
	ends, to []int
	// schemas has the Schema of each of those fields. It is empty if none has one.
	schemas []*Schema
	// namedBySchemas is true if each has one, of the field's name.
	namedBySchemas bool
	inexact        bool
	unfilled       []int
	// from has the field of each column, or -1.
	from   []int
	folded []byte
}

// NewMatcher returns a Matcher for some columns. A column named "" takes no field.
func NewMatcher(columns []string) *Matcher {
	m := &Matcher{columns: columns, exact: map[string]int{}, loose: map[string][]int{}, from: make([]int, len(columns))}
	for i, name := range columns {
		if name != "" {
			folded := Fold(name)
			m.exact[name], m.loose[folded] = i, append(m.loose[folded], i)
		}
	}
	m.listUnfilled()
	return m
}

// RequireExact lets a column take only the field of exactly its name. Call it before the first
// Match.
func (m *Matcher) RequireExact(column int) {
	folded := Fold(m.columns[column])
	m.loose[folded] = slices.DeleteFunc(m.loose[folded], func(i int) bool { return i == column })
}

// Fold returns a name in lower case and without underscores.
func Fold(name string) string { return string(appendFolded(nil, name)) }

func appendFolded(dst []byte, name string) []byte {
	for _, r := range name {
		if r != '_' {
			dst = append(dst, string(unicode.ToLower(r))...)
		}
	}
	return dst
}

// Match returns the column of each field, or -1. The result is valid until the next call. A name
// that repeats has its column each time. An error is the reason to refuse the record.
func (m *Matcher) Match(fields []Field) ([]int, error) {
	if m.sameShape(fields) {
		return m.to[:len(fields)], nil
	}
	m.names, m.ends, m.to, m.schemas = m.names[:0], m.ends[:0], m.to[:0], m.schemas[:0]
	for i := range m.from {
		m.from[i] = -1
	}
	size := 0
	for i := range fields {
		column, found := m.exact[string(fields[i].Name)]
		if found {
			m.from[column] = i
		} else {
			column = -1
		}
		m.to, size = append(m.to, column), size+len(fields[i].Name)
	}
	var ambiguous []string
	m.inexact = false
	for i := range fields {
		if m.to[i] >= 0 {
			continue
		}
		switch err := m.matchLoosely(fields, i); {
		case err == nil:
		case !m.SkipAmbiguous:
			m.to = m.to[:0]
			m.listUnfilled()
			return nil, err
		case !slices.Contains(ambiguous, string(m.folded)):
			ambiguous = append(ambiguous, string(m.folded))
		}
	}
	if ambiguous != nil {
		m.unmatch(fields, ambiguous)
	}
	m.namedBySchemas = false
	if slices.ContainsFunc(fields, func(f Field) bool { return f.Schema != nil }) {
		m.matchOtherNames(fields)
		m.namedBySchemas = !slices.ContainsFunc(fields, func(f Field) bool { return f.Schema == nil || f.Schema.Name != string(f.Name) })
	}
	m.listUnfilled()
	if size <= maxShapeBytes {
		for i := range fields {
			m.names = append(m.names, fields[i].Name...)
			m.ends = append(m.ends, len(m.names))
		}
	}
	return m.to, nil
}

// matchOtherNames gives each field without a column the first free column of one of its other names.
func (m *Matcher) matchOtherNames(fields []Field) {
	for i := range fields {
		m.schemas = append(m.schemas, fields[i].Schema)
		for _, name := range fields[i].Schema.OtherNames() {
			column, found := m.exact[name]
			if loose := m.loose[Fold(name)]; !found && len(loose) == 1 {
				column, found = loose[0], true
			}
			if found && m.to[i] < 0 && m.from[column] < 0 {
				m.to[i], m.from[column], m.inexact = column, i, true
			}
		}
	}
}

// Unfilled lists the columns to which the last Match has given no field.
func (m *Matcher) Unfilled() []int { return m.unfilled }

func (m *Matcher) listUnfilled() {
	m.unfilled = m.unfilled[:0]
	for column, field := range m.from {
		if field < 0 || field >= len(m.to) || m.to[field] != column {
			m.unfilled = append(m.unfilled, column)
		}
	}
}

// Inexact tells whether the last Match may have given a field to a column of another spelling.
func (m *Matcher) Inexact() bool { return m.inexact }

// unmatch takes back the inexact matches of some folded names.
func (m *Matcher) unmatch(fields []Field, folded []string) {
	for i, column := range m.to {
		if column >= 0 && string(fields[i].Name) != m.columns[column] && slices.Contains(folded, Fold(m.columns[column])) {
			m.to[i] = -1
		}
	}
}

func (m *Matcher) sameShape(fields []Field) bool {
	if len(fields) != len(m.ends) || len(fields) != len(m.to) {
		return false
	}
	if m.namedBySchemas {
		return m.sameSchemas(fields)
	}
	start := 0
	for i, end := range m.ends {
		if !SameName(fields[i].Name, m.names[start:end]) {
			return false
		}
		start = end
	}
	for i, schema := range m.schemas {
		if fields[i].Schema != schema {
			return false
		}
	}
	return len(m.schemas) > 0 || len(fields) == 0 || fields[0].Schema == nil
}

// sameSchemas is sameShape for fields that have the names of their schemas. Decoders let such a name
// share the schema's memory, which makes the comparison fast.
func (m *Matcher) sameSchemas(fields []Field) bool {
	for i, schema := range m.schemas {
		if f := &fields[i]; f.Schema != schema || view(f.Name) != schema.Name {
			return false
		}
	}
	return true
}

func (m *Matcher) matchLoosely(fields []Field, i int) error {
	name := fields[i].Name
	m.folded = appendFolded(m.folded[:0], string(name))
	for _, column := range m.loose[string(m.folded)] {
		other := m.from[column]
		switch {
		case other >= 0 && string(fields[other].Name) == m.columns[column]:
		case other >= 0 && !slices.Equal(fields[other].Name, name):
			return fmt.Errorf("the fields %s and %s both match column %q: set the column's value explicitly in mapping.columns",
				quoteName(fields[other].Name), quoteName(name), m.columns[column])
		case m.to[i] >= 0:
			return fmt.Errorf("the field %s matches both column %q and column %q: set the value of each column explicitly in mapping.columns",
				quoteName(name), m.columns[m.to[i]], m.columns[column])
		default:
			m.to[i], m.from[column] = column, i
			m.inexact = true
		}
	}
	return nil
}

func quoteName(name []byte) string { return record.Private(fmt.Sprintf("%.40q", name)) }
