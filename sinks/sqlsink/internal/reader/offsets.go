package reader

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks/internal/audited"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// rowReader reads back the tables of a sink in insert mode, and matches rows to records by their
// offsets.
type rowReader struct {
	*tableSet
	filled audited.Filled
}

func (r *rowReader) Traits() readback.Traits {
	traits := r.tableSet.Traits()
	traits.Confuses = func(a, b string) bool {
		return r.layout.Pattern == nil && r.at.Confuses(a, b)
	}
	for _, t := range r.tables {
		if t.Stored != nil && sqlmodel.ComparesAsText(&sqlmodel.Column{Type: sqlmodel.StoredOf(&t.Columns[t.at.Offset]).Type}) {
			traits.Untraceable = "the table stores offsets as text"
		}
	}
	return traits
}

func (r *rowReader) Expect(ctx context.Context, rec *record.Record, into *readback.Expected) error {
	return readback.ExpectBy(ctx, r, rec, into)
}

// Try implements [readback.Evaluator].
func (r *rowReader) Try(ctx context.Context, rec *record.Record, into *readback.Outcome) error {
	err := r.evaluate(ctx, r, rec, into)
	if t := r.tables[into.Table]; t != nil {
		into.Stream = t.streamOf(rec)
	} else {
		into.Stream = r.at.StreamOf(rec)
		into.Stream.Topic = rec.Topic // without a table, nothing else keeps topics apart
	}
	return err
}

// Prefetch implements [readback.Abilities.Prefetch].
func (r *rowReader) Prefetch(ctx context.Context, records []*record.Record) error {
	return r.prefetch(ctx, r, records)
}

// streamOf returns the stream of a record. The stream includes the table, because one partition can
// have rows in several tables.
func (t *readTable) streamOf(rec *record.Record) readback.Stream {
	stream := t.at.StreamOf(rec)
	stream.Table = t.Name
	return stream
}

// withoutColumns implements [purpose]. The table does not exist, so the rows are missing and their
// digests do not matter.
func (r *rowReader) withoutColumns(_ *readTable, _ *record.Record, into *readback.Outcome) error {
	into.Digests = append(into.Digests, make([]uint64, into.Rows)...)
	return nil
}

// withRows implements [purpose].
func (r *rowReader) withRows(t *readTable, rec *record.Record, into *readback.Outcome) error {
	if into.Refused != nil {
		return nil
	}
	r.noteOpaque(t)
	stream := t.streamOf(rec)
	if err := r.noteFilled(t, stream, rec.Offset); err != nil {
		return err
	}
	for _, row := range r.chunk.Rows {
		t.folder.foldRow(row.Values)
		r.blank(stream, rec.Offset, t.defaulted, row.Values)
		sum, err := digestValues(&r.digest, t.comparisons, row.Values)
		if err != nil {
			return err
		}
		into.Digests = append(into.Digests, sum)
	}
	return nil
}

// blank sets to NULL those of the given columns that the row's record did not fill, so that they
// are not compared.
func (r *rowReader) blank(s readback.Stream, offset int64, columns []int, values []typed.Value) {
	for _, column := range columns {
		if !r.filled.Has(s, offset, column) {
			values[column] = typed.Value{}
		}
	}
}

// noteFilled records which of the columns with a default have a value in all rows of the chunk.
// NULL does not count as a value, because a database may replace it with a counter or the current
// time.
func (r *rowReader) noteFilled(t *readTable, s readback.Stream, offset int64) error {
	for _, i := range t.defaulted {
		lacks := slices.ContainsFunc(r.chunk.Rows, func(row sqlmodel.Row) bool { return row.Values[i].IsNil() })
		if lacks {
			r.noteDefault(t, i)
		}
		if err := r.filled.Add(s, offset, i, !lacks); err != nil {
			return err
		}
	}
	return nil
}

// Scan sends one query for each table, or more if the table has very many partitions.
func (r *rowReader) Scan(ctx context.Context, scope readback.Scope, each func(readback.Row) error) error {
	if r.filled.Full() {
		r.note("Columns with a default were compared only for the earliest records. To check later records, run an audit with --since.")
		r.noteUnverified("columns with a default")
	}
	byTable := map[string]map[readback.Stream]readback.Span{}
	for s, span := range scope.Spans {
		if byTable[s.Table] == nil {
			byTable[s.Table] = map[readback.Stream]readback.Span{}
		}
		byTable[s.Table][s] = span
	}
	for _, name := range slices.Sorted(maps.Keys(byTable)) {
		t := r.tables[name]
		if t == nil || t.Stored == nil {
			continue
		}
		if err := r.scanSpans(ctx, t, byTable[name], each); err != nil {
			return err
		}
	}
	return nil
}

// plainTopic matches a name that needs no escapes in any dialect.
var plainTopic = regexp.MustCompile(`^[\w.:-]+$`)

// maxSpans limits the number of offset ranges in one query.
const maxSpans = 256

// scanSpans reads at least the rows of the given spans, and passes each row on once. A query may
// return rows outside its own spans, so if several queries are needed, each passes on only the rows
// of its own streams.
func (r *rowReader) scanSpans(ctx context.Context, t *readTable, spans map[readback.Stream]readback.Span, each func(readback.Row) error) error {
	streams := slices.Collect(maps.Keys(spans))
	if len(streams) <= maxSpans || !t.hasNumericOffsets() {
		return r.scanTable(ctx, t, r.within(t, streams, spans), func(values []typed.Value) error { return r.emitRow(t, values, each) })
	}
	for group := range slices.Chunk(streams, maxSpans) {
		own := func(row readback.Row) error {
			if !slices.Contains(group, row.Stream) {
				return nil
			}
			return each(row)
		}
		if err := r.scanTable(ctx, t, r.within(t, group, spans), func(values []typed.Value) error { return r.emitRow(t, values, own) }); err != nil {
			return err
		}
	}
	return nil
}

func (t *readTable) storesAs(column int, class typed.Class) bool {
	return column >= 0 && sqlmodel.FindStored(t.Stored, t.Columns[column].Name).Class == class
}

func (t *readTable) hasNumericOffsets() bool {
	return t.storesAs(t.at.Partition, typed.Int) && t.storesAs(t.at.Offset, typed.Int)
}

// within returns a WHERE clause that selects at least the rows of the streams' spans, or "" if the
// whole table must be read.
func (r *rowReader) within(t *readTable, streams []readback.Stream, spans map[readback.Stream]readback.Span) string {
	if !t.hasNumericOffsets() {
		return ""
	}
	name := func(i int) string { return r.layout.Dialect.Quote(t.Columns[i].Name) }
	var terms []string
	for _, s := range streams {
		term := fmt.Sprintf("%s = %d AND %s BETWEEN %d AND %d", name(t.at.Partition), s.Partition, name(t.at.Offset), spans[s].First, spans[s].Last)
		if t.storesAs(t.at.Topic, typed.Text) && plainTopic.MatchString(s.Topic) {
			term += " AND " + name(t.at.Topic) + " = '" + s.Topic + "'"
		}
		terms = append(terms, term)
	}
	return " WHERE " + strings.Join(terms, " OR ")
}

// emitRow passes a stored row to each, unless the row does not identify its source record.
func (r *rowReader) emitRow(t *readTable, values []typed.Value, each func(readback.Row) error) (err error) {
	from, named := t.originOf(values)
	if !named {
		return nil
	}
	row := readback.Row{Stream: from.Stream, Offset: from.Offset}
	row.Stream.Table = t.Name
	r.prepareRow(t, values)
	r.blank(row.Stream, row.Offset, t.defaulted, values)
	if row.Digest, err = digestValues(&r.digest, t.comparisons, values); err != nil {
		return err
	}
	return each(row)
}
