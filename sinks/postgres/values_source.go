package postgres

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks/internal/sourcevalue"
)

// unqualified returns a type's name without its schema, which the server includes for an extension
// outside the search path.
func unqualified(t *typed.Type) string { return t.Base[strings.LastIndexByte(t.Base, '.')+1:] }

// restore turns the form in which Debezium sends a value of this type into the type's own literal. It
// leaves any other value for the server to parse.
func restore(t *typed.Type, r *typed.Rules, v *typed.Value) error {
	switch unqualified(t) {
	case "geometry", "geography":
		return restoreGeometry(v)
	case "point":
		restorePoint(v)
	case "hstore":
		return restoreHstore(v)
	case "bit", "bit varying", "varbit":
		return restoreBits(t, v)
	case "money":
		return restoreMoney(r, v)
	}
	return nil
}

func restoreGeometry(v *typed.Value) error {
	g, err := sourcevalue.GeometryOf(v)
	if g != nil {
		*v = typed.Value{Class: typed.Text, Checked: true, Bytes: hex.AppendEncode(nil, g.PostGIS())}
	}
	return err
}

func restorePoint(v *typed.Value) {
	var point struct{ X, Y json.RawMessage }
	if v.Class != typed.JSON || json.Unmarshal(v.Bytes, &point) != nil || point.X == nil || point.Y == nil {
		return
	}
	// NaN and the infinities are strings.
	*v = typed.Value{Class: typed.Text, Bytes: fmt.Appendf(nil, "(%s,%s)", bytes.Trim(point.X, `"`), bytes.Trim(point.Y, `"`))}
}

var hstoreEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// restoreHstore reads a JSON object. Without a schema, hstore.handling.mode=json sends it as a string.
func restoreHstore(v *typed.Value) error {
	if !bytes.HasPrefix(v.Bytes, []byte("{")) || !json.Valid(v.Bytes) {
		return nil
	}
	var pairs map[string]*string
	if json.Unmarshal(v.Bytes, &pairs) != nil {
		return errors.New("the object has a member that is neither a string nor null: use a jsonb column")
	}
	var text []byte
	for i, key := range slices.Sorted(maps.Keys(pairs)) {
		if i > 0 {
			text = append(text, ',')
		}
		value := "NULL"
		if pairs[key] != nil {
			value = `"` + hstoreEscapes.Replace(*pairs[key]) + `"`
		}
		text = fmt.Appendf(text, `"%s"=>%s`, hstoreEscapes.Replace(key), value)
	}
	*v = typed.Value{Class: typed.Text, Bytes: text}
	return nil
}

// restoreBits reads a boolean, which stands for bit(1), and the bits of an event without a schema.
func restoreBits(t *typed.Type, v *typed.Value) error {
	if v.Class == typed.Bool {
		v.Class = typed.Int
		return nil
	}
	bits := sourcevalue.BitsOf(v, t.Bits)
	if bits == nil {
		return nil
	}
	if couldBeLiteral := len(v.Bytes) > 0 && len(bytes.Trim(v.Bytes, "01")) == 0; couldBeLiteral && t.Base != "bit" {
		return errors.New("the text could be bits or base64, and the event has no schema: enable schemas in the converter, " +
			"or set the column's value to string(row.NAME) for bits")
	}
	*v = typed.OfText(fmt.Sprintf("%0*b", t.Bits, bits))
	return nil
}

// moneyDecimal has the default of the connector's money.fraction.digits.
var moneyDecimal = typed.Type{Class: typed.Decimal, Digits: 19, Places: 2}

// restoreMoney reads the decimal of an event without a schema.
func restoreMoney(r *typed.Rules, v *typed.Value) error {
	if !v.Connect || v.Class != typed.Text {
		return nil
	}
	if _, err := base64.StdEncoding.AppendDecode(nil, v.Bytes); err != nil {
		return nil //nolint:nilerr // the server parses other texts
	}
	return typed.Convert(&moneyDecimal, r, v)
}
