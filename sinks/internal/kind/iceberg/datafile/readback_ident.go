package datafile

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/audited"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/parquet"
)

// Identifier tells an audit and a rewind the key, the version and the origin of changes and stored
// rows. Those stay the same when a column is widened. One goroutine uses it.
type Identifier struct {
	keys Keys
	// origin has the indexes of columns. It is nil if rows do not name their records.
	origin *audited.Origin

	digest readback.Digest
	joined []byte
}

func (b *binding) newIdentifier() *Identifier {
	d := &Identifier{keys: Keys{bound: b}}
	origin, err := audited.OriginOf(mapped.Describe(b.mapper), func(name string) int {
		id := b.originID(name)
		return slices.IndexFunc(b.columns, func(c *column) bool { return c.field.ID == id })
	})
	if err == nil {
		d.origin = &origin
	}
	return d
}

func (d *Identifier) streamOf(rec *sinks.Record) readback.Stream {
	if d.origin == nil {
		return readback.Stream{Partition: rec.Partition}
	}
	return d.origin.StreamOf(rec)
}

// key takes the value of each of the key's columns.
func (d *Identifier) key(value func(part int) []byte) readback.Key {
	b := d.keys.bound
	d.joined = d.joined[:0]
	for part, i := range b.key {
		d.joined = appendSortable(d.joined, b.columns[i].field.Type, value(part))
		d.joined = binary.LittleEndian.AppendUint32(d.joined, uint32(len(d.joined)))
	}
	d.digest.Bytes(0, d.joined)
	return readback.Key{Digest: d.digest.Take()}
}

func (d *Identifier) keyOf(c *Change) readback.Key {
	return d.key(func(part int) []byte { return d.keys.Part(c.Key, part) })
}

// writeOf returns the key, the version and the kind of a change.
func (d *Identifier) writeOf(c *Change) readback.Write {
	w := readback.Write{Key: d.keyOf(c), Version: d.versionOf(c)}
	if c.Delete {
		w.Flags = readback.DeleteFlag(c.isSoftDelete())
	}
	return w
}

// evaluate is the [readback.Evaluator] of an audit and of a rewind. complete adds what only one of
// them needs to each write, while its key is still the last one.
func (d *Identifier) evaluate(ctx context.Context, k *Keyed, rec *sinks.Record, into *readback.Outcome, complete func(*readback.Write, *Change)) error {
	changes, refused, err := k.Changes(ctx, rec)
	into.Reset()
	into.Stream = d.streamOf(rec)
	into.Refused = refused
	into.Rows = len(changes)
	for i := range changes {
		into.Writes = append(into.Writes, d.writeOf(&changes[i]))
		complete(&into.Writes[i], &changes[i])
	}
	return err
}

// exact is a second digest of the last key.
func (d *Identifier) exact(seed maphash.Seed) uint64 { return maphash.Bytes(seed, d.joined) }

func (d *Identifier) version(plain []byte) readback.Version {
	b := d.keys.bound
	if b.version < 0 {
		return ""
	}
	return readback.Version(appendSortable(nil, b.columns[b.version].field.Type, plain))
}

// versionOf is "" for a change that applies to any row.
func (d *Identifier) versionOf(c *Change) readback.Version {
	if c.Version == nil && (c.Delete || slices.Contains(c.Kept, d.keys.bound.version)) {
		return ""
	}
	return d.version(c.Version)
}

// Describe takes a row with all columns, and leaves out its cells. The name is like "id=7".
func (d *Identifier) Describe(stored *parquet.StoredRow) readback.KeyedRow {
	b := d.keys.bound
	row := readback.KeyedRow{
		Key:     d.key(func(part int) []byte { return b.schema.PlainAt(stored.Packed, b.key[part]) }),
		Version: d.version(d.keys.VersionOf(stored.Packed)),
		Name:    func() string { return d.nameOf(stored) },
	}
	if d.origin == nil {
		return row
	}
	from, named := d.origin.RowOf(func(column int) string {
		plain, ok := stored.Plain(column)
		if ok && isWhole(b.columns[column].field.Type) {
			return strconv.FormatInt(integer(plain), 10)
		}
		return string(plain)
	})
	if named {
		row.Origin = &readback.Origin{Stream: from.Stream, Offset: from.Offset}
	}
	return row
}

func (d *Identifier) nameOf(stored *parquet.StoredRow) string {
	var parts []string
	for _, i := range d.keys.bound.key {
		f, text := d.keys.bound.columns[i].field, "NULL"
		if plain, ok := stored.Plain(i); ok {
			text = literalText(f.Type, plain)
		}
		parts = append(parts, f.Name+"="+text)
	}
	return strings.Join(parts, ", ")
}

func literalText(t iceberg.Type, plain []byte) string {
	if decimal, ok := t.(iceberg.DecimalType); ok {
		unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(decimal.Scale())), nil)
		return new(big.Rat).SetFrac(unscaledOf(decimal, plain), unit).FloatString(decimal.Scale())
	}
	if isWhole(t) {
		return strconv.FormatInt(integer(plain), 10)
	}
	literal, err := iceberg.LiteralFromBytes(t, plain)
	if err != nil {
		return fmt.Sprintf("%q", plain)
	}
	return strconv.Quote(literal.String())
}

func unscaledOf(t iceberg.DecimalType, plain []byte) *big.Int {
	if t.Precision() <= longDigits {
		return big.NewInt(integer(plain))
	}
	n := big.NewInt(int64(int8(plain[0])))
	n.Lsh(n, uint(8*len(plain[1:])))
	return n.Add(n, new(big.Int).SetBytes(plain[1:]))
}

// appendSortable appends bytes that sort as [orderOf] does, with nil first.
func appendSortable(dst []byte, t iceberg.Type, plain []byte) []byte {
	if plain == nil {
		return append(dst, 0)
	}
	dst = append(dst, 1)
	switch t := t.(type) {
	case iceberg.StringType, iceberg.BinaryType, iceberg.FixedType, iceberg.UUIDType, iceberg.BooleanType:
		return append(dst, plain...)
	case iceberg.Float32Type, iceberg.Float64Type:
		return append(dst, readback.VersionOf(rankOf(plainFloat(plain)))...)
	case iceberg.DecimalType:
		raised := new(big.Int).Lsh(big.NewInt(1), 127) // above any 38 digits
		raised.Add(raised, unscaledOf(t, plain))
		return append(dst, raised.FillBytes(make([]byte, 16))...)
	}
	return append(dst, readback.VersionOf(integer(plain))...)
}

// rankOf sorts as cmp.Compare does: NaN first, and both zeros alike.
func rankOf(f float64) int64 {
	size := int64(math.Float64bits(math.Abs(f)))
	switch {
	case math.IsNaN(f):
		return math.MinInt64
	case f < 0:
		return -size
	}
	return size
}
