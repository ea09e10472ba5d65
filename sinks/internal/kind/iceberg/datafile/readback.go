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
	"forebay/sinks/internal/kind/iceberg/datafile/scalar"
	"forebay/sinks/internal/kind/iceberg/datafile/stats"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/parquet"
)

// Comparer computes digests of records and of the rows in data files, so that an audit can compare
// them. It is not safe for concurrent use.
type Comparer struct {
	// shaper converts records as the sink does. fixed has addColumns disabled, and converts the
	// records for which shaper returns ErrOutgrown.
	shaper, fixed *shaper
	digester      *parquet.IDDigester
	// origin identifies its columns by field ID.
	origin audited.Origin
	watch  *typed.Watch
	firsts audited.Firsts
	unset  audited.Unset
	notes  audited.Notes

	rows   sinks.Rows
	packed []byte
}

// NewComparer returns a Comparer, or an error that explains why the table's rows cannot be
// compared.
func (w *Writer) NewComparer(table *Table) (*Comparer, error) {
	c, err := w.newComparer(table)
	if err != nil {
		return nil, err
	}
	c.origin, err = audited.OriginOf(mapped.Describe(c.shaper.mapper), c.shaper.originID)
	return c, err
}

// newComparer is NewComparer without setting origin.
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
		rows: sinks.Rows{ColumnsOnly: !b.storesRawRecord, FillsRest: true},
	}
	c.digester = b.schema.NewIDDigester(c.replacedColumns(), c.widenedFloats())
	if c.digester.Names, err = table.NameMapping(); err != nil {
		return nil, err
	}
	for i, column := range b.columns {
		isFieldColumn := column.cell < 0 && column.origin == "" && !column.isFlag
		if isFieldColumn && !column.key {
			c.unset.Add(i, column.field.Name)
		}
	}
	return c, nil
}

// originID returns the field ID of the column that has this name in the mapping, or -1. The
// column's type must store a topic name or an offset without altering it.
func (b *binding) originID(name string) int {
	for _, c := range b.columns {
		isNamedCell := c.cell >= 0 && c.from.Name == name
		isNamedOrigin := c.cell < 0 && c.origin == name
		t := c.field.Type
		isLossless := scalar.IsInteger(t) || t == iceberg.StringType{} || t == iceberg.BinaryType{}
		if (isNamedCell || isNamedOrigin) && isLossless {
			return c.field.ID
		}
	}
	return -1
}

// replacedColumns lists the columns whose former name belongs to another column, as happens when
// the operator follows [binding.replacement]. They cannot be compared, because older rows store
// values in them that the sink would write to the other column.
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

// widenedFloats lists the double columns that were widened from float. Older rows contain rounded
// values, even after their files are rewritten.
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

// Traits implements the method of [readback.Reader].
func (c *Comparer) Traits() readback.Traits {
	traits := c.notes.Traits()
	traits.Confuses = c.origin.Confuses
	traits.SetColumns, traits.UnsetColumns = c.unset.Set(), c.unset.WithValues()
	if t, _ := c.shaper.table.Schema.FindTypeByID(c.origin.Offset); !scalar.IsInteger(t) {
		traits.Untraceable = audited.TextOffsets
	}
	return traits
}

// Expect implements the method of [readback.Reader].
func (c *Comparer) Expect(ctx context.Context, rec *sinks.Record, into *readback.Expected) error {
	refused, err := c.shape(ctx, c.shaper, rec)
	if errors.Is(err, ErrOutgrown) { // for example, because a column was dropped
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

// noteSetColumns records which columns a shaped row sets. A null field also sets its column.
func (c *Comparer) noteSetColumns(row *sinks.Row) {
	c.unset.NoteRecord(func(i int) bool { return row.Cells[i].Class != typed.Absent })
}

// AssumeSet implements [readback.Abilities.AssumeSet].
func (c *Comparer) AssumeSet(isSet func(column string) bool) { c.unset.AssumeSet(isSet) }

// noteFirsts records the first record that fills each column. All rows of the record must fill it.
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

// pack encodes a row into c.packed. It also refuses a row whose partition cannot be computed.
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

// Read calls each for every row of a data file that is not deleted. named is false if the row does
// not identify the record from which it came.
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

// MayHold reports whether, according to its statistics, a file may contain a row within the spans,
// or a row that does not identify its record.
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
