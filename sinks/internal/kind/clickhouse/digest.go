package clickhouse

import (
	"bytes"
	"errors"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"forebay/internal/readback"
	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
)

// These tags distinguish the parts of a digest.
const (
	tagNull byte = iota
	tagValue
	tagCount
)

// digester computes the digest of a value. The digest is the same for the text that the sink writes
// and for the text that the server returns.
type digester struct {
	// roundsFloats is true if the server may have parsed the last digits of floats inexactly.
	roundsFloats bool
	// unsure is true if the stored form of the last value may have a different digest.
	unsure bool

	digest     readback.Digest
	scanner    jsonscan.Scanner
	line, text []byte
	fields     []typed.Field
}

// split returns the fields of a row, which are valid until the next call. A String can contain any
// bytes, but the scanner requires UTF-8, so split reads the row as Latin-1. textOf reverses that.
func (d *digester) split(line []byte) (_ []typed.Field, err error) {
	d.line = d.line[:0]
	for _, c := range line {
		d.line = utf8.AppendRune(d.line, rune(c))
	}
	d.scanner.Reset()
	d.fields, err = d.scanner.Object(d.fields[:0], d.line)
	return d.fields, err
}

// textOf returns the text of a value from split, which is valid until the next call. The text is
// empty for a nil value.
func (d *digester) textOf(v *typed.Value) []byte {
	d.text = d.text[:0]
	if v.IsNil() {
		return d.text
	}
	if v.Class != typed.Text {
		d.text = v.AppendText(d.text)
		return d.text
	}
	for _, c := range string(v.Bytes) {
		if c <= math.MaxUint8 {
			d.text = append(d.text, byte(c))
		} else { // the server escapes U+2028 and U+2029
			d.text = utf8.AppendRune(d.text, c)
		}
	}
	return d.text
}

// nameOf is textOf for the name of a field.
func (d *digester) nameOf(f *typed.Field) []byte {
	return d.textOf(&typed.Value{Class: typed.Text, Bytes: f.Name})
}

// of returns the digest of a value. For a type that is not Nullable, nil means the type's zero
// value.
func (d *digester) of(k *kind, v *typed.Value) (uint64, error) {
	d.unsure = false
	err := d.add(k, v)
	return d.digest.Take(), err
}

// isZero reports whether a value is the one that a new column has in older rows.
func (d *digester) isZero(k *kind, v *typed.Value) bool {
	if v.IsNil() {
		return true
	}
	zero, _ := d.of(k, &typed.Value{}) // every type has a zero value
	sum, err := d.of(k, v)
	return err == nil && sum == zero
}

func (d *digester) add(k *kind, v *typed.Value) error {
	switch {
	case k.form == asIs:
		return nil // only the server can parse such a value, so it is not compared
	case v.IsNil() && k.nullable:
		d.digest.Number(tagNull, 0)
	case k.form == list:
		return d.addList(k, v)
	case k.form == dictionary:
		return d.addMap(k, v)
	case k.form == tuple:
		return d.addTuple(k, v)
	case v.IsNil() && k.hasUnsureZero():
		d.unsure = true
	case v.IsNil():
		return d.addPlain(k, []byte(k.zero()))
	default:
		return d.addPlain(k, d.textOf(v))
	}
	return nil
}

func (d *digester) addList(k *kind, v *typed.Value) (err error) {
	var items []typed.Value
	if !v.IsNil() {
		items, err = d.scanner.List(nil, v.Bytes)
	}
	d.digest.Number(tagCount, uint64(len(items)))
	for i := 0; i < len(items) && err == nil; i++ {
		err = d.add(k.parts[0], &items[i])
	}
	return err
}

func (d *digester) addMap(k *kind, v *typed.Value) (err error) {
	var entries []typed.Field
	if !v.IsNil() {
		entries, err = d.scanner.Object(nil, v.Bytes)
	}
	d.digest.Number(tagCount, uint64(len(entries)))
	for i := 0; i < len(entries) && err == nil; i++ {
		if err = d.addPlain(k.parts[0], d.nameOf(&entries[i])); err == nil {
			err = d.add(k.parts[1], &entries[i].Value)
		}
	}
	return err
}

func (d *digester) addTuple(k *kind, v *typed.Value) error {
	members, err := d.membersOf(k, v)
	if err == nil && len(members) != len(k.parts) {
		return errors.New("the tuple's members do not match its type")
	}
	for i := 0; i < len(members) && err == nil; i++ {
		err = d.add(k.parts[i], &members[i])
	}
	return err
}

// membersOf reads a tuple from a list or an object.
func (d *digester) membersOf(k *kind, v *typed.Value) ([]typed.Value, error) {
	members := make([]typed.Value, len(k.parts))
	if v.IsNil() {
		return members, nil
	}
	if bytes.HasPrefix(v.Bytes, []byte("[")) {
		return d.scanner.List(members[:0], v.Bytes)
	}
	fields, err := d.scanner.Object(nil, v.Bytes)
	for i := range fields {
		if at := slices.Index(k.names, string(d.nameOf(&fields[i]))); at >= 0 {
			members[at] = fields[i].Value
		}
	}
	return members, err
}

func (d *digester) addPlain(k *kind, value []byte) error {
	switch {
	case k.isFloat():
		return d.addFloat(k, value)
	case k.form == moment && !typed.IsNumeral(value):
		at, err := time.Parse(time.RFC3339Nano, string(value))
		if err != nil {
			return errors.New("the server returns timestamps without a time zone")
		}
		value = trimNumber(at.AppendFormat(strconv.AppendInt(nil, at.Unix(), 10), ".000000000"))
	case k.form == moment, k.form == scalar, k.form == wide:
		value = trimNumber(value)
	case k.form == date && string(value) == "0000-00-00": // an old server prints the zero date like this
		value = []byte(k.zero())
	case k.form == uuid:
		value = bytes.ToLower(value)
	case k.form == address:
		ip, err := netip.ParseAddr(string(value))
		if err != nil {
			return errors.New("the value is not a valid IP address")
		}
		value = ip.Unmap().AsSlice()
	case k.form == text && k.size > 0:
		value = bytes.TrimRight(value, "\x00")
	}
	d.digest.Bytes(tagValue, value)
	return nil
}

// trimNumber removes the zeros that end a fraction, and the sign of zero.
func trimNumber(number []byte) []byte {
	if bytes.Contains(number, []byte(".")) {
		number = bytes.TrimSuffix(bytes.TrimRight(number, "0"), []byte("."))
	}
	if string(number) == "-0" {
		return number[1:]
	}
	return number
}

func (d *digester) addFloat(k *kind, value []byte) error {
	if bytes.HasSuffix(value, []byte("nan")) { // of either sign
		d.digest.Number(tagValue, math.Float64bits(math.NaN()))
		return nil
	}
	f, err := strconv.ParseFloat(string(value), k.Bits)
	if err != nil {
		return errors.New("the value is not a valid floating-point number")
	}
	bits := math.Float64bits(f)
	if f == 0 { // of either sign
		bits = 0
	} else if d.roundsFloats && !math.IsInf(f, 0) {
		bits = d.rounded(f, k.Bits)
	}
	d.digest.Number(tagValue, bits)
	return nil
}

// rounded drops the last bits of a float. It sets unsure if an inexact parser could change the
// result, which can happen near the midpoint between two results and at the extremes of the range.
func (d *digester) rounded(f float64, size int) uint64 {
	const droppedBits, errorUnits, smallest, largest = 10, 8, 1e-30, 1e30
	bits := math.Float64bits(f)
	if size == 32 {
		bits = uint64(math.Float32bits(float32(f)))
	}
	round := func(n uint64) uint64 { return (n + 1<<(droppedBits-1)) >> droppedBits }
	if round(bits-errorUnits) != round(bits+errorUnits) || math.Abs(f) < smallest || math.Abs(f) > largest {
		d.unsure = true
	}
	return round(bits)
}

// zero returns the text of the value that the server stores if a row omits the column.
func (k *kind) zero() string {
	switch {
	case k.Class == typed.Bool:
		return "false"
	case k.form == text:
		return ""
	case k.form == uuid:
		return "00000000-0000-0000-0000-000000000000"
	case k.form == date:
		return "1970-01-01"
	case k.SQL == "IPv4":
		return "0.0.0.0"
	case k.SQL == "IPv6":
		return "::"
	}
	return "0"
}

// hasUnsureZero reports whether the type's default differs from the number 0. The server may store
// either of them for an omitted value.
func (k *kind) hasUnsureZero() bool { return k.form == enum || (k.form == date && k.first < 0) }

func (k *kind) isFloat() bool   { return k.Class == typed.Float }
func (k *kind) isInteger() bool { return k.Class == typed.Int || k.form == wide }
func (k *kind) isOpaque() bool  { return k.form == asIs }

// has reports whether a type or one of its parts passes a test.
func (k *kind) has(test func(*kind) bool) bool {
	return test(k) || slices.ContainsFunc(k.parts, func(part *kind) bool { return part.has(test) })
}
