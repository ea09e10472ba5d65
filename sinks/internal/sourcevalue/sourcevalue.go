// Package sourcevalue reads the forms in which Debezium sends the values of column types that Kafka
// Connect lacks, so that a SQL dialect can restore them in a column of the original type. It recognizes
// a form by the value alone, so the result is the same with and without a schema. It keeps no state.
package sourcevalue

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"math/big"
	"slices"

	"forebay/internal/typed"
)

// Geometry is a spatial value.
type Geometry struct {
	// SRID identifies the spatial reference system. It is 0 if the value has none.
	SRID uint32
	// wkb is the well-known binary form, without an SRID.
	wkb []byte
}

const (
	// headerBytes is the size of the byte order and the type, with which the well-known binary form starts.
	headerBytes = 5
	// hasSRID is the flag in the type by which PostGIS announces an SRID after the header.
	hasSRID = 0x20000000
)

var errNoGeometry = errors.New(`the object is not a geometry: expected well-known binary in base64 in "wkb", and a number or null in "srid"`)

// GeometryOf reads an object with the members wkb and srid. It returns nil for any other value.
func GeometryOf(v *typed.Value) (*Geometry, error) {
	if v.Class != typed.JSON || !bytes.Contains(v.Bytes, []byte(`"wkb"`)) {
		return nil, nil
	}
	var sent struct {
		WKB  []byte
		SRID uint32
	}
	if json.Unmarshal(v.Bytes, &sent) != nil {
		return nil, errNoGeometry
	}
	if sent.WKB == nil {
		return nil, nil
	}
	const shortest = headerBytes + 4 // an empty collection
	if len(sent.WKB) < shortest || sent.WKB[0] > 1 {
		return nil, errNoGeometry
	}
	g := &Geometry{SRID: sent.SRID, wkb: sent.WKB}
	order := g.byteOrder()
	if kind := order.Uint32(g.wkb[1:]); kind&hasSRID != 0 {
		g.SRID = order.Uint32(g.wkb[headerBytes:])
		order.PutUint32(g.wkb[1:], kind&^hasSRID)
		g.wkb = slices.Delete(g.wkb, headerBytes, headerBytes+4)
	}
	return g, nil
}

func (g *Geometry) byteOrder() binary.ByteOrder {
	if g.wkb[0] == 0 {
		return binary.BigEndian
	}
	return binary.LittleEndian
}

// PostGIS returns the extended well-known binary form, which includes the SRID.
func (g *Geometry) PostGIS() []byte {
	if g.SRID == 0 {
		return g.wkb
	}
	order := g.byteOrder()
	extended := slices.Concat(g.wkb[:headerBytes], make([]byte, 4), g.wkb[headerBytes:])
	order.PutUint32(extended[1:], order.Uint32(extended[1:])|hasSRID)
	order.PutUint32(extended[headerBytes:], g.SRID)
	return extended
}

// MySQL returns the bytes that MySQL and MariaDB store. Debezium sends the coordinates in their stored
// order, with the longitude first, whereas ST_GeomFromWKB would expect the order of the reference system.
func (g *Geometry) MySQL() []byte {
	return append(binary.LittleEndian.AppendUint32(nil, g.SRID), g.wkb...)
}

// BitsOf reads the value of a bit column in an event without a schema, which is a little-endian number
// in base64. It returns nil for any other value, and for a number with more than width bits. The width
// 0 sets no limit.
func BitsOf(v *typed.Value, width int) *big.Int {
	if !v.Connect || v.Class != typed.Text {
		return nil
	}
	raw, err := base64.StdEncoding.AppendDecode(nil, v.Bytes)
	if err != nil {
		return nil
	}
	slices.Reverse(raw)
	n := new(big.Int).SetBytes(raw)
	if width > 0 && n.BitLen() > width {
		return nil
	}
	return n
}
