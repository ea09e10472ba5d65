package mysql

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"math"

	"forebay/internal/typed"
	"forebay/sinks/internal/sourcevalue"
)

func isSpatial(t *typed.Type) bool {
	switch t.Base {
	case "geometry", "point", "linestring", "polygon", "multipoint", "multilinestring", "multipolygon", "geometrycollection", "geomcollection":
		return true
	}
	return false
}

// restore turns the form in which Debezium sends a geometry, a vector or bits into the value that the
// column stores. done is false for any other value.
func restore(t *typed.Type, v *typed.Value) (done bool, err error) {
	switch {
	case v.Class == typed.JSON && isSpatial(t):
		g, err := sourcevalue.GeometryOf(v)
		if g == nil {
			return false, err
		}
		*v = typed.Value{Class: typed.Bytes, Bytes: g.MySQL()}
		return true, nil
	case v.Class == typed.JSON && t.Base == "vector":
		return true, restoreVector(v)
	case v.Connect && t.Base == "bit":
		width, _ := typed.Arguments(t.SQL, 1)
		bits := sourcevalue.BitsOf(v, width)
		if bits == nil {
			return false, nil
		}
		*v = typed.Value{Class: typed.Int, Int: int64(bits.Uint64())}
		return true, nil
	}
	return false, nil
}

func restoreVector(v *typed.Value) error {
	var elements []float32
	// The decoder would read a null as 0.
	if json.Unmarshal(v.Bytes, &elements) != nil || bytes.Contains(v.Bytes, []byte("null")) {
		return errors.New("the value is not a list of 32-bit floats")
	}
	stored := make([]byte, 0, 4*len(elements))
	for _, element := range elements {
		stored = binary.LittleEndian.AppendUint32(stored, math.Float32bits(element))
	}
	*v = typed.Value{Class: typed.Bytes, Bytes: stored}
	return nil
}

// reduceToBytes lets an audit compare the bytes that restore has produced with those that the server
// returns as text.
func reduceToBytes(v *typed.Value) error {
	v.Class = typed.Bytes
	return nil
}

// reduceBits gives a BIT(64) whose first bit is set the negative number that the sink writes.
func reduceBits(v *typed.Value) error {
	if v.Class == typed.Decimal {
		if _, low, ok := typed.Unscaled(v.Bytes, 0); ok {
			*v = typed.Value{Class: typed.Int, Int: int64(low)}
		}
	}
	return nil
}
