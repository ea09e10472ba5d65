package mapping

import (
	"bytes"
	"slices"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/mapping/internal/notation"
)

// keepFractions implements fractions = "keep" for the fields of a row. Readers that infer types from
// JSON would take a float without a point for an integer.
func (p *Program) keepFractions(fields []typed.Field) error {
	for i := range fields {
		f := &fields[i]
		if f.Class != typed.JSON || !typed.HasFloats(f.Schema) {
			keepFraction(f.Schema, &f.Value)
			continue
		}
		document, err := p.appendWithFractions(make([]byte, 0, len(f.Bytes)+len(".0")), f.Schema, &f.Value)
		if err != nil {
			return err
		}
		f.Bytes = document
	}
	return nil
}

func isFloat(s *typed.Schema) bool { return s != nil && s.Kind == colkind.Float.Name() }

// keepFraction adds a point to a whole number that is a float, by its class or by its schema. The
// schema may be nil.
func keepFraction(s *typed.Schema, v *typed.Value) {
	isFiniteFloat := v.Class == typed.Float && notation.IsFinite(v.Float)
	if !isFiniteFloat && (v.Class == typed.Float || !v.IsNumber() || !isFloat(s)) {
		return
	}
	var room [32]byte
	if digits := v.AppendText(room[:0]); !bytes.ContainsAny(digits, ".eE") {
		*v = typed.Value{Class: typed.Decimal, Checked: true, Bytes: slices.Concat(digits, []byte(".0"))}
	}
}

func (p *Program) appendWithFractions(dst []byte, s *typed.Schema, v *typed.Value) ([]byte, error) {
	if v.Class != typed.JSON || !typed.HasFloats(s) {
		keepFraction(s, v)
		return envelope.AppendJSON(dst, v), nil
	}
	if v.Bytes[0] == '[' {
		elements, err := p.short.Scanner.List(nil, v.Bytes)
		dst = append(dst, '[')
		for i := 0; i < len(elements) && err == nil; i++ {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst, err = p.appendWithFractions(dst, s.Element(), &elements[i])
		}
		return append(dst, ']'), err
	}
	members, err := p.short.Scanner.Object(nil, v.Bytes)
	dst = append(dst, '{')
	for i := 0; i < len(members) && err == nil; i++ {
		m := &members[i]
		dst, err = p.appendWithFractions(envelope.AppendName(dst, m.Name), s.Member(i, m.Name), &m.Value)
	}
	return append(dst, '}'), err
}
