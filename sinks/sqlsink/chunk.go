package sqlsink

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
	"unsafe"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/byname"
)

// Row is one record on its way into a table.
type Row struct {
	// Values has one value for each column. With Delete, only those of the key are set, and
	// the flag of a soft delete, and the version if the record has one. A value may be typed.Absent
	// in a column that has a default or KeepsAbsent, and typed.Unchanged in Upsert.
	Values []Value
	// Delete removes the row with this key, or marks it if the table has a [Table.FlagColumn].
	Delete bool
	// Refused is the reason why the record stays out, or nil.
	Refused error

	id    record.RecordID
	table *Table
	// restPatch is the object for restMerger.
	restPatch []byte
	// more is true if the next row belongs to the same record.
	more bool
	// staleness is set in the last row of a record.
	staleness staleness
}

// blockBytes is the unit in which a chunk takes memory. A larger value has memory of its own.
const blockBytes = 256 << 10

// slabValues is the unit in which a chunk takes room for values. A record with very many values has
// room of its own.
const slabValues = 4 << 10

// chunk holds the rows of one step, in the order of their records. It owns all its memory, so a
// call that hangs can keep it.
type chunk struct {
	rows []Row
	// values is the room that is being filled. It is normally slabs[usedSlabs-1].
	values    []Value
	slabs     [][]Value
	usedSlabs int
	// blocks hold the bytes of the values. Those after the current one are empty.
	blocks  [][]byte
	current int
	size    int
	headers []byte
}

func (c *chunk) reset() {
	clear(c.rows) // frees large values
	c.clearValues()
	for i := range c.blocks {
		c.blocks[i] = c.blocks[i][:0]
	}
	c.rows, c.values, c.usedSlabs, c.current, c.size = c.rows[:0], nil, 0, 0, 0
	if cap(c.headers) > blockBytes {
		c.headers = nil
	}
}

// clearValues frees the values in use. An audit resets the chunk for each record, so clearValues
// leaves out the unused part of the current slab.
func (c *chunk) clearValues() {
	full := c.slabs[:c.usedSlabs]
	if last := len(full) - 1; last >= 0 && unsafe.SliceData(c.values) == unsafe.SliceData(full[last]) {
		clear(c.values)
		full = full[:last]
	}
	for _, slab := range full {
		clear(slab)
	}
}

// reserve makes room for n more values. It never moves the values of earlier rows.
func (c *chunk) reserve(n int) {
	switch {
	case cap(c.values)-len(c.values) >= n:
	case n > slabValues/4:
		c.values = make([]Value, 0, n)
	default:
		if c.usedSlabs == len(c.slabs) {
			c.slabs = append(c.slabs, make([]Value, slabValues))
		}
		c.values = c.slabs[c.usedSlabs][:0]
		c.usedSlabs++
	}
}

// note appends a row with the id of its record.
func (c *chunk) note(rec *record.Record, row Row) {
	row.id = record.RecordID{Partition: rec.Partition, Offset: rec.Offset}
	if n := len(c.rows); n > 0 && c.rows[n-1].id.Topic == rec.Topic {
		row.id.Topic = c.rows[n-1].id.Topic
	} else {
		row.id.Topic = strings.Clone(rec.Topic)
	}
	c.rows = append(c.rows, row)
}

// refuse adds a row that stands for a refused record.
func (c *chunk) refuse(rec *record.Record, reason error) { c.note(rec, Row{Refused: reason}) }

// addAll adds the rows of one record. If one is refused, only that one stays.
func (c *chunk) addAll(f *filler, rows []sinks.Row) { c.addKeeping(f, rows, nil) }

// addKeeping is addAll. kept is nil, or has for each row the columns that keep their stored values.
func (c *chunk) addKeeping(f *filler, rows []sinks.Row, kept []uint64) {
	l, t := f.layout, f.table
	if err := byname.CheckSize(len(rows), len(t.Columns)); err != nil {
		c.refuse(rows[0].Record, err)
		return
	}
	c.reserve(len(rows) * len(t.Columns))
	first := len(c.rows)
	for i := range rows {
		var columns uint64
		if kept != nil {
			columns = kept[i]
		}
		c.add(f, &rows[i], columns)
		last := &c.rows[len(c.rows)-1]
		if last.Refused != nil {
			last.Refused = sinks.InRow(last.Refused, i, len(rows))
			c.rows = append(c.rows[:first], *last)
			break
		}
		last.more = i+1 < len(rows)
	}
	if l.fields {
		f.endRecord(c.rows[first].Refused != nil)
	}
}

func (l *layout) deletes(row *sinks.Row) bool {
	return row.Delete || (!l.fields && l.target.DeleteOnNil && row.Value == nil)
}

// add copies a row into the chunk. It notes a refusal if it can already see one. The database
// finds the others.
func (c *chunk) add(f *filler, from *sinks.Row, kept uint64) {
	l, t := f.layout, f.table
	at, deletes := len(c.values), l.deletes(from)
	var err error
	if l.mapped {
		c.values, err = f.appendRow(c.values, from, deletes)
	} else {
		err = c.addRecord(from, deletes)
		c.values = append(c.values, make([]Value, len(l.flag))...)
	}
	values := c.values[at:len(c.values):len(c.values)]
	if kept != 0 && err == nil {
		t.keepStored(values, kept)
	}
	for i := 0; i < len(values) && err == nil; i++ {
		if !t.Columns[i].isRest {
			err = c.fit(f, i, &values[i], deletes)
		}
	}
	var patch []byte
	switch {
	case err != nil || l.rest == nil:
	case mergedColumn(t) >= 0:
		patch, err = f.takeRestPatch(from)
	default:
		i := f.rest.column
		values[i] = t.Columns[i].restValue(&f.rest.Builder)
		err = c.fit(f, i, &values[i], deletes)
	}
	if err != nil {
		clear(values)
		c.values = c.values[:at]
		c.refuse(from.Record, err)
		return
	}
	c.size += len(values) * int(unsafe.Sizeof(Value{}))
	row := Row{Values: values, Delete: deletes}
	row.table = t
	row.restPatch = c.keep(patch)
	c.note(from.Record, row)
}

// fit converts a value for its column, and copies its bytes.
func (c *chunk) fit(f *filler, i int, v *Value, deletes bool) error {
	l, t := f.layout, f.table
	switch col := &t.Columns[i]; {
	case col.MarksDeleted:
		return l.fitFlag(col, v, deletes)
	case deletes && !col.Key && (!col.Version || v.IsNil() || v.Class == typed.Unchanged):
		*v = Value{}
	case v.Class == typed.Unchanged && (t.Mode != Upsert || col.Key):
		return bykey.NothingToKeep(col.Name)
	case v.Class == typed.Unchanged:
		*v = Value{Class: typed.Unchanged}
	case !v.IsNil():
		if err := f.convert(i, v); err != nil {
			return err
		}
		v.Bytes = c.keep(v.Bytes)
	case col.Key:
		return l.errNoKey(col)
	case col.Update != "" && (col.MayBeUnset || l.traits.Server):
		return fmt.Errorf("column %q accumulates a total, but the record has no value for it", col.Name)
	case v.Class == typed.Absent && col.Version && l.target.Absent == Keep:
		return bykey.NoVersion(col.Name)
	case v.Class == Null, col.KeepsAbsent, col.stored != nil && col.stored.HasDefault && col.Update == "":
	case l.fields && col.cell == 0 && l.traits.Server && col.stored != nil && col.stored.required() && (!t.Stored.Triggers || t.Stored.OnlyRefers):
		f.missed[i] = true // the server would take a statement for each such row
		return fmt.Errorf("column %q is NOT NULL, but the record has no such field", col.Name)
	default:
		*v = Value{}
	}
	return nil
}

func (c *chunk) addRecord(from *sinks.Row, deletes bool) (err error) {
	rec := from.Record
	headers := rec.Headers
	if deletes {
		headers = nil
	}
	if c.headers, err = appendHeaders(c.headers[:0], headers); err != nil {
		return err
	}
	values := [...]Value{
		colTopic: typed.OfText(rec.Topic), colPartition: {Class: Int, Int: int64(rec.Partition)},
		colOffset: {Class: Int, Int: rec.Offset}, colTimestamp: {Class: Int, Int: rec.Timestamp},
		colKey: bytesValue(rec.Key), colValue: bytesValue(from.Value), colHeaders: bytesValue(c.headers),
	}
	c.values = append(c.values, values[:]...)
	return nil
}

func bytesValue(b []byte) Value {
	if b == nil {
		return Value{}
	}
	return Value{Class: Bytes, Bytes: b}
}

// keep copies b into the chunk.
func (c *chunk) keep(b []byte) []byte {
	if len(b) == 0 {
		return nil
	}
	c.size += len(b)
	if len(b) > blockBytes/2 {
		return append([]byte(nil), b...)
	}
	if c.current < len(c.blocks) && len(c.blocks[c.current])+len(b) > blockBytes {
		c.current++
	}
	if c.current == len(c.blocks) {
		c.blocks = append(c.blocks, make([]byte, 0, blockBytes))
	}
	at := len(c.blocks[c.current])
	block := append(c.blocks[c.current], b...)
	c.blocks[c.current] = block
	return block[at:len(block):len(block)]
}

// appendHeaders writes [["k","v"],…]. A nil value becomes null.
func appendHeaders(b []byte, hs []record.Header) ([]byte, error) {
	b = append(b, '[')
	for i, h := range hs {
		if i > 0 {
			b = append(b, ',')
		}
		if !utf8.Valid(h.Key) || !utf8.Valid(h.Value) {
			return nil, errors.New("a header is not valid UTF-8, so it cannot be stored as JSON in the headers column")
		}
		b = append(b, '[')
		b = typed.AppendQuoted(b, h.Key)
		b = append(b, ',')
		if h.Value == nil {
			b = append(b, "null"...)
		} else {
			b = typed.AppendQuoted(b, h.Value)
		}
		b = append(b, ']')
	}
	return append(b, ']'), nil
}
