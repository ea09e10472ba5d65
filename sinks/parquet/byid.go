package parquet

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"slices"
	"strconv"

	pq "github.com/parquet-go/parquet-go"

	"forebay/internal/readback"
)

// IDDigester is a [Digester] for files that name their fields by id, and that any program may have
// written under any version of the schema. One goroutine uses it.
//
// A row's digest is a sum with one term for each value, struct, list and element that is not nil.
// The term covers the field's id and its indexes in the lists around it. So names, the order of the
// fields, the width of numbers and added fields play no part.
type IDDigester struct {
	// Names serves the files without ids. It may be nil.
	Names NameMapping

	schema *Schema
	// compared has the fields by id. narrow lists the doubles that are compared as floats.
	compared map[int]*column
	narrow   []int
	// own describes the leaves of packed rows, and leaves those of the current row.
	own, leaves []idLeaf
	row         pq.Row

	indexes []uint64
	columns []uint64
	digest  readback.Digest
	scratch []byte
}

// idLeaf is a leaf column of a file.
type idLeaf struct {
	id int
	// field is nil if the values are not compared.
	field *column
	// repeated counts the lists and maps around the leaf.
	repeated int
	// groups are those of which this is the first leaf. Its levels tell whether they are nil.
	groups []idGroup
}

// idGroup is a struct, a list or a map, or the repeated part of one. That has the same id.
type idGroup struct{ id, defined, repeated int }

// NewIDDigester takes the ids of the columns that are not compared, and those of the doubles that
// older files have as floats.
func (s *Schema) NewIDDigester(ignored, narrow []int) *IDDigester {
	d := &IDDigester{schema: s, compared: map[int]*column{}, narrow: narrow}
	for i := range s.columns {
		if !slices.Contains(ignored, s.columns[i].ID) {
			walk(s.columns[i:i+1], "", func(c *column, _ string) { d.compared[c.ID] = c })
		}
	}
	d.own = d.leavesOf(s.root, idGroup{}, fieldIDs{})
	return d
}

// leavesOf describes the leaves below a group.
func (d *IDDigester) leavesOf(node pq.Node, outer idGroup, ids fieldIDs) (leaves []idLeaf) {
	for i, field := range node.Fields() {
		id, idsBelow := ids.of(node, i)
		inner := outer
		if !field.Required() {
			inner.defined++
		}
		if field.Repeated() {
			inner.repeated++
		} else {
			inner.id = id
		}
		if field.Leaf() {
			leaves = append(leaves, idLeaf{id: id, field: d.compared[id], repeated: inner.repeated})
			continue
		}
		below := d.leavesOf(field, inner, idsBelow)
		if len(below) > 0 && d.compared[inner.id] != nil {
			below[0].groups = append(below[0].groups, inner)
		}
		leaves = append(leaves, below...)
	}
	return leaves
}

// Packed returns the digest of one packed row.
func (d *IDDigester) Packed(row []byte) uint64 {
	c := d.schema.NewColumns()
	defer c.release()
	d.unpack(c, row)
	return d.Digest()
}

// PackedColumns returns a digest for each column of a packed row. They are valid until the next call.
func (d *IDDigester) PackedColumns(row []byte) []uint64 {
	c := d.schema.NewColumns()
	defer c.release()
	d.unpack(c, row)
	d.columns = d.columns[:0]
	left := d.row
	for i := range d.schema.columns {
		column, n := &d.schema.columns[i], 0
		for n < len(left) && left[n].Column() < column.firstLeaf+column.leafCount {
			n++
		}
		d.columns = append(d.columns, d.digestOf(left[:n]))
		left = left[n:]
	}
	return d.columns
}

// unpack makes a packed row the current one. Its values lie in c.
func (d *IDDigester) unpack(c *Columns, row []byte) {
	c.unpack(row)
	d.leaves, d.row = d.own, d.row[:0]
	for i, leaf := range d.schema.leaves {
		values := c.leaves[i].values
		for k, level := range c.leaves[i].definitions {
			var v pq.Value
			if level == leaf.defined {
				var plain []byte
				plain, values = leaf.cutPlain(values)
				v = leaf.physical.Value(leaf.content(plain))
			}
			repetition := 0
			if leaf.repeated > 0 {
				repetition = int(c.leaves[i].repetitions[k])
			}
			d.row = append(d.row, v.Level(repetition, int(level), i))
		}
	}
}

// Read calls each for the rows of a file, in order. Text, Fills and Digest then describe the row.
func (d *IDDigester) Read(from io.ReaderAt, size int64, each func() error) error {
	return eachGroup(from, size, func(group pq.RowGroup) error {
		d.leaves = d.leavesOf(group.Schema(), idGroup{}, d.Names.idsOf(group.Schema()))
		return eachRow(group, func(row pq.Row) error {
			d.row = row
			return each()
		})
	})
}

// Text returns a text or a whole number of the current row. It is "" for anything else.
func (d *IDDigester) Text(id int) string {
	for _, v := range d.row {
		switch {
		case d.leaves[v.Column()].id != id, v.IsNull():
		case v.Kind() == pq.ByteArray:
			return string(v.ByteArray())
		case v.Kind() == pq.Int32, v.Kind() == pq.Int64:
			return strconv.FormatInt(wholeOf(v), 10)
		}
	}
	return ""
}

// Fills tells whether a field of the current row is not nil.
func (d *IDDigester) Fills(id int) bool {
	return slices.ContainsFunc(d.row, func(v pq.Value) bool {
		leaf := &d.leaves[v.Column()]
		defined := func(g idGroup) bool { return g.id == id && v.DefinitionLevel() >= g.defined }
		return (leaf.id == id && !v.IsNull()) || slices.ContainsFunc(leaf.groups, defined)
	})
}

// DigestOfColumn returns what one of the schema's columns contributes to the current row's digest.
func (d *IDDigester) DigestOfColumn(index int) uint64 {
	var ids []int
	walk(d.schema.columns[index:index+1], "", func(c *column, _ string) { ids = append(ids, c.ID) })
	return d.digestOf(slices.DeleteFunc(slices.Clone(d.row), func(v pq.Value) bool { return !slices.Contains(ids, d.leaves[v.Column()].id) }))
}

// Digest returns that of the current row.
func (d *IDDigester) Digest() uint64 { return d.digestOf(d.row) }

// digestOf takes the values of whole columns.
func (d *IDDigester) digestOf(values pq.Row) (sum uint64) {
	for _, v := range values {
		leaf, repetition := &d.leaves[v.Column()], v.RepetitionLevel()
		d.indexes = append(d.indexes[:repetition], make([]uint64, leaf.repeated-repetition)...)
		if repetition > 0 {
			d.indexes[repetition-1]++
		}
		for _, g := range leaf.groups {
			if v.DefinitionLevel() >= g.defined && repetition <= g.repeated { // it begins here
				sum += d.term(g.id, g.repeated)
			}
		}
		if leaf.field != nil && !v.IsNull() {
			d.addValue(leaf.field, v)
			sum += d.term(leaf.id, leaf.repeated)
		}
	}
	return sum
}

// term ends a digest with a field's id, and its indexes in so many lists.
func (d *IDDigester) term(id, lists int) uint64 {
	d.digest.Number(0, uint64(id))
	for _, index := range d.indexes[:lists] {
		d.digest.Number(tagRepeat, index)
	}
	return d.digest.Take()
}

func (d *IDDigester) addValue(c *column, v pq.Value) {
	switch v.Kind() {
	case pq.Float:
		d.addFloat(c, float64(v.Float()))
		return
	case pq.Double:
		d.addFloat(c, v.Double())
		return
	case pq.Int32, pq.Int64:
		d.scratch = binary.BigEndian.AppendUint64(d.scratch[:0], uint64(wholeOf(v)))
	default:
		d.scratch = v.AppendBytes(d.scratch[:0])
	}
	if c.Type != Decimal || len(d.scratch) == 0 {
		d.digest.Bytes(0, d.scratch)
		return
	}
	// A wider decimal only repeats the sign.
	sign := byte(int8(d.scratch[0]) >> 7)
	digits := d.scratch
	for bytes.HasPrefix(digits, []byte{sign}) {
		digits = digits[1:]
	}
	d.digest.Bytes(sign, digits)
}

func (d *IDDigester) addFloat(c *column, f float64) {
	if math.IsNaN(f) { // Java has other bits for it
		f = math.NaN()
	} else if slices.Contains(d.narrow, c.ID) {
		f = float64(float32(f))
	}
	d.digest.Number(0, math.Float64bits(f))
}

func wholeOf(v pq.Value) int64 {
	if v.Kind() == pq.Int32 {
		return int64(v.Int32())
	}
	return v.Int64()
}
