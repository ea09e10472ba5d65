package reader

import (
	"bytes"
	"encoding/json"
	"math"
	"math/big"
	"strings"

	"forebay/internal/readback"
	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Comparison says how an audit compares a column. A database may store a value in a different form
// than the sink wrote, so the audit reduces both forms to a canonical one. Each rule applies only
// to values of its class, and the zero value compares exactly.
type Comparison struct {
	// Select is the SQL that reads the column.
	Select string
	// Caveat tells the operator what is not compared, or is "".
	Caveat string
	// Reduce is an optional rule that is specific to the dialect. It is applied before the other
	// rules, and is never called with NULL.
	Reduce func(v *typed.Value) error
	// Padding lists the characters that are ignored at the end of Text and Bytes values.
	Padding string
	// Single is true if a Float has 32 bits. RoughJSON is true if fractional numbers in JSON are
	// compared with that same precision.
	Single, RoughJSON bool
	// ServerParses is true if the [TableReader] is a [Normalizer] for this column. An audit then
	// compares the server's texts exactly, even if the comparison is opaque.
	ServerParses bool

	opaque, uuid bool
	// rounds is true if a Decimal has a fixed number of places.
	rounds bool
	places int
}

// CompareAs returns the rules for a column that apply on all servers. selected is the SQL that
// reads the column.
func CompareAs(c *sqlmodel.StoredColumn, selected string) Comparison {
	how := Comparison{Select: selected, uuid: c.Base == "uuid"}
	if c.Class == typed.Decimal && strings.Contains(c.SQL, "(") {
		_, how.places = typed.Arguments(c.SQL, 0)
		how.rounds = true
	}
	if (c.Class == typed.Other && !how.uuid) || how.places < 0 {
		return how.Opaque()
	}
	return how
}

// Opaque returns a comparison that only distinguishes NULL from other values.
func (c Comparison) Opaque() Comparison {
	return Comparison{Select: c.Select, opaque: true, Caveat: "the server may rewrite values of this type, so they were not compared"}
}

// Exact returns the comparison of a column for which the dialect has a rule of its own.
func (c Comparison) Exact(reduce func(v *typed.Value) error) Comparison {
	return Comparison{Select: c.Select, Reduce: reduce}
}

func digestValues(d *readback.Digest, comparisons []Comparison, values []typed.Value) (uint64, error) {
	for i := range values {
		c := &comparisons[i]
		v := &values[i]
		if err := c.reduce(v); err != nil {
			return 0, err
		}
		c.add(d, v)
	}
	return d.Take(), nil
}

func (c *Comparison) reduce(v *typed.Value) error {
	if c.Reduce == nil || v.IsNil() || v.Class == typed.Unchanged {
		return nil
	}
	return c.Reduce(v)
}

func (c *Comparison) add(d *readback.Digest, v *typed.Value) {
	tag := byte(v.Class)
	switch {
	case v.Class == typed.Null:
		d.Number(tag, 0)
	case c.opaque:
		d.Number(byte(typed.Other), 0)
	case c.uuid:
		d.Bytes(tag, bytes.ToLower(bytes.ReplaceAll(bytes.Trim(v.Bytes, "{}"), []byte("-"), nil)))
	case v.Class == typed.Text || v.Class == typed.Bytes:
		d.Bytes(tag, bytes.TrimRight(v.Bytes, c.Padding))
	case v.Class == typed.Decimal:
		d.Bytes(tag, []byte(c.exactNumber(string(v.Bytes))))
	case v.Class == typed.JSON:
		d.Bytes(tag, c.document(v.Bytes))
	case v.Class == typed.Float && math.IsNaN(v.Float): // NaN has many bit patterns
		d.Number(tag, math.MaxUint64)
	case v.Class == typed.Float:
		if c.Single {
			v.Float = float64(float32(v.Float))
		}
		if sqlmodel.Convert(&sqlmodel.Column{Type: typed.Type{Class: typed.Int}}, v) == nil {
			// SQLite stores 1.0 as 1, and -0 equals 0.
			d.Number(byte(typed.Int), uint64(v.Int))
		} else {
			d.Number(tag, math.Float64bits(v.Float))
		}
	default:
		d.Number(tag, uint64(v.Int))
	}
}

// exactNumber returns the same text for equal numbers. Like the servers, it rounds halves away
// from zero.
func (c *Comparison) exactNumber(text string) string {
	n, ok := new(big.Rat).SetString(text)
	if !ok {
		return text
	}
	if c.rounds {
		n.SetString(n.FloatString(c.places))
	}
	places, _ := n.FloatPrec()
	return n.FloatString(places)
}

// document rewrites JSON with sorted keys, and with one spelling of each string and number.
func (c *Comparison) document(text []byte) []byte {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var tree any
	if decoder.Decode(&tree) != nil {
		return text
	}
	if plain, err := json.Marshal(c.respell(tree)); err == nil {
		return plain
	}
	return text
}

func (c *Comparison) respell(node any) any {
	switch node := node.(type) {
	case map[string]any:
		for key, child := range node {
			node[key] = c.respell(child)
		}
	case []any:
		for i, child := range node {
			node[i] = c.respell(child)
		}
	case json.Number:
		if n, err := node.Int64(); err == nil {
			return n
		}
		if f, err := node.Float64(); err == nil && c.RoughJSON {
			fraction, exponent := math.Frexp(f)
			return min(math.Ldexp(float64(float32(fraction)), exponent), math.MaxFloat64)
		}
		return json.Number(c.exactNumber(string(node)))
	}
	return node
}
