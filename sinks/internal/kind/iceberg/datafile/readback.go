package datafile

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/readback"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/audited"
	"forebay/sinks/internal/kind/iceberg/datafile/stats"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/parquet"
)

// Comparer digests records and the rows of data files for an audit. One goroutine uses it.
type Comparer struct {
	// shaper is the sink's. fixed serves the records for which that would change the table.
	shaper, fixed *shaper
	digester      *parquet.IDDigester
	// origin has field ids.
	origin audited.Origin
	watch  *typed.Watch
	firsts audited.Firsts
	unset  audited.Unset
	notes  audited.Notes

	rows   sinks.Rows
	packed []byte
}

// NewComparer says why, if the table's rows cannot be compared.
func (w *Writer) NewComparer(table *Table) (*Comparer, error) {
	c, err := w.newComparer(table)
	if err != nil {
		return nil, err
	}
	c.origin, err = audited.OriginOf(mapped.Describe(c.shaper.mapper), c.shaper.originID)
	return c, err
}

// newComparer leaves out the origin.
func (w *Writer) newComparer(table *Table) (*Comparer, error) {
	b, err := w.layout.bind(table)
	if err != nil {
		return nil, err
	}
	if b.incomplete() || b.schema == nil {
		return nil, errors.New("the table is missing columns of the current mapping; the next delivery will add them")
	}
	fixedLayout := *w.layout
	fixedLayout.AddColumns = false
	fixed, err := fixedLayout.bind(table)
	if err != nil {
		return nil, err
	}
	c := &Comparer{
		shaper: b.newShaper(), fixed: fixed.newShaper(), watch: typed.NewWatch(b.watched()),
		rows: sinks.Rows{ColumnsOnly: !b.bare, FillsRest: true},
	}
	c.digester = b.schema.NewIDDigester(c.replacedColumns(), c.widenedFloats())
	if c.digester.Names, err = table.NameMapping(); err != nil {
		return nil, err
	}
	for i, column := range b.columns {
		if column.cell < 0 && column.origin == "" && !column.isFlag && !column.key {
			c.unset.Add(i, column.field.Name)
		}
	}
	return c, nil
}

// originID returns the id of the column for a name of the mapping, or -1. Its type must store a
// name or an offset as it is.
func (b *binding) originID(name string) int {
	for _, c := range b.columns {
		named := (c.cell >= 0 && c.from.Name == name) || (c.cell < 0 && c.origin == name)
		if t := c.field.Type; named && (isWhole(t) || t == iceberg.StringType{} || t == iceberg.BinaryType{}) {
			return c.field.ID
		}
	}
	return -1
}

// replacedColumns lists those whose earlier name now belongs to another column, as
// [binding.replacement] advises. Older rows have values there, which today go to the other.
func (c *Comparer) replacedColumns() (ids []int) {
	table := c.shaper.table
	for _, column := range c.shaper.columns {
		f := column.field
		replaced := slices.ContainsFunc(table.Schemas, func(earlier *iceberg.Schema) bool {
			name, _ := earlier.FindColumnName(f.ID)
			today, ok := table.Schema.FindFieldByName(name)
			return ok && today.ID != f.ID
		})
		if replaced && column.cell < 0 {
			c.notes.Uncompared("Column %q was not compared, because another column now has its former name.", f.Name)
			ids = append(ids, f.ID)
		}
	}
	return ids
}

// widenedFloats lists the doubles that have been floats. Older rows have the rounded values, even
// once their files are rewritten.
func (c *Comparer) widenedFloats() (ids []int) {
	table := c.shaper.table
	for id := 1; id <= table.LastColumnID; id++ {
		if t, _ := table.Schema.FindTypeByID(id); t != (iceberg.Float64Type{}) {
			continue
		}
		widened := slices.ContainsFunc(table.Schemas, func(earlier *iceberg.Schema) bool {
			t, _ := earlier.FindTypeByID(id)
			return t == iceberg.Float32Type{}
		})
		if widened {
			name, _ := table.Schema.FindColumnName(id)
			c.notes.Uncompared("Column %q has been widened from float, so it was compared to 7 digits.", name)
			ids = append(ids, id)
		}
	}
	return ids
}

// Traits is that of [readback.Reader].
func (c *Comparer) Traits() readback.Traits {
	traits := c.notes.Traits()
	traits.Confuses = c.origin.Confuses
	traits.SetColumns, traits.UnsetColumns = c.unset.Set(), c.unset.WithValues()
	if t, _ := c.shaper.table.Schema.FindTypeByID(c.origin.Offset); !isWhole(t) {
		traits.Untraceable = audited.TextOffsets
	}
	return traits
}

// Expect is that of [readback.Reader].
func (c *Comparer) Expect(ctx context.Context, rec *sinks.Record, into *readback.Expected) error {
	refused, err := c.shape(ctx, c.shaper, rec)
	if errors.Is(err, ErrOutgrown) { // as after a column was dropped
		refused, err = c.shape(ctx, c.fixed, rec)
	}
	if err != nil {
		return err
	}
	digests := into.Digests[:0]
	for i := 0; i < len(c.rows.List) && refused == nil; i++ {
		row := &c.rows.List[i]
		if refused = c.pack(row); refused == nil {
			digests = append(digests, c.digester.Packed(c.packed))
			c.noteUnstored(row)
			c.noteSetColumns(row)
		}
	}
	if refused != nil {
		digests = digests[:0]
	}
	*into = readback.Expected{Stream: c.origin.StreamOf(rec), Digests: digests, Refused: refused != nil}
	if len(digests) > 0 {
		c.noteFirsts(readback.Origin{Stream: into.Stream, Offset: rec.Offset})
	}
	return nil
}

// noteSetColumns takes a shaped row. A field that is null sets its column too.
func (c *Comparer) noteSetColumns(row *sinks.Row) {
	c.unset.NoteRecord(func(i int) bool { return row.Cells[i].Class != typed.Absent })
}

// AssumeSet is that of [readback.Abilities.AssumeSet].
func (c *Comparer) AssumeSet(isSet func(column string) bool) { c.unset.AssumeSet(isSet) }

// noteFirsts counts a column as filled if all rows of the record fill it.
func (c *Comparer) noteFirsts(at readback.Origin) {
	for i, column := range c.shaper.columns {
		lacks := func(row sinks.Row) bool { return row.Cells[i].IsNil() }
		if !c.firsts.Knows(i) && !slices.ContainsFunc(c.rows.List, lacks) && c.digester.Fills(column.field.ID) {
			c.firsts.Add(i, at)
		}
	}
}

func (c *Comparer) shape(ctx context.Context, s *shaper, rec *sinks.Record) (refused, err error) {
	refused, err = sinks.ApplyAll(ctx, s.mapper, rec, &c.rows)
	if len(c.rows.List) == 0 {
		return refused, err
	}
	return s.Shape(c.rows.List)
}

// pack also refuses a row that has no partition.
func (c *Comparer) pack(row *sinks.Row) (refused error) {
	if c.packed, refused = c.shaper.Append(c.packed[:0], row); refused != nil {
		return refused
	}
	c.packed, refused = c.shaper.schema.Append(c.packed[:0], row)
	return refused
}

func (c *Comparer) noteUnstored(row *sinks.Row) {
	for _, f := range row.Fields {
		if c.shaper.rest == nil && !f.IsNil() && !c.watch.Reads(f.Name) {
			c.notes.Unstored(f.Name)
		}
	}
}

// Read passes on the rows of a data file, but for the deleted ones. named is false if a row names
// no record.
func (c *Comparer) Read(from io.ReaderAt, size int64, deleted func(position int64) bool, each func(row readback.Row, named bool) error) error {
	position := int64(-1)
	return c.digester.Read(from, size, func() error {
		position++
		if deleted(position) {
			return nil
		}
		row, named := c.origin.RowOf(c.digester.Text)
		row.Digest = c.digester.Digest()
		c.unset.ClearRow(func(i int) bool {
			if !c.digester.Fills(c.shaper.columns[i].field.ID) {
				return false
			}
			row.Digest -= c.digester.DigestOfColumn(i) // the digest is a sum
			return true
		})
		for _, i := range c.firsts.At(readback.Origin{Stream: row.Stream, Offset: row.Offset}) {
			if f := c.shaper.columns[i].field; named && !c.digester.Fills(f.ID) {
				c.notes.AddedLater(f.Name)
			}
		}
		return each(row, named)
	})
}

// MayHold tells whether a file's statistics admit a row of the spans, or one that names no record.
func (c *Comparer) MayHold(f iceberg.DataFile, spans map[readback.Stream]readback.Span) bool {
	schema := c.shaper.table.Schema
	partitions := stats.IntegerRange(f, schema, c.origin.Partition)
	offsets := stats.IntegerRange(f, schema, c.origin.Offset)
	for s, span := range spans {
		partition := readback.Span{First: int64(s.Partition), Last: int64(s.Partition)}
		if overlap(partitions, partition) && overlap(offsets, span) {
			return true
		}
	}
	return false
}

func overlap(a, b readback.Span) bool { return a.First <= b.Last && b.First <= a.Last }
