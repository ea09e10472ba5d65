package reader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/readback"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/audited"
	"forebay/sinks/internal/byname"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// TableReader reads tables back for an audit. It is an optional part of a [sqlmodel.ServerTx], and is used
// outside any transaction.
type TableReader interface {
	// Describe is like the method of [sqlmodel.Definer], and includes the type of each column.
	Describe(ctx context.Context, table string) (*sqlmodel.Stored, error)
	// Comparison says how a column is read and compared. It does no I/O.
	Comparison(c *sqlmodel.StoredColumn) Comparison
	// Stream runs a query and calls each for every row, using a bounded amount of memory. A server
	// may return any value as Text, provided that [sqlmodel.Convert] accepts the text. The values are
	// valid only during the call.
	Stream(ctx context.Context, query string, each func([]typed.Value) error) error
}

// TableAccess calls use with a connection.
type TableAccess func(ctx context.Context, use func(TableReader) error) error

// Open returns a reader of the sink's tables. Closing the reader calls release.
func Open(ctx context.Context, l *sqlmodel.Layout, access TableAccess, release func()) (readback.Reader, error) {
	r := &tableSet{
		layout: l, store: ledger.NewStore(l), at: l.OriginIn(planning.KnownTable(l).Columns), rows: l.NewRows(nil),
		access: access, release: release, tables: map[string]*readTable{},
	}
	switch {
	case readback.IsViewing(ctx):
		return r.openViewer(ctx)
	case l.Target.Mode == sqlmodel.Accumulate && !hasKnownTotal(l):
		return nil, fmt.Errorf("with mode = %q, only sums, counts, minimums and maximums can be verified, and no expression in update is one of those", l.Target.Mode)
	case l.Target.Mode == sqlmodel.Insert && !r.at.HasOffsets():
		return nil, errors.New("the rows do not identify their source records: add columns with the values topic, partition and offset to the mapping")
	case l.Pattern == nil:
		t, err := r.table(ctx, l.Target.Table)
		if err != nil {
			return nil, err
		}
		r.at = t.at
		r.rows = l.NewRows(t.Table)
	}
	if l.Target.Mode != sqlmodel.Insert {
		return &keyReader{tableSet: r, separatesKeys: r.layout.HasChanges}, nil
	}
	return &rowReader{tableSet: r}, nil
}

// tableSet describes and reads the tables of an audit, in any mode.
type tableSet struct {
	layout   *sqlmodel.Layout
	store    ledger.Store
	at       audited.Origin
	access   TableAccess
	release  func()
	tables   map[string]*readTable
	notes    []string
	unproved []string

	rows   *sinks.Rows
	chunk  planning.Chunk
	digest readback.Digest
	// asksServer is true once a value has needed a normal form.
	asksServer, isPrefetching bool
	// isAssumedSet is nil unless AssumeSet was called.
	isAssumedSet func(column string) bool
	// isViewed is true for a [viewer], which needs no offsets in the rows.
	isViewed bool
}

// readTable is a table with a comparison for each column. Its Stored field is nil if the table does
// not exist.
type readTable struct {
	*sqlmodel.Table
	filler      *planning.Filler
	at          audited.Origin
	comparisons []Comparison
	// defaulted lists the columns that get their default if a record lacks the field. lacked marks
	// the columns for which some record has had no value.
	defaulted []int
	lacked    map[int]bool
	// folder is nil unless the rest column may store values whose own column was added or widened
	// later.
	folder *restFolder
	normal normalForms
	// unset and unfilled both track the columns that no record has set. Only an audit uses unset,
	// and only a trial uses unfilled. They differ in that a null field sets a column only in unset.
	unset, unfilled audited.Unset
	// functions has the aggregate function of each column whose total the audit can compute. It is
	// nil unless the mode is accumulate.
	functions   []readback.Function
	hasFloatSum bool
}

func (r *tableSet) Close() { r.release() }

func (r *tableSet) Traits() readback.Traits {
	traits := readback.Traits{Notes: r.notes, Unproved: r.unproved, Totals: r.layout.Target.Mode == sqlmodel.Accumulate}
	traits.KnowsTakeover = r.layout.Pattern == nil // the ledger records no takeover for the tables of a pattern
	for _, t := range r.tables {
		traits.UnsetColumns = append(traits.UnsetColumns, t.unset.WithValues()...)
		for _, column := range t.unset.Set() {
			traits.SetColumns = append(traits.SetColumns, t.qualified(column))
		}
	}
	slices.Sort(traits.UnsetColumns)
	traits.UnsetColumns = slices.Compact(traits.UnsetColumns)
	return traits
}

// AssumeSet implements [readback.Abilities.AssumeSet].
func (r *tableSet) AssumeSet(isSet func(column string) bool) {
	r.isAssumedSet = isSet
	for _, t := range r.tables {
		r.applyAssumption(t)
	}
}

func (r *tableSet) applyAssumption(t *readTable) {
	if r.isAssumedSet != nil {
		t.unset.AssumeSet(func(column string) bool { return r.isAssumedSet(t.qualified(column)) })
	}
}

func (t *readTable) qualified(column string) string { return t.Name + "." + column }

func (r *tableSet) noteUnverified(what string) {
	if !slices.Contains(r.unproved, what) {
		r.unproved = append(r.unproved, what)
	}
}

func (r *tableSet) note(format string, args ...any) {
	const maxNotes = 50
	if text := fmt.Sprintf(format, args...); len(r.notes) < maxNotes && !slices.Contains(r.notes, text) {
		r.notes = append(r.notes, text)
	}
}

// table returns the table with the given name. It reads the table's definition on first use.
func (r *tableSet) table(ctx context.Context, name string) (*readTable, error) {
	if t := r.tables[name]; t != nil {
		return t, nil
	}
	t := &readTable{Table: r.layout.NewTable(name), at: r.at, comparisons: make([]Comparison, len(r.layout.Columns)+len(r.layout.Flag)), lacked: map[int]bool{}}
	t.filler = planning.NewFiller(r.layout, t.Table)
	err := r.access(ctx, func(db TableReader) (err error) {
		if t.Stored, err = db.Describe(ctx, name); err != nil || t.Stored == nil {
			return err
		}
		return r.compareColumns(db, t)
	})
	if err != nil && (r.layout.Pattern == nil || !sqlmodel.Misfit.Is(err)) { // the sink refuses the records of an incompatible table
		return nil, fmt.Errorf("reading table %q in %s: %w", name, r.layout.Traits.Where, err)
	}
	if t.Stored == nil && r.layout.Pattern == nil {
		r.note("Table %q does not exist in %s.", name, r.layout.Traits.Where)
	} else if t.Stored != nil && r.tables[t.Stored.Name] != nil { // another spelling of its name
		t = r.tables[t.Stored.Name]
	} else if t.Stored != nil {
		r.tables[t.Stored.Name] = t
	}
	r.tables[name] = t
	return t, nil
}

func (r *tableSet) needsOffsets() bool { return r.layout.Target.Mode == sqlmodel.Insert && !r.isViewed }

func (r *tableSet) compareColumns(db TableReader, t *readTable) error {
	if r.layout.HasFields {
		t.Table = planning.AuditedTable(r.layout, t.Name, t.Stored)
		t.filler = planning.NewFiller(r.layout, t.Table)
		t.at = r.layout.OriginIn(t.Columns)
		t.comparisons = make([]Comparison, len(t.Columns))
		if r.needsOffsets() && !t.at.HasOffsets() {
			return errors.New("the rows do not identify their source records: add the columns _topic, _partition and _offset to the table")
		}
	}
	if err := r.findKeyColumns(t.Table); err != nil {
		t.Stored = nil
		return sqlmodel.Misfit.Mark(err)
	}
	planning.MarkKept(r.layout, t.Table)
	t.folder = newRestFolder(r.layout, t)
	for i := range t.Columns {
		c := &t.Columns[i]
		is := sqlmodel.FindStored(t.Stored, c.Name)
		isPart := slices.Contains([]int{t.at.Receiver, t.at.Topic, t.at.Partition, t.at.Offset}, i)
		hasDefault := is != nil && is.HasDefault
		if r.layout.HasFields && hasDefault && !isPart {
			t.defaulted = append(t.defaulted, i)
		}
		if is == nil {
			if isPart && r.needsOffsets() {
				return fmt.Errorf("the table has no column %q", c.Name)
			}
			r.note("The table has no column %q, so its values are treated as NULL.", c.Name)
			t.comparisons[i].Select = "NULL"
			continue
		}
		c.Name = is.Name
		sqlmodel.BindingOf(c).Stored = is
		if r.layout.Traits.Server {
			c.Type = is.Type
		}
		how := db.Comparison(is)
		if how.ServerParses {
			how = Comparison{Select: how.Select, ServerParses: true}
			t.normal.addColumn(i, is)
		}
		t.comparisons[i] = how
		if how.Caveat != "" {
			r.note("Column %q has type %s: %s.", c.Name, is.SQL, how.Caveat)
		}
		if r.layout.HasFields && !isPart && mayBelongToApplication(c) {
			t.unset.Add(i, c.Name)
		}
	}
	r.applyAssumption(t)
	r.findTotals(t)
	return nil
}

// mayBelongToApplication reports whether a stored column is the application's, unless some record
// has a field for it. The comparison of a column that keeps absent values already allows for that.
func mayBelongToApplication(c *sqlmodel.Column) bool {
	isNamedBySettings := c.NotNull() || c.Version || c.KeepsAbsent
	return !isFilledBySink(c) && !isNamedBySettings && !sqlmodel.StoredOf(c).HasDefault
}

// isFilledBySink reports whether the mapping or the sink itself fills a column, or the sink has
// created the column for a field.
func isFilledBySink(c *sqlmodel.Column) bool {
	binding := sqlmodel.BindingOf(c)
	isInternal := binding.IsRest || c.MarksDeleted || byname.IsOrigin(c.Name)
	return isInternal || binding.Cell > 0 || binding.Note.Field != ""
}

// noteSetColumns records which columns the rows of one record set. A field that is null also sets
// its column.
func (t *readTable) noteSetColumns(rows []sqlmodel.Row) {
	t.unset.NoteRecord(func(i int) bool {
		return t.filler.HasField(i) || slices.ContainsFunc(rows, func(row sqlmodel.Row) bool { return !row.Values[i].IsNil() })
	})
}

// findKeyColumns marks the table's primary key as the key if the settings name no key. Otherwise,
// it checks that the table has all key columns.
func (r *tableSet) findKeyColumns(t *sqlmodel.Table) error {
	switch {
	case t.Mode == sqlmodel.Insert:
		return nil
	case len(r.layout.Target.Key) == 0:
		return planning.TakePrimaryKey(r.layout, t)
	case len(sqlmodel.KeyNames(t)) < len(r.layout.Target.Key):
		return errors.New("the table is missing a key column")
	}
	return nil
}

// bind implements [purpose] for an audit. An incompatible table is treated as missing.
func (r *tableSet) bind(ctx context.Context, name string) (t *readTable, unfit, err error) {
	t, err = r.table(ctx, name)
	return t, nil, err
}

// noteOpaque marks the audit as incomplete if the chunk has a value that cannot be compared.
func (r *tableSet) noteOpaque(t *readTable) {
	for _, row := range r.chunk.Rows {
		for i := range row.Values {
			if t.comparisons[i].opaque && !t.Columns[i].Key && !row.Values[i].IsNil() {
				r.noteUnverified("columns whose type cannot be compared")
			}
		}
	}
}

// noteDefault adds a note to the report, once for each column, that a record has left the column to
// its default.
func (r *tableSet) noteDefault(t *readTable, column int) {
	if !t.lacked[column] {
		t.lacked[column] = true
		r.note("Column %q has a default, so it was not compared for records that have no value for it.", t.Columns[column].Name)
	}
}

func (r *tableSet) noteUnstored(t *readTable) {
	var quoted []string
	for _, field := range slices.Sorted(t.filler.Unstored()) {
		quoted = append(quoted, fmt.Sprintf("%.64q", field))
	}
	if len(quoted) == 0 {
		return
	}
	fields := strings.Join(quoted, ", ")
	r.note("Table %q has no column for %s. Those values are not stored and were not compared.", t.Name, fields)
	if intended := r.layout.Target.AddColumnsStated && !r.layout.Target.AddColumns; !intended {
		r.noteUnverified("fields that are not stored")
	}
}

// scanTable reads a table with one query, and calls each for every row. where is a WHERE clause, or
// "".
func (r *tableSet) scanTable(ctx context.Context, t *readTable, where string, each func([]typed.Value) error) error {
	r.noteUnstored(t)
	if t.hasFloatSum {
		r.note("Table %q has sums of floats, which were compared within the rounding error of their additions.", t.Name)
	}
	query := r.selectSQL(t) + where
	// The scan occupies the connection, so a row that needs another query is postponed until the
	// scan has ended.
	var postponed [][]typed.Value
	take := func(values []typed.Value) error {
		switch {
		case !r.lacksForms(t, values):
			return each(values)
		case len(postponed) == maxPostponedRows:
			return errors.New("too many rows have values in the rest column that belong in a column of their own: move them with a rewind")
		}
		postponed = append(postponed, cloneValues(values))
		return nil
	}
	if err := r.access(ctx, func(db TableReader) error { return db.Stream(ctx, query, take) }); err != nil {
		return fmt.Errorf("reading table %q in %s: %w", t.Name, r.layout.Traits.Where, err)
	}
	if err := r.fetchForms(ctx, t); err != nil {
		return err
	}
	for _, values := range postponed {
		if err := each(values); err != nil {
			return err
		}
	}
	return nil
}

func (r *tableSet) selectSQL(t *readTable) string {
	selected := sqlmodel.List(t.Columns, func(i int, _ *sqlmodel.Column) string { return t.comparisons[i].Select })
	return "SELECT " + selected + " FROM " + r.layout.Dialect.Qualify(t.Name)
}

// prepareRow converts a stored row to the form in which it is compared.
func (r *tableSet) prepareRow(t *readTable, values []typed.Value) {
	t.unset.ClearRow(func(i int) bool {
		hadValue := !values[i].IsNil()
		values[i] = typed.Value{}
		return hadValue
	})
	r.parse(t, values)
	t.folder.foldRow(values)
}

// parse converts the texts that a server returns to the types of their columns. A text that cannot
// be converted was not written by the sink. It is left as it is, so that the comparison reports a
// difference.
func (r *tableSet) parse(t *readTable, values []typed.Value) {
	for i, v := range values {
		if r.layout.Traits.Server && v.Class != typed.Null && typed.Convert(&t.Columns[i].Type, &typed.Rules{}, &v) == nil {
			values[i] = v
		}
	}
}

// originOf returns the source record that a row identifies. named is false if the row has no
// partition or no offset.
func (t *readTable) originOf(values []typed.Value) (_ readback.Origin, named bool) {
	o := t.at
	if !o.HasOffsets() {
		return readback.Origin{}, false
	}
	partition, hasPartition := wholeNumber(values[o.Partition])
	offset, hasOffset := wholeNumber(values[o.Offset])
	text := func(i int) string {
		if i < 0 {
			return ""
		}
		return strings.TrimRight(string(values[i].Bytes), " \x00")
	}
	stream := readback.Stream{Receiver: text(o.Receiver), Topic: text(o.Topic), Partition: int32(partition)}
	return readback.Origin{Stream: stream, Offset: offset}, hasPartition && hasOffset
}

// wholeNumber reads a partition or an offset from a column of any type.
func wholeNumber(v typed.Value) (int64, bool) {
	if v.Class == typed.Text || v.Class == typed.Bytes {
		digits, _, _ := strings.Cut(strings.TrimSpace(string(v.Bytes)), ".0")
		v = typed.OfText(digits)
	}
	ok := v.Class != typed.Null && sqlmodel.Convert(&sqlmodel.Column{Type: typed.Type{Class: typed.Int}}, &v) == nil
	return v.Int, ok
}
