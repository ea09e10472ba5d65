package clickhouse

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"strconv"
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/envelope"
)

var (
	errNull  = errors.New(`the value is null; change the column to Nullable, or set nulls = "default"`)
	errRange = errors.New("the value is out of range for this type")
)

// writer formats and checks values so that the server stores them as intended. Without these
// checks, the server would store 300 in a UInt8 as 44, and would clamp times.
type writer struct {
	nulls   nulls
	scanner jsonscan.Scanner
	// lenient omits the members that a tuple lacks, instead of failing. lost is then set if a
	// member was omitted or digits were dropped.
	lenient, lost bool
	// zone is the server's time zone. otherZone is set to a column's time zone if a time for that
	// column was read as UTC.
	zone, otherZone string
	// described is the schema of the current value, if that may have bytes in base64.
	described *typed.Schema
	logical   envelope.Logical
}

// appendPart is append for a part of a nested value. Its schema may be nil.
func (w *writer) appendPart(dst []byte, k *kind, r *typed.Rules, v *typed.Value, described *typed.Schema) ([]byte, error) {
	if k.form == text {
		w.restoreBytes(described, v)
	}
	outer := w.described
	defer func() { w.described = outer }()
	w.described = described
	return w.append(dst, k, r, v)
}

// restoreBytes decodes the base64 in which a nested value has its bytes.
func (w *writer) restoreBytes(described *typed.Schema, v *typed.Value) {
	if described != nil && described.Kind == colkind.Bytes.Name() {
		w.logical.Restore(described, v)
	}
}

// append appends a value as JSON for a type. It may change v. An error refuses the record.
func (w *writer) append(dst []byte, k *kind, r *typed.Rules, v *typed.Value) ([]byte, error) {
	if w.lenient && !v.IsNil() && k.rounds(r, v) {
		w.lost = true
	}
	switch {
	case v.Class == typed.Unchanged:
		return nil, bulk.ErrUnchanged
	case v.IsNil() && k.form == list && w.nulls == refuseNulls: // an array cannot be Nullable
		return append(dst, "[]"...), nil
	case v.IsNil() && k.form == dictionary && w.nulls == refuseNulls:
		return append(dst, "{}"...), nil
	case v.IsNil() && !k.nullable && w.nulls == refuseNulls:
		return nil, errNull
	case v.IsNil():
		return append(dst, "null"...), nil
	case k.form == asIs:
		return appendOpaque(dst, k, r, v)
	case k.form == moment:
		w.noteZone(k, r, v)
		return appendMoment(dst, k, r, v)
	case k.form == text && (v.Class == typed.Text || v.Class == typed.Bytes):
		return appendText(dst, k, v.Bytes) // a String accepts any bytes
	default:
		connect := v.Connect
		if err := typed.Convert(&k.Type, r, v); err != nil {
			return nil, err
		}
		v.Connect = connect // for the parts
	}
	switch k.form {
	case list, dictionary, tuple:
		return w.appendParts(dst, k, r, v)
	case scalar, wide:
		return appendNumber(dst, k, v)
	case date:
		if v.Int < k.first || v.Int > k.last {
			return nil, errRange
		}
		return envelope.AppendJSON(dst, v), nil
	}
	return appendText(dst, k, v.Bytes)
}

// appendOpaque appends a value that the server converts.
func appendOpaque(dst []byte, k *kind, r *typed.Rules, v *typed.Value) ([]byte, error) {
	if !v.Connect {
		return envelope.AppendJSON(dst, v), nil
	}
	if k.isJSON() || (k.Class == typed.Clock && v.Class == typed.Int) {
		if err := typed.Convert(&k.Type, r, v); err != nil {
			return nil, err
		}
	}
	return envelope.AppendJSON(dst, v), nil
}

func appendNumber(dst []byte, k *kind, v *typed.Value) ([]byte, error) {
	switch {
	case v.Class == typed.Float && (math.IsNaN(v.Float) || math.IsInf(v.Float, 0)):
		return strconv.AppendQuote(dst, strings.ToLower(strings.TrimPrefix(fmt.Sprint(v.Float), "+"))), nil
	case v.Class == typed.Float && k.Bits == 32:
		return strconv.AppendFloat(dst, v.Float, 'g', -1, 32), nil
	case v.Class == typed.Float:
		return strconv.AppendFloat(dst, v.Float, 'g', -1, 64), nil
	case v.Class != typed.Decimal:
		return v.AppendText(dst), nil
	}
	_, fraction, _ := bytes.Cut(v.Bytes, []byte("."))
	if k.form == scalar && len(fraction) <= k.Places && !bytes.ContainsAny(v.Bytes, "eE") {
		return bulk.AppendNumber(dst, v.Bytes), nil
	}
	n, ok := new(big.Rat).SetString(string(v.Bytes))
	if !ok {
		return nil, errRange
	}
	if k.form == wide && (n.Num().Cmp(k.least) < 0 || n.Num().Cmp(k.most) > 0) {
		return nil, errRange
	}
	return append(dst, n.FloatString(k.Places)...), nil
}

func appendText(dst []byte, k *kind, value []byte) ([]byte, error) {
	switch k.form {
	case enum:
		for _, first := range [...]int{0, 1} { // names come before numbers
			for i := first; i < len(k.names); i += 2 {
				if k.names[i] == string(value) {
					return typed.AppendQuoted(dst, []byte(k.names[i-first])), nil
				}
			}
		}
		return nil, errors.New("the value is not a member of the enum")
	case uuid:
		if _, ok := typed.ParseUUID(value); !ok {
			return nil, errors.New("the value is not a valid UUID")
		}
		if bytes.IndexByte(value, '-') < 0 {
			return fmt.Appendf(dst, `"%s-%s-%s-%s-%s"`, value[:8], value[8:12], value[12:16], value[16:20], value[20:]), nil
		}
	case address:
		ip, err := netip.ParseAddr(string(value))
		isWrongFamily := k.SQL == "IPv4" && !ip.Is4()
		if err != nil || ip.Zone() != "" || isWrongFamily {
			return nil, errors.New("the value is not a valid IP address for this type")
		}
	default:
		if k.size > 0 && len(value) > k.size {
			return nil, fmt.Errorf("the value is too long (%d bytes)", len(value))
		}
	}
	return typed.AppendQuoted(dst, value), nil
}
