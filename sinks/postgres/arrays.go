package postgres

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
)

// maxDimensions is PostgreSQL's bound for an array.
const maxDimensions = 6

var errRagged = errors.New("the nested lists are empty, too deeply nested or of different lengths, so they cannot be stored as a PostgreSQL array: use a jsonb column")

// isList tells whether a value is meant as a list of JSON. Other text is PostgreSQL's own literal.
func isList(v *typed.Value) bool {
	return v.Class == typed.JSON || (bytes.HasPrefix(v.Bytes, []byte("[")) && json.Valid(v.Bytes))
}

// fitArray turns a list of JSON into the literal of an array.
func fitArray(element *typed.Type, r *typed.Rules, v *typed.Value) error {
	a := array{element: element, rules: *r, connect: v.Connect, text: make([]byte, 0, 2*len(v.Bytes))}
	if element.Class == typed.JSON {
		a.rules.Strict, typed.TextRulesOf(&a.rules).JSON = true, typed.TextIsString // a string in a list is no document
	}
	err := a.list(v.Bytes, 0)
	*v = typed.Value{Class: typed.Text, Bytes: a.text}
	return err
}

// array writes one literal.
type array struct {
	element *typed.Type
	rules   typed.Rules
	connect bool
	scanner jsonscan.Scanner
	text    []byte
	// sizes has the length of the lists at each depth. dimensions is 0 before the first element.
	sizes      [maxDimensions]int
	dimensions int
}

func (a *array) list(doc []byte, depth int) error {
	items, err := a.scanner.List(nil, doc)
	if err != nil {
		return err
	}
	if depth == maxDimensions || (depth > 0 && len(items) == 0) || (a.dimensions > 0 && a.sizes[depth] != len(items)) {
		return errRagged
	}
	delimiter := byte(',')
	switch unqualified(a.element) {
	case "box":
		delimiter = ';'
	case "geometry", "geography":
		delimiter = ':'
	}
	a.sizes[depth], a.text = len(items), append(a.text, '{')
	for i := range items {
		if i > 0 {
			a.text = append(a.text, delimiter)
		}
		switch v := &items[i]; {
		case v.Class == typed.JSON && v.Bytes[0] == '[' && a.element.Class != typed.JSON:
			err = a.list(v.Bytes, depth+1)
		case a.dimensions > 0 && a.dimensions != depth+1:
			err = errRagged
		default:
			a.dimensions = depth + 1
			if err = a.add(v); err != nil {
				err = fmt.Errorf("array element %d: %w", i+1, err)
			}
		}
		if err != nil {
			return err
		}
	}
	a.text = append(a.text, '}')
	return nil
}

func (a *array) add(v *typed.Value) error {
	if v.IsNil() {
		a.text = append(a.text, "NULL"...)
		return nil
	}
	v.Connect = a.connect
	if err := fit(a.element, &a.rules, v); err != nil {
		return err
	}
	b := append(a.text, '"')
	switch v.Class {
	case typed.Bytes:
		b = hex.AppendEncode(append(b, `\\x`...), v.Bytes)
	case typed.Text, typed.JSON:
		for _, c := range v.Bytes {
			if c == '"' || c == '\\' {
				b = append(b, '\\')
			}
			b = append(b, c)
		}
	default:
		b = v.AppendText(b)
	}
	a.text = append(b, '"')
	return nil
}
