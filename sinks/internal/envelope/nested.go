package envelope

import (
	"encoding/base64"
	"math"
	"slices"

	"forebay/internal/typed"
)

// undescribed is the schema of a value that stays as it is.
var undescribed Schema

// Around returns the schema of a list, map or struct in a document that may have more members than its shape.
// parts has a prepared schema or nil for each part of the shape. The result is nil if no part needs decoding.
func Around(shape *typed.Shape, parts []*Schema) *Schema {
	if !slices.ContainsFunc(parts, func(part *Schema) bool { return part != nil && part.rewritten }) {
		return nil
	}
	s := &Schema{meaning: meaning{form: asNested}, rewritten: true}
	switch shape.Kind {
	case typed.KindList:
		s.Type, s.Items = "array", parts[0]
	case typed.KindMap:
		s.Type, s.Keys, s.Values = "map", &undescribed, parts[1]
	default:
		s.Type, s.isOpen, s.byName = "struct", true, map[string]*Schema{}
		for i, part := range parts {
			s.byName[shape.Parts[i].Name] = part
		}
	}
	return s
}

// write appends a value to d.doc, with each logical type in its readable form.
func (d *decoder) write(s *Schema, v typed.Value) error {
	switch {
	case !s.rewritten || v.Class == typed.Null:
	case s.form != asNested:
		if err := d.value(s, &v); err != nil {
			return err
		}
	case isObject(&v) && s.Type != "array":
		return d.writeObject(s, v.Bytes)
	case s.Type == "array":
		return d.writeList(s, &v, func(_ int, element typed.Value) error { return d.write(s.Items, element) })
	case s.Type == "map": // pairs, because the keys are no text
		return d.writeList(s, &v, func(_ int, pair typed.Value) error {
			return d.writeList(s, &pair, func(i int, half typed.Value) error {
				return d.write([...]*Schema{s.Keys, s.Values}[i%2], half)
			})
		})
	default:
		return s.misfit()
	}
	if d.doc = AppendJSON(d.doc, &v); len(d.doc) > MaxGrowth {
		return ErrTooLarge
	}
	return nil
}

func (d *decoder) writeList(s *Schema, list *typed.Value, write func(int, typed.Value) error) (err error) {
	start := len(d.elements)
	defer func() { d.elements = d.elements[:start] }()
	if d.elements, err = d.scanner.List(d.elements, list.Bytes); err != nil || list.Class != typed.JSON {
		return s.misfit()
	}
	d.doc = append(d.doc, '[')
	for i, element := range d.elements[start:] {
		if i > 0 {
			d.doc = append(d.doc, ',')
		}
		if err := write(i, element); err != nil {
			return err
		}
	}
	d.doc = append(d.doc, ']')
	return nil
}

func (d *decoder) writeObject(s *Schema, doc []byte) (err error) {
	start := len(d.members)
	defer func() { d.members = d.members[:start] }()
	if d.members, err = d.scanner.Object(d.members, doc); err != nil {
		return err
	}
	d.doc = append(d.doc, '{')
	for i, f := range d.members[start:] {
		member := s.Values
		if s.Type == "struct" {
			member = s.member(i, f.Name)
		}
		if member == nil && s.isOpen {
			member = &undescribed
		} else if member == nil {
			return inField(string(f.Name), errNotInSchema)
		}
		d.doc = AppendName(d.doc, f.Name)
		if err := d.write(member, f.Value); err != nil {
			return inField(string(f.Name), err)
		}
	}
	d.doc = append(d.doc, '}')
	return nil
}

// AppendName begins the next field of an open JSON object.
func AppendName(dst, name []byte) []byte {
	if dst[len(dst)-1] != '{' {
		dst = append(dst, ',')
	}
	return append(typed.AppendQuoted(dst, name), ':')
}

// AppendFields appends the fields that are not Absent to an open JSON object.
func AppendFields(dst []byte, fields []typed.Field) []byte {
	for i := range fields {
		if f := &fields[i]; f.Class != typed.Absent {
			dst = AppendJSON(AppendName(dst, f.Name), &f.Value)
		}
	}
	return dst
}

// AppendJSON appends a value as JSON. Times, NaN and the infinities become text, and bytes base64.
func AppendJSON(dst []byte, v *typed.Value) []byte {
	switch {
	case v.IsNil():
		return append(dst, "null"...)
	case v.Class == typed.Text:
		return typed.AppendQuoted(dst, v.Bytes)
	case v.Class == typed.Bytes:
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), v.Bytes), '"')
	case v.Class.IsTemporal(), v.Class == typed.Float && (math.IsNaN(v.Float) || math.IsInf(v.Float, 0)):
		return append(v.AppendText(append(dst, '"')), '"')
	}
	return v.AppendText(dst)
}
