package avrorows

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks/parquet"
)

// uint64Digits is the precision of the decimal that stores an unsigned integer, which Avro lacks.
const uint64Digits = 20

// converted encodes a cell that package parquet has packed, or a part of one.
type converted struct {
	of     *parquet.FieldType
	unpack unpack
	// part is the first argument of unpack.
	part     int
	nullable bool
	// typ does not include null.
	typ *node
	// parts are the members of a record, the items of an array, or the key and the value of a map.
	parts []*converted
}

// converter builds the parts of one type.
type converter struct {
	of     *parquet.FieldType
	unpack unpack
	parts  int
	// namespace is that of the named types.
	namespace string
}

// unpack is the function of [parquet.FieldType.Unpacker].
type unpack func(part int, cell []byte) (v typed.Value, rest []byte)

// newConverted returns the encoding for a field. declared may be nil. It gives the narrower types that
// package parquet widens, so that files can share a column.
func newConverted(namespace, name string, t *parquet.FieldType, declared *typed.Schema) *converted {
	field, unpack := t.Unpacker()
	return (&converter{of: t, unpack: unpack, namespace: namespace}).build(validName(name), field, declared)
}

func (b *converter) build(name string, f parquet.Field, declared *typed.Schema) *converted {
	c := &converted{of: b.of, unpack: b.unpack, part: b.parts, nullable: !f.Required}
	b.parts++
	switch f.Type {
	case parquet.Struct:
		var members []member
		for i, inner := range f.Fields {
			part := b.build(name+"_"+validName(inner.Name), inner, declared.Member(i, []byte(inner.Name)))
			c.parts, members = append(c.parts, part), append(members, newMember(inner.Name, part.node()))
		}
		c.typ = newRecord(name + "_record")
		c.typ.Namespace = b.namespace
		c.typ.setMembers(members)
	case parquet.List:
		c.parts = []*converted{b.build(name, f.Fields[0], declared.Element())}
		c.typ = plain("array", c.parts[0].node())
	case parquet.Map:
		c.parts = []*converted{b.build(name, f.Fields[0], nil), b.build(name, f.Fields[1], declared.Member(0, nil))}
		c.typ = plain("map", c.parts[1].node())
	case parquet.Fixed:
		c.typ = plain("fixed")
		c.typ.Name, c.typ.Namespace, c.typ.Size = name+"_fixed", b.namespace, f.Length
	default:
		if c.typ = narrowType(f.Type, declared); c.typ == nil {
			c.typ = scalarType(&f)
		}
	}
	return c
}

func scalarType(f *parquet.Field) *node {
	switch f.Type {
	case parquet.Decimal:
		return decimal(f.Digits, f.Places)
	case parquet.Uint64:
		return decimal(uint64Digits, 0)
	}
	names := map[parquet.Type][2]string{
		parquet.Boolean: {"boolean"}, parquet.Int32: {"int"}, parquet.Int64: {"long"},
		parquet.Float: {"float"}, parquet.Double: {"double"},
		parquet.String: {"string"}, parquet.JSON: {"string"}, parquet.Bytes: {"bytes"}, parquet.UUID: {"string", "uuid"},
		parquet.Date: {"int", "date"}, parquet.Time: {"long", "time-micros"},
		parquet.Timestamp: {"long", "timestamp-millis"}, parquet.TimestampMicros: {"long", "timestamp-micros"},
		parquet.TimestampLocal: {"long", "local-timestamp-micros"},
	}[f.Type]
	return logical(names[0], names[1])
}

// narrowType returns the type that a schema declares for a value that is packed as another type, or nil.
func narrowType(packed parquet.Type, declared *typed.Schema) *node {
	if declared == nil {
		return nil
	}
	kind := colkind.Of(declared.Kind)
	switch {
	case packed == parquet.Int64 && kind == colkind.Int32:
		return plain("int")
	case packed == parquet.Double && *typed.NarrowOf(&declared.Shape) == typed.NarrowFloat:
		return plain("float")
	case packed == parquet.Time && *typed.NarrowOf(&declared.Shape) == typed.NarrowClock:
		return logical("int", "time-millis")
	case packed == parquet.String && colkind.HasDecimals(declared.Kind):
		for _, name := range []string{declared.Kind, *typed.NarrowOf(&declared.Shape)} {
			if digits, places, sized := colkind.DigitsOf(name); sized {
				return decimal(digits, places)
			}
		}
	}
	return nil
}

func decimal(digits, places int) *node {
	n := logical("bytes", "decimal")
	n.Precision, n.Scale = digits, places
	return n
}

// node returns the type of the field or the item.
func (c *converted) node() *node {
	if c.nullable {
		return orNull(c.typ)
	}
	return c.typ
}

// append encodes the first cell of packed. An error is the reason to refuse the record.
func (c *converted) append(dst, packed []byte) (out, rest []byte, err error) {
	v, rest := c.unpack(c.part, packed)
	switch {
	case v.IsNil() && !c.nullable:
		return nil, nil, errors.New("a value is required, but it is nil or absent")
	case v.IsNil():
		return appendIndex(dst, 0), rest, nil
	case c.nullable:
		dst = appendIndex(dst, 1)
	}
	switch c.typ.Type {
	case "record":
		for i := 0; i < len(c.parts) && err == nil; i++ {
			dst, rest, err = c.parts[i].append(dst, rest)
		}
		return dst, rest, err
	case "array", "map":
		return c.appendItems(dst, rest, v.Int)
	}
	dst, err = appendScalar(dst, c.typ, &v)
	return dst, rest, err
}

func (c *converted) appendItems(dst, packed []byte, count int64) (out, rest []byte, err error) {
	if count > 0 {
		dst = binary.AppendVarint(dst, count)
	}
	for range count {
		if c.typ.Type == "map" {
			var key typed.Value
			var room [64]byte
			key, packed = c.unpack(c.parts[0].part, packed)
			dst = appendSized(dst, appendKey(room[:0], &key))
		}
		if dst, packed, err = c.parts[len(c.parts)-1].append(dst, packed); err != nil {
			return nil, nil, err
		}
	}
	return append(dst, 0), packed, nil
}

// appendKey appends the text of a map's key, because Avro has no other keys.
func appendKey(dst []byte, key *typed.Value) []byte {
	if key.Class == typed.Bytes {
		return base64.StdEncoding.AppendEncode(dst, key.Bytes)
	}
	return key.AppendText(dst)
}

func appendScalar(dst []byte, typ *node, v *typed.Value) ([]byte, error) {
	switch typ.LogicalType {
	case "decimal":
		return appendDecimal(dst, typ, v.Bytes)
	case "timestamp-millis", "time-millis":
		if v.Int%1000 != 0 {
			return nil, errors.New("the time has more than 3 digits after the second")
		}
		v.Int /= 1000
	}
	switch typ.Type {
	case "boolean":
		return append(dst, byte(v.Int)), nil
	case "int":
		if v.Int != int64(int32(v.Int)) {
			return nil, errors.New("the number does not fit in 32 bits")
		}
		return binary.AppendVarint(dst, v.Int), nil
	case "long":
		return binary.AppendVarint(dst, v.Int), nil
	case "float":
		if math.IsInf(float64(float32(v.Float)), 0) && !math.IsInf(v.Float, 0) {
			return nil, errors.New("the number is too large for a 32-bit float")
		}
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(v.Float))), nil
	case "double":
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v.Float)), nil
	case "fixed":
		return append(dst, v.Bytes...), nil
	}
	return appendSized(dst, v.Bytes), nil
}

// appendDecimal appends a number as the shortest big-endian two's complement of its digits.
func appendDecimal(dst []byte, typ *node, text []byte) ([]byte, error) {
	number, ok := unscaled(text, typ.Precision, typ.Scale)
	if !ok {
		return nil, fmt.Errorf("the value is not a number with at most %d digits and %d decimal places", typ.Precision, typ.Scale)
	}
	isNegative := number.Sign() < 0
	if isNegative {
		number.Not(number)
	}
	digits := number.FillBytes(make([]byte, number.BitLen()/8+1))
	for i := 0; i < len(digits) && isNegative; i++ {
		digits[i] = ^digits[i]
	}
	return appendSized(dst, digits), nil
}

// unscaled multiplies a number by 10^places. ok is false unless that gives a whole number of so many digits.
func unscaled(text []byte, digits, places int) (_ *big.Int, ok bool) {
	power := func(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }
	whole, fraction, _ := strings.Cut(string(text), ".")
	if len(fraction) == places && len(whole)+places <= digits { // the usual case needs no arithmetic
		if n, ok := new(big.Int).SetString(whole+fraction, 10); ok {
			return n, true
		}
	}
	r, ok := new(big.Rat).SetString(string(text))
	if !ok || !json.Valid(text) { // Rat also reads 1/2 and 0x10
		return nil, false
	}
	r.Mul(r, new(big.Rat).SetInt(power(places)))
	return r.Num(), r.IsInt() && r.Num().CmpAbs(power(digits)) < 0
}

// Columns encodes the rows of files that all have the same columns. It is safe for concurrent use.
type Columns struct {
	Schema  *Schema
	columns []*converted
}

// defaultName is that of a record whose fields have no schema with a name.
const defaultName = "Row"

// OfColumns returns the encoding of a schema's packed rows. names has the name of each column.
func OfColumns(s *parquet.Schema, names []string) (_ *Columns, err error) {
	c, record := new(Columns), newRecord(defaultName)
	var members []member
	for i, name := range names {
		column := newConverted("", name, s.TypeOfColumn(i), nil)
		c.columns, members = append(c.columns, column), append(members, newMember(name, column.node()))
	}
	record.setMembers(members)
	c.Schema, err = record.schema()
	return c, err
}

// Append appends the datum for a packed row. An error is the reason to refuse the record.
func (c *Columns) Append(dst, packed []byte) (_ []byte, err error) {
	for i := 0; i < len(c.columns) && err == nil; i++ {
		dst, packed, err = c.columns[i].append(dst, packed)
	}
	return dst, err
}
