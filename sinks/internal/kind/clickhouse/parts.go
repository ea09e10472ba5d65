package clickhouse

import (
	"errors"
	"fmt"
	"slices"

	"forebay/internal/typed"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/byname"
)

// appendParts converts each part of an array, a map or a tuple like a column.
func (w *writer) appendParts(dst []byte, k *kind, r *typed.Rules, v *typed.Value) ([]byte, error) {
	if k.form == list || (k.form == tuple && len(k.names) < len(k.parts)) {
		return w.appendList(dst, k, r, v)
	}
	fields, err := w.scanner.Object(nil, v.Bytes)
	if err != nil {
		return nil, errors.New("the value is not an object")
	}
	if w.lenient && k.form == tuple {
		fields = w.knownMembers(k, fields)
	}
	dst = append(dst, '{')
	for i := range fields {
		f := &fields[i]
		dst = separate(dst)
		part, start := k.parts[len(k.parts)-1], len(dst)
		if k.form == tuple {
			at := byname.LookUp(k.names, string(f.Name))
			if at < 0 {
				return nil, fmt.Errorf("the tuple has no member %s", bulk.Quote(string(f.Name)))
			}
			dst, part = typed.AppendQuoted(dst, []byte(k.names[at])), k.parts[at]
		} else if dst, err = w.append(dst, k.parts[0], r, &typed.Value{Class: typed.Text, Bytes: f.Name}); err != nil {
			return nil, fmt.Errorf("map key: %w", err)
		} else if dst[start] != '"' {
			dst = append(slices.Insert(dst, start, '"'), '"')
		}
		f.Connect = v.Connect
		if dst, err = w.appendPart(append(dst, ':'), part, r, &f.Value, w.described.Member(i, f.Name)); err != nil {
			return nil, fmt.Errorf("at %s: %w", bulk.Quote(string(f.Name)), err)
		}
	}
	return append(dst, '}'), nil
}

// knownMembers removes the fields that match no member of a tuple, or match a member that an
// earlier field has filled. It sets lost if such a field has a value.
func (w *writer) knownMembers(k *kind, fields []typed.Field) []typed.Field {
	taken := make([]bool, len(k.names))
	known := fields[:0]
	for _, f := range fields {
		if at := byname.LookUp(k.names, string(f.Name)); at >= 0 && !taken[at] {
			taken[at] = true
			known = append(known, f)
		} else if !f.IsNil() {
			w.lost = true
		}
	}
	return known
}

func (w *writer) appendList(dst []byte, k *kind, r *typed.Rules, v *typed.Value) ([]byte, error) {
	items, err := w.scanner.List(nil, v.Bytes)
	if err != nil {
		return nil, errors.New("the value is not a list")
	}
	if k.form == tuple && len(items) != len(k.parts) {
		return nil, fmt.Errorf("the list has %d elements, but the tuple requires %d", len(items), len(k.parts))
	}
	dst = append(dst, '[')
	for i := range items {
		items[i].Connect = v.Connect
		if dst, err = w.appendPart(separate(dst), k.parts[i%len(k.parts)], r, &items[i], w.described.Element()); err != nil {
			return nil, fmt.Errorf("at index %d: %w", i, err)
		}
	}
	return append(dst, ']'), nil
}
