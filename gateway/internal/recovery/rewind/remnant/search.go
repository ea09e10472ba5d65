package remnant

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/readback"
	"forebay/sinks"
)

// hashLength is the length of a hashed value.
const hashLength = 2 * sha256.Size

// Search looks for remnants in the tables of one sink.
type Search struct {
	Mapping *sinks.Mapping
	// Fields may be nil, in which case only the names in the mapping count as evidence.
	Fields *Fields
	// Remapped is true if the sink is known to have had another mapping. Otherwise, a column that
	// the sink has not created belongs to an application.
	Remapped bool
	// ListsUnset asks for [Found.Unset].
	ListsUnset bool
}

// Found is the result of a [Search].
type Found struct {
	Remnants []Remnant
	// Unset lists the other columns that have values although no record sets them.
	Unset []sinks.NamedRows
}

// Remnant describes the values in one column that the mapping no longer stores.
type Remnant struct {
	sinks.NamedRows
	Statements []string
	// IsOwn is false if an application may have written the values. IsManual is true if the
	// statements do not remove all of them.
	IsOwn, IsManual bool
}

// Columns lists the remnants that pass a test.
func (f Found) Columns(test func(Remnant) bool) (columns []sinks.NamedRows) {
	for _, r := range f.Remnants {
		if test(r) {
			columns = append(columns, r.NamedRows)
		}
	}
	return columns
}

// Statements returns the statements of all remnants.
func (f Found) Statements() (all []string) {
	for _, r := range f.Remnants {
		all = append(all, r.Statements...)
	}
	return all
}

// suspect is a column that the search reads.
type suspect struct {
	column int
	// rule has the action kept if only members can be remnants, or if the column is merely unset.
	rule rule
	// successor is the position among the suspects of the column that a renamed field now fills.
	successor int
	// members is nil unless the members of the column's values are searched.
	members *members
	isUnset bool
	rows    int64
}

// In adds what it finds in one table. It reads the table only if some column is suspect.
func (s Search) In(ctx context.Context, t *readback.StoredTable, found *Found) error {
	suspects := s.suspectsOf(t)
	if len(suspects) == 0 {
		return nil
	}
	columns := make([]int, len(suspects))
	for i, one := range suspects {
		columns[i] = one.column
	}
	err := t.Scan(ctx, columns, func(texts [][]byte) {
		for i, one := range suspects {
			if texts[i] != nil && one.counts(texts[i], texts) {
				one.rows++
			}
		}
	})
	if err != nil {
		return err
	}
	for _, one := range suspects {
		c := &t.Columns[one.column]
		rows := sinks.NamedRows{Name: t.Name + "." + c.Name, Rows: one.rows}
		switch {
		case one.rows == 0:
		case one.isUnset:
			found.Unset = append(found.Unset, rows)
		default:
			r := Remnant{NamedRows: rows, IsOwn: c.IsOwn}
			r.Statements, r.IsManual = one.statements(t, suspects)
			found.Remnants = append(found.Remnants, r)
		}
	}
	return nil
}

func (s Search) suspectsOf(t *readback.StoredTable) (suspects []*suspect) {
	rules, fields := RulesOf(s.Mapping).certain(), s.Fields.of(t.Name)
	for i, c := range t.Columns {
		if !c.IsOwn && !s.Remapped {
			continue
		}
		if c.IsRest {
			if RulesOf(s.Mapping).Any() {
				suspects = append(suspects, &suspect{column: i, members: &members{rules: rules, fields: fields}})
			}
			continue
		}
		own, inner := s.judge(&c, rules, fields)
		if own.action <= renamed && inner.Any() && (c.IsNested || c.IsText) {
			suspects = append(suspects, &suspect{column: i, members: &members{rules: inner}})
		}
		one := &suspect{column: i, rule: own}
		switch own.action {
		case kept:
			one.isUnset = s.ListsUnset && s.Remapped && fields.hasRecords && !fields.stores(c.Field)
			if !one.isUnset {
				continue
			}
		case renamed:
			next := slices.IndexFunc(t.Columns, func(c readback.StoredColumn) bool { return sameName(c.Field, own.text) })
			if next < 0 {
				continue
			}
			one.successor = len(suspects)
			suspects = append(suspects, &suspect{column: next})
		case hashed, masked:
			if !c.IsText {
				continue
			}
		case unlisted, excluded:
		}
		suspects = append(suspects, one)
	}
	return suspects
}

// judge returns the rule for a column, and the rules for its members.
func (s Search) judge(c *readback.StoredColumn, rules Rules, fields *tableFields) (own rule, inner Rules) {
	own, inner = rules.member(c.Field)
	isGone := own.action == renamed || own.action >= unlisted
	switch {
	case own.action == renamed && !fields.stores(c.Field):
		return own, inner
	case fields.omits(c.Field), c.IsOwn && !s.Mapping.HasFields():
		return rule{action: excluded}, inner
	case isGone && fields.stores(c.Field), own.action == unlisted && !c.IsOwn:
		return rule{}, Rules{}
	}
	return own, inner
}

// counts reports whether a value of the column is a remnant, or is unset. row has all values of its row.
func (s *suspect) counts(text []byte, row [][]byte) bool {
	switch {
	case s.members != nil:
		return s.members.search(text)
	case s.rule.action == renamed: // otherwise the old column has the only copy of the value
		return row[s.successor] != nil
	}
	return s.isUnset || s.rule.rejects(string(bytes.TrimRight(text, " ")))
}

// rejects reports whether the mapping would not store this text.
func (r rule) rejects(text string) bool {
	switch r.action {
	case hashed:
		return len(text) != hashLength
	case masked:
		return text != strings.TrimRight(r.text, " ")
	case unlisted, excluded:
		return true
	case kept, renamed:
	}
	return false
}

func (s *suspect) statements(t *readback.StoredTable, all []*suspect) (statements []string, isManual bool) {
	if s.members != nil {
		return s.members.statements(t, s.column)
	}
	c := &t.Columns[s.column]
	value, where := c.EmptySQL, c.HasValueSQL
	switch s.rule.action {
	case renamed:
		where += " AND " + t.Columns[all[s.successor].column].HasValueSQL
	case hashed:
		where += fmt.Sprintf(" AND LENGTH(%s) <> %d", c.SQL, hashLength)
	case masked:
		if strings.ContainsAny(s.rule.text, `'\`) { // each dialect escapes these differently
			return nil, true
		}
		value = "'" + s.rule.text + "'"
	case kept, unlisted, excluded:
	}
	if value == "" {
		return nil, true
	}
	return []string{fmt.Sprintf("UPDATE %s SET %s = %s WHERE %s;", t.SQL, c.SQL, value, where)}, false
}
