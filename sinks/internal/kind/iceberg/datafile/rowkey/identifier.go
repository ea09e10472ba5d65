package rowkey

import (
	"encoding/binary"
	"hash/maphash"
	"strconv"
	"strings"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/audited"
	"forebay/sinks/internal/kind/iceberg/datafile/scalar"
	"forebay/sinks/parquet"
)

// Identifier converts keys, versions and origins to the forms that an audit and a rewind compare.
// Those forms do not change when a column is widened. It is not safe for concurrent use.
type Identifier struct {
	keys *Keys
	// origin contains column indexes. It is nil if rows do not identify their records.
	origin *audited.Origin

	digest readback.Digest
	// lastKey is the sortable encoding of the key that was digested last.
	lastKey []byte
}

// NewIdentifier returns an Identifier. origin contains the indexes of the columns that identify a
// row's record, and is nil if the table has no such columns.
func NewIdentifier(keys *Keys, origin *audited.Origin) *Identifier {
	return &Identifier{keys: keys, origin: origin}
}

// StreamOf returns the stream of a record, to the extent that the table's rows identify it.
func (d *Identifier) StreamOf(rec *sinks.Record) readback.Stream {
	if d.origin == nil {
		return readback.Stream{Partition: rec.Partition}
	}
	return d.origin.StreamOf(rec)
}

// Key digests a key that is in the form of [Append].
func (d *Identifier) Key(key []byte) readback.Key {
	return d.digestKey(func(part int) []byte { return d.keys.Part(key, part) })
}

// digestKey digests a key, and calls value for each of its columns.
func (d *Identifier) digestKey(value func(part int) []byte) readback.Key {
	t := d.keys.table
	d.lastKey = d.lastKey[:0]
	for part, i := range t.Key {
		d.lastKey = scalar.AppendSortable(d.lastKey, t.Columns[i].Type, value(part))
		d.lastKey = binary.LittleEndian.AppendUint32(d.lastKey, uint32(len(d.lastKey)))
	}
	d.digest.Bytes(0, d.lastKey)
	return readback.Key{Digest: d.digest.Take()}
}

// Exact returns a second, independent digest of the key that was digested last.
func (d *Identifier) Exact(seed maphash.Seed) uint64 { return maphash.Bytes(seed, d.lastKey) }

// Version converts a value of the version column. It returns "" if the table has no such column.
func (d *Identifier) Version(plain []byte) readback.Version {
	t := d.keys.table
	if t.Version < 0 {
		return ""
	}
	return readback.Version(scalar.AppendSortable(nil, t.Columns[t.Version].Type, plain))
}

// Describe returns the key, version, name and origin of a row that was read with all columns. It
// does not fill in the cells.
func (d *Identifier) Describe(stored *parquet.StoredRow) readback.KeyedRow {
	t := d.keys.table
	row := readback.KeyedRow{
		Key:     d.digestKey(func(part int) []byte { return t.Schema.PlainAt(stored.Packed, t.Key[part]) }),
		Version: d.Version(d.keys.VersionOf(stored.Packed)),
		Name:    func() string { return d.nameOf(stored) },
	}
	if d.origin == nil {
		return row
	}
	from, named := d.origin.RowOf(func(column int) string {
		plain, ok := stored.Plain(column)
		if ok && scalar.IsInteger(t.Columns[column].Type) {
			return strconv.FormatInt(scalar.Integer(plain), 10)
		}
		return string(plain)
	})
	if named {
		row.Origin = &readback.Origin{Stream: from.Stream, Offset: from.Offset}
	}
	return row
}

// nameOf formats the key of a row, for example as "id=7".
func (d *Identifier) nameOf(stored *parquet.StoredRow) string {
	var parts []string
	for _, i := range d.keys.table.Key {
		f := d.keys.table.Columns[i]
		text := "NULL"
		if plain, ok := stored.Plain(i); ok {
			text = scalar.Format(f.Type, plain)
		}
		parts = append(parts, f.Name+"="+text)
	}
	return strings.Join(parts, ", ")
}
