package clickhouse

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/mapped"
)

// groupNested adds a virtual column for each Nested structure, which the server describes as arrays
// named GROUP.MEMBER. It skips a structure whose arrays the mapping fills directly.
func (t *table) groupNested(m mapped.Mapping) {
	own := len(t.columns)
	for i, c := range t.columns[:own] {
		name, member, dotted := strings.Cut(c.name, ".")
		fillsArray := func(cell mapped.Column) bool { return strings.HasPrefix(cell.Name, name+".") }
		if !dotted || c.kind.form != list || slices.ContainsFunc(m.Columns, fillsArray) {
			continue
		}
		if t.indexOf(name) < 0 {
			nested := &kind{Type: typed.Type{SQL: "Nested", Class: typed.JSON}, form: tuple}
			t.columns = append(t.columns, column{name: name, kind: nested, rules: c.rules, cell: -1})
		}
		if at := t.indexOf(name); at >= own {
			group := &t.columns[at]
			group.members = append(group.members, i)
			group.kind.names = append(group.kind.names, member)
		}
	}
	if len(t.columns) > own {
		t.watched = make([]typed.Value, own)
	}
}

// watchedValues returns the current row, in which a Nested's list counts for each of its arrays.
func (t *table) watchedValues() []typed.Value {
	if t.watched == nil {
		return t.values
	}
	for i := copy(t.watched, t.values); i < len(t.values); i++ {
		for _, member := range t.columns[i].members {
			if t.watched[member].IsNil() {
				t.watched[member] = t.values[i]
			}
		}
	}
	return t.watched
}

// appendNested appends a list of objects as one array for each member of a Nested.
func (t *table) appendNested(dst []byte, c *column, v *typed.Value) ([]byte, error) {
	if v.IsNil() {
		return dst, nil
	}
	arrays, err := t.writer.transpose(c, v)
	if err != nil {
		return nil, err
	}
	t.writer.described = nil // it describes the list of objects, and not the arrays
	isGiven := func(v typed.Value) bool { return v.Class != typed.Absent }
	for i, values := range arrays {
		member := &t.columns[c.members[i]]
		if member.defaulted && !slices.ContainsFunc(values, isGiven) {
			continue
		}
		dst = append(separate(dst), member.label...)
		dst = append(dst, '[')
		for n := range values {
			dst = separate(dst)
			if !isGiven(values[n]) { // the server stores the type's default, as in a tuple
				dst = append(dst, "null"...)
			} else if dst, err = t.writer.append(dst, member.kind.parts[0], &c.rules, &values[n]); err != nil {
				return nil, fmt.Errorf("at index %d: at %s: %w", n, c.kind.names[i], err)
			}
		}
		dst = append(dst, ']')
	}
	return dst, nil
}

// transpose returns, for each member of a Nested, the member's value in each object of a list.
func (w *writer) transpose(c *column, v *typed.Value) ([][]typed.Value, error) {
	if v.Class == typed.Unchanged {
		return nil, bulk.ErrUnchanged
	}
	connect := v.Connect
	if err := typed.Convert(&c.kind.Type, &c.rules, v); err != nil {
		return nil, err
	}
	items, err := w.scanner.List(nil, v.Bytes)
	if err != nil {
		return nil, errors.New("the value is not a list")
	}
	if err := byname.CheckSize(len(items), len(c.members)); err != nil {
		return nil, err
	}
	arrays := make([][]typed.Value, len(c.members))
	for i := range arrays {
		arrays[i] = slices.Repeat([]typed.Value{{Class: typed.Absent}}, len(items))
	}
	var fields []typed.Field
	for n, item := range items {
		if fields, err = w.scanner.Object(fields[:0], item.Bytes); err != nil || item.Class != typed.JSON {
			return nil, fmt.Errorf("at index %d: the value is not an object", n)
		}
		if w.lenient {
			fields = w.knownMembers(c.kind, fields)
		}
		for _, f := range fields {
			at := byname.LookUp(c.kind.names, string(f.Name))
			if at < 0 || arrays[at][n].Class != typed.Absent {
				return nil, fmt.Errorf("at index %d: the column has no member for field %s", n, bulk.Quote(string(f.Name)))
			}
			f.Connect = connect
			w.restoreBytes(w.described.Element().Member(at, f.Name), &f.Value)
			arrays[at][n] = f.Value
		}
	}
	return arrays, nil
}
