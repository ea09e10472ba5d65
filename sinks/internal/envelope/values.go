package envelope

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"math/bits"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
)

const (
	// MaxGrowth bounds the bytes that are made for one record.
	MaxGrowth = 64 << 20
	// maxPadding is the greatest declared count of bits. Any greater stands for "varying".
	maxPadding = 1 << 16
)

// ErrTooLarge means that a record has exceeded MaxGrowth.
var ErrTooLarge = fmt.Errorf("the decoded values exceed %d bytes", MaxGrowth)

var errNotInSchema = errors.New("not defined in the schema")

// decoder gives the values of one record their meaning.
type decoder struct {
	scanner jsonscan.Scanner
	// made holds the bytes of decoded values. doc is the nested value that is being written.
	made, doc []byte
	// members and elements are stacks, with a part for each level of nesting.
	members  []typed.Field
	elements []typed.Value
	// keepsBare is true if a value without a schema means what its JSON says, as it does to a connector.
	keepsBare bool
}

func (d *decoder) reset() {
	d.scanner.Reset()
	if d.made = d.made[:0]; d.made == nil { // empty bytes must not be nil
		d.made = []byte{}
	}
}

// keep takes d.made after an append, and returns what was appended.
func (d *decoder) keep(made []byte) []byte {
	start := len(d.made)
	d.made = made
	return made[start:len(made):len(made)]
}

// fields decodes the fields of a struct in place. The schema may be nil.
func (d *decoder) fields(schema *Schema, fields []typed.Field) error {
	for i := range fields {
		f := &fields[i]
		if isPlaceholder(f.Bytes) {
			f.Value = typed.Value{Class: typed.Unchanged}
		}
		if schema == nil {
			d.bare(f)
			continue
		}
		s := schema.member(i, f.Name)
		if s == nil {
			return inField(string(f.Name), errNotInSchema)
		}
		f.Kind, f.Schema = s.kind, s.described
		if err := d.value(s, &f.Value); err != nil {
			return inField(s.Field, err)
		}
	}
	return nil
}

// isPlaceholder knows what Debezium sends for a value in TOAST that an update has left alone.
func isPlaceholder(b []byte) bool {
	const (
		text    = "__debezium_unavailable_value"
		encoded = "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="
		numbers = "[95,95,100,101,98,101,122,105,117,109,95,117,110,97,118,97,105,108,97,98,108,101,95,118,97,108,117,101]"
		hex     = "5f5f646562657a69756d5f756e617661696c61626c655f76616c7565"
		uuids   = `["b68a35a7-17ad-35b3-af2a-ae46edb4545a"]`
		hstore  = `{"` + text + `":"` + text + `"}`
	)
	switch string(b) {
	case text, encoded, hex, numbers, uuids, hstore, `["` + text + `"]`, `["` + encoded + `"]`:
		return true
	}
	return false
}

// variableDecimals is the schema of the one kind of list that needs none.
var variableDecimals = Schema{
	Type: "array", meaning: meaning{form: asNested}, rewritten: true,
	Items: &Schema{meaning: meaning{form: asVariableDecimal}, rewritten: true},
}

// decimalArray is the kind of a column for variableDecimals.
var decimalArray = colkind.ArrayOf(sinks.KindDecimal)

// bare leaves a value without a schema to its column. Only a decimal with its own scale is clear.
func (d *decoder) bare(f *typed.Field) {
	if d.keepsBare {
		return
	}
	if f.Class == typed.JSON && bytes.Contains(f.Bytes, []byte(`{"scale":`)) {
		v, s, kind := f.Value, &variableDecimals, decimalArray
		if isObject(&v) {
			s, kind = s.Items, sinks.KindDecimal
		}
		if d.value(s, &v) == nil {
			f.Value, f.Kind = v, kind
			return
		}
	}
	f.Connect = true
}

func (d *decoder) value(s *Schema, v *typed.Value) (err error) {
	switch isNumber := v.Class == typed.Int || v.Class == typed.Decimal; {
	case s.form == asIs || v.Class == typed.Null || v.Class == typed.Unchanged:
	case isNumber && (s.form == asFloat || s.form == asDecimal): // also decimal.format=NUMERIC
	case s.form == asCount && v.Class == typed.Int:
		*v, err = typed.ConnectTime(s.class, s.unit, v.Int)
	case len(d.made) > MaxGrowth:
		return ErrTooLarge
	case s.form == asUnknownTime:
		return fmt.Errorf("unknown time type %s: use the connector's default time.precision.mode", quote(s.Name))
	case v.Class == typed.Text:
		return d.text(s, v)
	case s.form == asVariableDecimal && isObject(v):
		return d.variableDecimal(s, v)
	case s.form != asNested || v.Class != typed.JSON:
		return s.misfit()
	case s.rewritten:
		d.doc = d.doc[:0]
		err = d.write(s, *v)
		v.Bytes = d.keep(append(d.made, d.doc...))
	case s.Items != nil && s.Items.form == asBase64:
		v.Connect = true // a document cannot hold bytes, so the column decodes them
	}
	v.Base64 = s.holdsBytes && v.Class == typed.JSON
	return err
}

func (d *decoder) text(s *Schema, v *typed.Value) error {
	fits := true
	switch s.form {
	case asFloat:
		*v, fits = typed.ConnectNonFinite(v.Bytes)
	case asDecimal:
		return d.decimal(v, v.Bytes, s.size)
	case asISO:
		*v = typed.ConnectTimeText(s.class, *v)
	case asDocument:
		_, err := d.scanner.Value(v.Bytes)
		v.Class, fits = typed.JSON, err == nil
	case asBase64, asBits:
		made, err := base64.StdEncoding.AppendDecode(d.made, v.Bytes)
		*v, fits = typed.Value{Class: typed.Bytes, Bytes: d.keep(made)}, err == nil
		if s.form == asBits {
			*v = typed.Value{Class: typed.Text, Checked: true, Bytes: d.keep(appendBits(d.made, v.Bytes, s.size))}
		}
	default:
		fits = false
	}
	if !fits {
		return s.misfit()
	}
	return nil
}

func (d *decoder) decimal(v *typed.Value, text []byte, scale int) error {
	made, err := typed.AppendConnectDecimal(d.made, text, scale)
	*v = typed.Value{Class: typed.Decimal, Checked: true, Bytes: d.keep(made)}
	return err
}

func (d *decoder) variableDecimal(s *Schema, v *typed.Value) error {
	start := len(d.members)
	all, err := d.scanner.Object(d.members, v.Bytes)
	d.members = all[:start]
	scale, value := Find(all[start:], "scale"), Find(all[start:], "value")
	if err != nil || len(all) != start+2 || scale == nil || value == nil || scale.Class != typed.Int || value.Class != typed.Text {
		return s.misfit()
	}
	return d.decimal(v, value.Bytes, int(scale.Int))
}

// appendBits writes little-endian bits as PostgreSQL reads them. The b keeps a column for numbers
// from taking them as decimal digits.
func appendBits(dst, raw []byte, count int) []byte {
	if count > maxPadding {
		count = 0
	}
	if raw = bytes.TrimRight(raw, "\x00"); len(raw) > 0 {
		count = max(count, 8*(len(raw)-1)+bits.Len8(raw[len(raw)-1]))
	}
	dst = append(dst, 'b')
	for i := count - 1; i >= 0; i-- {
		dst = append(dst, '0')
		if i/8 < len(raw) {
			dst[len(dst)-1] += raw[i/8] >> (i % 8) & 1
		}
	}
	return dst
}
