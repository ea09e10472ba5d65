package planning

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
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// BlockBytes is the size of the blocks that a chunk allocates for the bytes of its values. A large
// value gets its own allocation.
const BlockBytes = 256 << 10

// slabValues is the number of values that a chunk allocates at a time. A record with very many
// values gets its own allocation.
const slabValues = 4 << 10

// Chunk contains the rows that are written in one step, in the order of their records. It owns all
// its memory, so a database call that hangs can safely keep using the chunk.
type Chunk struct {
	Rows []sqlmodel.Row
	// HasUnversioned is true if some row has [sqlmodel.RowInfo.LacksVersion].
	HasUnversioned bool
	// values is the slice that is being filled. It is normally slabs[usedSlabs-1].
	values    []typed.Value
	slabs     [][]typed.Value
	usedSlabs int
	// blocks store the bytes of the values. The blocks after the current one are empty.
	blocks  [][]byte
	current int
	Size    int
	headers []byte
}

// Reset empties the chunk, and keeps its slabs and blocks for reuse.
func (c *Chunk) Reset() {
	clear(c.Rows) // frees large values
	c.clearValues()
	for i := range c.blocks {
		c.blocks[i] = c.blocks[i][:0]
	}
	c.Rows = c.Rows[:0]
	c.values = nil
	c.usedSlabs = 0
	c.current = 0
	c.Size = 0
	c.HasUnversioned = false
	if cap(c.headers) > BlockBytes {
		c.headers = nil
	}
}

// clearValues frees the values in use. An audit resets the chunk for each record, so clearValues
// leaves out the unused part of the current slab.
func (c *Chunk) clearValues() {
	full := c.slabs[:c.usedSlabs]
	if last := len(full) - 1; last >= 0 && unsafe.SliceData(c.values) == unsafe.SliceData(full[last]) {
		clear(c.values)
		full = full[:last]
	}
	for _, slab := range full {
		clear(slab)
	}
}

// reserve ensures capacity for n more values. It never moves the values of earlier rows.
func (c *Chunk) reserve(n int) {
	if cap(c.values)-len(c.values) >= n {
		return
	}
	if n > slabValues/4 {
		c.values = make([]typed.Value, 0, n)
		return
	}
	if c.usedSlabs == len(c.slabs) {
		c.slabs = append(c.slabs, make([]typed.Value, slabValues))
	}
	c.values = c.slabs[c.usedSlabs][:0]
	c.usedSlabs++
}

// note appends a row with the id of its record.
func (c *Chunk) note(rec *record.Record, row sqlmodel.Row) {
	sqlmodel.InfoOf(&row).ID = record.RecordID{Partition: rec.Partition, Offset: rec.Offset}
	if n := len(c.Rows); n > 0 && sqlmodel.InfoOf(&c.Rows[n-1]).ID.Topic == rec.Topic {
		sqlmodel.InfoOf(&row).ID.Topic = sqlmodel.InfoOf(&c.Rows[n-1]).ID.Topic
	} else {
		sqlmodel.InfoOf(&row).ID.Topic = strings.Clone(rec.Topic)
	}
	c.Rows = append(c.Rows, row)
}

// Refuse adds a placeholder row for a refused record.
func (c *Chunk) Refuse(rec *record.Record, reason error) { c.note(rec, sqlmodel.Row{Refused: reason}) }

// AddAll adds the rows of one record. If a row is refused, the chunk keeps only that row of the
// record.
func (c *Chunk) AddAll(f *Filler, rows []sinks.Row) { c.AddKeeping(f, rows, nil) }

// AddKeeping is like [Chunk.AddAll], but lets rows leave columns unchanged. kept is nil, or has for
// each row a bit mask of the columns that keep their stored values.
func (c *Chunk) AddKeeping(f *Filler, rows []sinks.Row, kept []uint64) {
	l, t := f.layout, f.table
	if err := byname.CheckSize(len(rows), len(t.Columns)); err != nil {
		c.Refuse(rows[0].Record, err)
		return
	}
	c.reserve(len(rows) * len(t.Columns))
	first := len(c.Rows)
	for i := range rows {
		var columns uint64
		if kept != nil {
			columns = kept[i]
		}
		c.Add(f, &rows[i], columns)
		last := &c.Rows[len(c.Rows)-1]
		if last.Refused != nil {
			last.Refused = sinks.InRow(last.Refused, i, len(rows))
			c.Rows = append(c.Rows[:first], *last)
			break
		}
		sqlmodel.InfoOf(last).More = i+1 < len(rows)
		sqlmodel.InfoOf(last).IsUpdate = len(rows) == 1 && rows[i].Op == sinks.OpUpdate
	}
	if l.HasFields {
		f.endRecord(c.Rows[first].Refused != nil)
	}
}

// Add copies a row into the chunk. It marks the row as refused if the conversion fails. The
// database may still refuse a row that Add has accepted.
func (c *Chunk) Add(f *Filler, from *sinks.Row, kept uint64) {
	l, t := f.layout, f.table
	at := len(c.values)
	deletes := l.Deletes(from)
	var err error
	if l.IsMapped {
		c.values, err = f.appendRow(c.values, from, deletes)
	} else {
		err = c.addRecord(from, deletes)
		c.values = append(c.values, make([]typed.Value, len(l.Flag))...)
	}
	values := c.values[at:len(c.values):len(c.values)]
	if kept != 0 && err == nil {
		keepStored(t, values, kept)
	}
	unversioned := false
	for i := 0; i < len(values) && err == nil; i++ {
		switch col, v := &t.Columns[i], &values[i]; {
		case col.Version && !deletes && keepsVersion(l, from, col, v):
			*v = bykey.KeptVersion()
		case !sqlmodel.IsRest(col):
			err = c.fit(f, i, v, deletes)
			unversioned = unversioned || (col.Version && !deletes && lacksVersion(from, v))
		}
	}
	var patch []byte
	if err == nil && l.Rest != nil {
		if sqlmodel.MergedColumn(t) >= 0 {
			patch, err = f.takeRestPatch(from)
		} else {
			i := f.rest.column
			values[i] = restOrEmpty(&t.Columns[i], f.binder.TakeRest())
			err = c.fit(f, i, &values[i], deletes)
		}
	}
	if err != nil {
		clear(values)
		c.values = c.values[:at]
		c.Refuse(from.Record, err)
		return
	}
	c.Size += len(values) * int(unsafe.Sizeof(typed.Value{}))
	row := sqlmodel.Row{Values: values, Delete: deletes}
	sqlmodel.InfoOf(&row).Table = t
	sqlmodel.InfoOf(&row).KeepsPosition = l.HasChanges && from.Op != sinks.OpCreate && from.Op != sinks.OpRead
	sqlmodel.InfoOf(&row).LacksVersion = unversioned
	c.HasUnversioned = c.HasUnversioned || unversioned
	sqlmodel.InfoOf(&row).RestPatch = c.keep(patch)
	c.note(from.Record, row)
}

// fit converts a value for its column, and copies its bytes.
func (c *Chunk) fit(f *Filler, i int, v *typed.Value, deletes bool) error {
	l, t := f.layout, f.table
	switch col := &t.Columns[i]; {
	case col.MarksDeleted:
		return fitFlag(l, col, v, deletes)
	case deletes && !isUsedByDelete(col, v):
		*v = typed.Value{}
	case v.Class == typed.Unchanged && (t.Mode != sqlmodel.Upsert || col.Key):
		return bykey.NothingToKeep(col.Name)
	case v.Class == typed.Unchanged:
		*v = typed.Value{Class: typed.Unchanged}
	case !v.IsNil():
		if err := f.convert(i, v); err != nil {
			return err
		}
		v.Bytes = c.keep(v.Bytes)
	case col.Key:
		return errNoKey(l, col)
	case col.Update != "" && (col.MayBeUnset || l.Traits.Server):
		return fmt.Errorf("column %q accumulates a total, but the record has no value for it", col.Name)
	case v.Class == typed.Absent && col.Version && l.Target.Absent == sqlmodel.Keep:
		return bykey.NoVersion(col.Name)
	case v.Class == typed.Null, allowsOmission(col):
		return nil
	case requiresField(l, t, col):
		f.missed[i] = true // refusing the row here saves the server one failed statement per row
		return fmt.Errorf("column %q is NOT NULL, but the record has no such field", col.Name)
	default:
		*v = typed.Value{}
	}
	return nil
}

// isUsedByDelete reports whether a delete needs a column's value: it is part of the key, or is a
// version that the record has supplied.
func isUsedByDelete(c *sqlmodel.Column, v *typed.Value) bool {
	if c.Key {
		return true
	}
	return c.Version && !v.IsNil() && v.Class != typed.Unchanged
}

// allowsOmission reports whether a row without a value leaves a column to its stored value or its default.
func allowsOmission(c *sqlmodel.Column) bool {
	if c.KeepsAbsent {
		return true
	}
	stored := sqlmodel.StoredOf(c)
	return stored != nil && stored.HasDefault && c.Update == ""
}

// requiresField reports whether the server would certainly reject a record that lacks a column's field.
func requiresField(l *sqlmodel.Layout, t *sqlmodel.Table, c *sqlmodel.Column) bool {
	if !l.HasFields || sqlmodel.BindingOf(c).Cell != 0 || !l.Traits.Server {
		return false
	}
	if stored := sqlmodel.StoredOf(c); stored == nil || !sqlmodel.IsRequired(stored) {
		return false
	}
	return !t.Stored.Triggers || t.Stored.OnlyRefers // a trigger could supply the value
}

func (c *Chunk) addRecord(from *sinks.Row, deletes bool) (err error) {
	rec := from.Record
	headers := rec.Headers
	if deletes {
		headers = nil
	}
	if c.headers, err = appendHeaders(c.headers[:0], headers); err != nil {
		return err
	}
	values := [...]typed.Value{
		sqlmodel.ColTopic: typed.OfText(rec.Topic), sqlmodel.ColPartition: {Class: typed.Int, Int: int64(rec.Partition)},
		sqlmodel.ColOffset: {Class: typed.Int, Int: rec.Offset}, sqlmodel.ColTimestamp: {Class: typed.Int, Int: rec.Timestamp},
		sqlmodel.ColKey: bytesValue(rec.Key), sqlmodel.ColValue: bytesValue(from.Value), sqlmodel.ColHeaders: bytesValue(c.headers),
	}
	c.values = append(c.values, values[:]...)
	return nil
}

func bytesValue(b []byte) typed.Value {
	if b == nil {
		return typed.Value{}
	}
	return typed.Value{Class: typed.Bytes, Bytes: b}
}

// keep copies b into the chunk.
func (c *Chunk) keep(b []byte) []byte {
	if len(b) == 0 {
		return nil
	}
	c.Size += len(b)
	if len(b) > BlockBytes/2 {
		return append([]byte(nil), b...)
	}
	if c.current < len(c.blocks) && len(c.blocks[c.current])+len(b) > BlockBytes {
		c.current++
	}
	if c.current == len(c.blocks) {
		c.blocks = append(c.blocks, make([]byte, 0, BlockBytes))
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

// FirstRefusal returns the first reason for which a row of the chunk could not be converted.
func (c *Chunk) FirstRefusal() error {
	for i := range c.Rows {
		if refused := c.Rows[i].Refused; refused != nil {
			return refused
		}
	}
	return nil
}

// keepStored marks the columns in a bit mask as unchanged, so that they keep their stored values.
func keepStored(t *sqlmodel.Table, values []typed.Value, columns uint64) {
	for i, bit := range sqlmodel.ColumnBits(t) {
		if columns&bit != 0 {
			values[i] = typed.Value{Class: typed.Unchanged}
		}
	}
}
