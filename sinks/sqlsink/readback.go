package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
)

// TableReader reads tables back for an audit. It is an optional part of a [ServerTx], and is used
// outside any transaction.
type TableReader interface {
	// Describe is that of [Definer], with the type of each column.
	Describe(ctx context.Context, table string) (*Stored, error)
	// Comparison says how a column is read and compared. It does no I/O.
	Comparison(c *StoredColumn) Comparison
	// Stream passes the rows of a query to each, in bounded memory. A server may give any value as
	// Text that [Convert] takes. The values are valid only during the call.
	Stream(ctx context.Context, query string, each func([]Value) error) error
}

// TableAccess calls use with a connection.
type TableAccess func(ctx context.Context, use func(TableReader) error) error

// ReadBack lets an audit read the tables. Each step has its own connection, because a server may
// close one that is idle while the log is read.
func (s ServerSink) ReadBack(ctx context.Context) (readback.Reader, error) {
	return s.ReadBackBy(ctx, func(ctx context.Context, use func(TableReader) error) error {
		return s.ask(ctx, func(_ context.Context, tx Tx) error {
			if db, ok := tx.(TableReader); ok {
				return use(db)
			}
			return fmt.Errorf("%s cannot be read back", s.traits.Where)
		})
	}, func() {})
}

// ReadBackBy returns a reader of the sink's tables. Closing the reader calls release.
func (s *Sink) ReadBackBy(ctx context.Context, access TableAccess, release func()) (readback.Reader, error) {
	r := &rowReader{
		layout: s.layout, at: s.originIn(s.Table().Columns), rows: s.newRows(nil),
		access: access, release: release, tables: map[string]*readTable{},
		filled: filledCells{streams: map[readback.Stream]map[cellBlock]cellBits{}},
	}
	switch {
	case s.target.Mode != Insert:
		return nil, fmt.Errorf("with mode = %q a row does not stand for one record", s.target.Mode)
	case !r.at.hasOffsets():
		return nil, errors.New("its rows do not name their records: add columns with the values topic, partition and offset to the mapping")
	case s.names == nil:
		t, err := r.table(ctx, s.target.Table)
		if err != nil {
			return nil, err
		}
		r.at = t.at
	}
	return r, nil
}

// rowReader is the readback.Reader of all SQL sinks.
type rowReader struct {
	*layout
	at      origin
	access  TableAccess
	release func()
	tables  map[string]*readTable
	notes   []string
	filled  filledCells

	rows   *sinks.Rows
	chunk  chunk
	digest readback.Digest
}

// readTable is a table with a comparison for each column. Stored is nil if it is missing.
type readTable struct {
	*Table
	at          origin
	comparisons []Comparison
	// defaulted lists the columns in which an absent field gives the default. lacked marks those
	// that some record has left to it.
	defaulted []int
	lacked    map[int]bool
}

func (r *rowReader) Close() { r.release() }

func (r *rowReader) Traits() readback.Traits {
	return readback.Traits{Notes: r.notes, Confuses: func(a, b string) bool {
		return r.names == nil && r.at.streamOf(&record.Record{Topic: a}) == r.at.streamOf(&record.Record{Topic: b})
	}}
}

func (r *rowReader) note(format string, args ...any) {
	const maxNotes = 50
	if text := fmt.Sprintf(format, args...); len(r.notes) < maxNotes && !slices.Contains(r.notes, text) {
		r.notes = append(r.notes, text)
	}
}

// table describes a table at its first use.
func (r *rowReader) table(ctx context.Context, name string) (*readTable, error) {
	if t := r.tables[name]; t != nil {
		return t, nil
	}
	t := &readTable{Table: r.newTable(name), at: r.at, comparisons: make([]Comparison, len(r.columns)), lacked: map[int]bool{}}
	err := r.access(ctx, func(db TableReader) (err error) {
		if t.Stored, err = db.Describe(ctx, name); err != nil || t.Stored == nil {
			return err
		}
		return r.compareColumns(db, t)
	})
	if err != nil && (r.names == nil || !Misfit.Is(err)) { // the sink refuses records for a misfit
		return nil, fmt.Errorf("reading table %q of %s: %w", name, r.traits.Where, err)
	}
	if t.Stored == nil && r.names == nil {
		r.note("There is no table %q in %s.", name, r.traits.Where)
	} else if t.Stored != nil && r.tables[t.Stored.Name] != nil { // another spelling of its name
		t = r.tables[t.Stored.Name]
	} else if t.Stored != nil {
		r.tables[t.Stored.Name] = t
	}
	r.tables[name] = t
	return t, nil
}

func (r *rowReader) compareColumns(db TableReader, t *readTable) error {
	if r.fields {
		t.Table = r.fieldTable(t.Name, t.Stored)
		t.at, t.comparisons = r.originIn(t.Columns), make([]Comparison, len(t.Columns))
		if !t.at.hasOffsets() {
			return errors.New("its rows do not name their records: add the columns _topic, _partition and _offset to the table")
		}
	}
	for i := range t.Columns {
		c := &t.Columns[i]
		is := t.Stored.column(c.Name)
		isPart := slices.Contains([]int{t.at.receiver, t.at.topic, t.at.partition, t.at.offset}, i)
		if r.fields && is != nil && is.HasDefault && !isPart {
			t.defaulted = append(t.defaulted, i)
		}
		if is == nil {
			if isPart {
				return fmt.Errorf("it has no column %q", c.Name)
			}
			r.note("The table has no column %q, so that counts as NULL.", c.Name)
			t.comparisons[i].Select = "NULL"
			continue
		}
		c.Name, c.stored = is.Name, is
		if r.traits.Server {
			c.Type = is.Type
		}
		if t.comparisons[i] = db.Comparison(is); t.comparisons[i].Caveat != "" {
			r.note("Column %q is %s: %s.", c.Name, is.SQL, t.comparisons[i].Caveat)
		}
	}
	return nil
}

// streamOf returns what the columns say of a record's partition.
func (o origin) streamOf(rec *record.Record) readback.Stream {
	s := readback.Stream{Partition: rec.Partition}
	if o.receiver >= 0 {
		s.Receiver = rec.Receiver()
	}
	if o.prefixed {
		s.Topic = rec.Topic
	} else if o.topic >= 0 {
		s.Topic = rec.SourceTopic()
	}
	return s
}

// tableFor returns nil if no table can take the record.
func (r *rowReader) tableFor(ctx context.Context, rec *record.Record) (*readTable, error) {
	if r.names == nil {
		return r.table(ctx, r.target.Table)
	}
	if name, refused := r.names.of(rec); refused == nil && r.checkTableName(string(name)) == nil {
		return r.table(ctx, string(name))
	}
	return nil, nil
}

func (r *rowReader) Expect(ctx context.Context, rec *record.Record, into *readback.Expected) error {
	refused, err := sinks.ApplyAll(ctx, r.mapper, rec, r.rows)
	if err != nil {
		return err
	}
	keep := len(r.rows.List) > 0
	t, err := r.tableFor(ctx, rec)
	*into = readback.Expected{Stream: r.at.streamOf(rec), Digests: into.Digests[:0], Refused: refused != nil || keep && t == nil}
	if t == nil {
		into.Stream.Topic = rec.Topic // without a table, nothing else keeps topics apart
		return err
	}
	into.Stream = t.at.streamOf(rec)
	into.Stream.Table = t.Name
	if !keep {
		return nil
	}
	if r.fields && t.Stored == nil { // the rows are absent, whatever their values are
		into.Digests = append(into.Digests, make([]uint64, len(r.rows.List))...)
		return nil
	}
	r.chunk.reset()
	r.chunk.addAll(r.layout, t.Table, r.rows.List)
	if into.Refused = r.chunk.rows[0].Refused != nil; into.Refused {
		return nil
	}
	if err := r.noteFilled(t, into.Stream, rec.Offset); err != nil {
		return err
	}
	for _, row := range r.chunk.rows {
		r.filled.blank(into.Stream, rec.Offset, t.defaulted, row.Values)
		sum, err := digestValues(&r.digest, t.comparisons, row.Values)
		if err != nil {
			return err
		}
		into.Digests = append(into.Digests, sum)
	}
	return nil
}

// noteFilled notes the defaulted columns that all rows in the chunk fill. NULL fills none, because
// a database may put a counter or the time in its place.
func (r *rowReader) noteFilled(t *readTable, s readback.Stream, offset int64) error {
	for _, i := range t.defaulted {
		lacks := slices.ContainsFunc(r.chunk.rows, func(row Row) bool { return row.Values[i].IsNil() })
		if lacks && !t.lacked[i] {
			t.lacked[i] = true
			r.note("Column %q has a default, so it was not compared where a record has no value for it.", t.Columns[i].Name)
		}
		if err := r.filled.add(s, offset, i, !lacks); err != nil {
			return err
		}
	}
	return nil
}

// Scan sends one query for each table.
func (r *rowReader) Scan(ctx context.Context, scope readback.Scope, each func(readback.Row) error) error {
	if r.filled.full() {
		r.note("Columns with a default were compared only in the first records. An audit with --since covers later ones.")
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
		if t.filler != nil && len(t.filler.unstored.Unused) > 0 {
			r.note("Table %q has no column for %s. Those values are not stored, and were not compared.",
				name, record.Reveal(quoteFields(slices.Collect(maps.Keys(t.filler.unstored.Unused)))))
		}
		query := "SELECT " + List(t.Columns, func(i int, _ *Column) string { return t.comparisons[i].Select }) +
			" FROM " + r.dialect.Qualify(name) + r.within(t, byTable[name])
		err := r.access(ctx, func(db TableReader) error {
			return db.Stream(ctx, query, func(values []Value) error { return r.found(t, values, each) })
		})
		if err != nil {
			return fmt.Errorf("reading table %q of %s: %w", name, r.traits.Where, err)
		}
	}
	return nil
}

// plainTopic matches a name that needs no escapes in any dialect.
var plainTopic = regexp.MustCompile(`^[\w.:-]+$`)

// within returns a WHERE clause that keeps at least the rows of the spans, or "".
func (r *rowReader) within(t *readTable, spans map[readback.Stream]readback.Span) string {
	const maxTerms = 256
	is := func(i int, class Class) bool { return i >= 0 && t.Stored.column(t.Columns[i].Name).Class == class }
	name := func(i int) string { return r.dialect.Quote(t.Columns[i].Name) }
	if !is(t.at.partition, Int) || !is(t.at.offset, Int) {
		return ""
	}
	var terms []string
	var firsts []int64
	for s, span := range spans {
		term := fmt.Sprintf("%s = %d AND %s BETWEEN %d AND %d", name(t.at.partition), s.Partition, name(t.at.offset), span.First, span.Last)
		if is(t.at.topic, Text) && plainTopic.MatchString(s.Topic) {
			term += " AND " + name(t.at.topic) + " = '" + s.Topic + "'"
		}
		terms, firsts = append(terms, term), append(firsts, span.First)
	}
	if len(terms) > maxTerms {
		return fmt.Sprintf(" WHERE %s >= %d", name(t.at.offset), slices.Min(firsts))
	}
	return " WHERE " + strings.Join(terms, " OR ")
}

// found passes a row on, if it names a record.
func (r *rowReader) found(t *readTable, values []Value, each func(readback.Row) error) (err error) {
	partition, hasPartition := wholeNumber(values[t.at.partition])
	offset, hasOffset := wholeNumber(values[t.at.offset])
	if !hasPartition || !hasOffset {
		return nil
	}
	text := func(i int) string {
		if i < 0 {
			return ""
		}
		return strings.TrimRight(string(values[i].Bytes), " \x00")
	}
	row := readback.Row{Offset: offset, Stream: readback.Stream{
		Table: t.Name, Receiver: text(t.at.receiver), Topic: text(t.at.topic), Partition: int32(partition),
	}}
	r.filled.blank(row.Stream, offset, t.defaulted, values)
	for i, v := range values {
		// A value that the sink cannot have written stays text, and so it differs.
		if r.traits.Server && v.Class != Null && typed.Convert(&t.Columns[i].Type, &typed.Rules{}, &v) == nil {
			values[i] = v
		}
	}
	if row.Digest, err = digestValues(&r.digest, t.comparisons, values); err != nil {
		return err
	}
	return each(row)
}

// wholeNumber reads a partition or an offset from a column of any type.
func wholeNumber(v Value) (int64, bool) {
	if v.Class == Text || v.Class == Bytes {
		digits, _, _ := strings.Cut(strings.TrimSpace(string(v.Bytes)), ".0")
		v = typed.OfText(digits)
	}
	ok := v.Class != Null && Convert(&Column{Type: Type{Class: Int}}, &v) == nil
	return v.Int, ok
}
