package clickhouse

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
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/mapped"
)

// reader compares the rows that the sink would insert with the rows that a SELECT returns.
type reader struct {
	selector selector
	mapper   sinks.Mapper
	table    *table
	engine   engine
	// described has the table's columns as they were at the start of the audit.
	described []resultRow
	// columns lists the columns that are compared. places and origin contain indexes into it.
	columns []comparedColumn
	places  map[string]int
	origin  audited.Origin

	notes  audited.Notes
	filled audited.Filled
	firsts audited.Firsts
	unset  audited.Unset

	rows     sinks.Rows
	line     []byte
	values   []typed.Value
	digester digester
	digest   readback.Digest
}

type comparedColumn struct {
	*column
	// position is the column's index in the table.
	position   int
	expression string
	// defaulted is true if the server computes a value that a row leaves out.
	defaulted bool
	// partly is true if the column is compared only in some rows.
	partly bool
}

// ReadBack implements [sinks.Auditable].
func (k *sink) ReadBack(ctx context.Context) (_ readback.Reader, err error) {
	if readback.IsViewing(ctx) { // the audit's conditions would be misleading
		return nil, errors.New("the rehearsal cannot read ClickHouse tables")
	}
	defer k.server.client.Close()
	r := &reader{mapper: k.mapper, places: map[string]int{}, rows: sinks.Rows{ColumnsOnly: true, FillsRest: true}}
	s, err := k.schemas.read(ctx)
	if err != nil {
		return nil, err
	}
	if s.hidden != nil {
		return nil, fmt.Errorf("reading the table's engine: %w", s.hidden)
	}
	r.described = s.columns
	if r.engine, err = parseEngine(s.definition); err != nil {
		return nil, err
	}
	if r.table, err = newTable(s, k.mapper, k.server.settings); err != nil {
		return nil, err
	}
	if r.selector, err = k.server.newSelector(ctx); err != nil {
		return nil, err
	}
	r.digester.roundsFloats = !k.server.readsFloatsExactly(ctx, s.capabilities)
	for i := range r.table.columns {
		if r.table.columns[i].members == nil {
			r.addColumn(i)
		}
	}
	r.values = make([]typed.Value, len(r.columns))
	if r.origin, err = audited.OriginOf(mapped.Describe(k.mapper), r.findOrigin); err != nil {
		return nil, err
	}
	return r, nil
}

// addColumn includes a column in the comparison as far as possible, and notes what is not compared.
func (r *reader) addColumn(position int) {
	c := &r.table.columns[position]
	d := r.described[slices.IndexFunc(r.described, func(d resultRow) bool { return d.Name == c.name })]
	switch {
	case d.Default == "EPHEMERAL":
		r.notes.Uncompared("Column %q is EPHEMERAL, so it was not compared.", c.name)
		return
	case d.TTL != "":
		r.notes.Uncompared("Column %q has a TTL, so it was not compared.", c.name)
		return
	case c.kind.isOpaque():
		r.notes.Uncompared("Column %q was not compared, because only the server can parse values of type %s.", c.name, d.Type)
		return
	case c.kind.has((*kind).isOpaque):
		r.notes.Uncompared("Column %q has type %s. The parts that only the server can parse were not compared.", c.name, d.Type)
	}
	rounded := r.digester.roundsFloats && c.kind.has((*kind).isFloat)
	if rounded {
		r.notes.Uncompared("This server parses floats inexactly, so column %q was compared at reduced precision, and not in every row.", c.name)
	}
	// The server pads an omitted array of a Nested to the length of the other arrays.
	nested := c.kind.form == list && strings.Contains(c.name, ".")
	defaulted := d.Default != "" || nested
	if defaulted {
		r.notes.Add("Column %q has a default, so it was not compared where a record has no value for it.", c.name)
	}
	if c.cell < 0 && !defaulted {
		r.unset.Add(len(r.columns), c.name)
	}
	r.places[c.name] = len(r.columns)
	r.columns = append(r.columns, comparedColumn{
		column: c, position: position, expression: r.selector.expression(c.name, d.Type),
		defaulted: defaulted, partly: defaulted || rounded || c.kind.has((*kind).hasUnsureZero),
	})
}

// findOrigin returns the index of the compared column for a part of the record's origin, or -1. It
// accepts only a type that returns a name or an offset exactly as it was inserted.
func (r *reader) findOrigin(name string) int {
	cell := slices.Index(sinks.Columns(r.mapper), name)
	return slices.IndexFunc(r.columns, func(c comparedColumn) bool {
		exact := c.kind.isInteger() || c.kind.form == text || c.kind.form == enum
		return exact && c.cell == cell && (cell >= 0 || c.name == name)
	})
}

func (r *reader) Close() { r.selector.client.Close() }

func (r *reader) Traits() readback.Traits {
	traits := r.notes.Traits()
	traits.Confuses = r.origin.Confuses
	traits.SetColumns, traits.UnsetColumns = r.unset.Set(), r.unset.WithValues()
	if !r.columns[r.origin.Offset].kind.isInteger() {
		traits.Untraceable = audited.TextOffsets
	}
	return traits
}

// Abilities implements [readback.Capable].
func (r *reader) Abilities() readback.Abilities {
	return readback.Abilities{AssumeSet: r.AssumeSet, Explain: r.Explain}
}

func (r *reader) AssumeSet(isSet func(column string) bool) { r.unset.AssumeSet(isSet) }

func (r *reader) Expect(ctx context.Context, rec *sinks.Record, into *readback.Expected) error {
	refused, err := r.table.apply(ctx, r.mapper, rec, &r.rows)
	if err != nil {
		return err
	}
	if refused == nil && len(r.rows.List) > 0 {
		r.line, refused = r.table.appendRow(r.line[:0], &r.rows.List[0])
	}
	*into = readback.Expected{Stream: r.origin.StreamOf(rec), Digests: into.Digests[:0], Refused: refused != nil}
	if into.Refused || len(r.rows.List) == 0 {
		return nil
	}
	for _, f := range r.table.binder.Unmatched {
		if r.table.rest == nil && !f.IsNil() && !r.table.watch.Reads(f.Name) {
			r.notes.Unstored(f.Name)
		}
	}
	if err := r.placeValues(r.line); err != nil {
		return err
	}
	r.unset.NoteRecord(func(i int) bool { // the line of an INSERT omits most nulls
		return r.values[i].Class != typed.Absent || r.table.values[r.columns[i].position].Class != typed.Absent
	})
	at := readback.Origin{Stream: into.Stream, Offset: rec.Offset}
	if err := r.noteFilled(at); err != nil {
		return err
	}
	for i, c := range r.columns {
		if !r.firsts.Knows(i) && !r.digester.isZero(c.kind, &r.values[i]) {
			r.firsts.Add(i, at)
		}
	}
	sum, err := r.digestValues(at)
	into.Digests = append(into.Digests, sum)
	return err
}

// placeValues fills values from a line of an INSERT.
func (r *reader) placeValues(line []byte) error {
	for i := range r.values {
		r.values[i] = typed.Value{Class: typed.Absent}
	}
	fields, err := r.digester.split(line)
	for i := range fields {
		if at, compared := r.places[string(r.digester.nameOf(&fields[i]))]; compared {
			r.values[at] = fields[i].Value
		}
	}
	return err
}

// noteFilled notes the partly compared columns whose stored value is determined by this record.
func (r *reader) noteFilled(at readback.Origin) error {
	for i, c := range r.columns {
		if !c.partly {
			continue
		}
		if _, err := r.digester.of(c.kind, &r.values[i]); err != nil {
			return fmt.Errorf("column %q: %w", c.name, err)
		}
		if r.digester.unsure && !r.values[i].IsNil() && !r.digester.roundsFloats {
			r.notes.Uncompared("Column %q was not compared in rows where the server filled in part of the value.", c.name)
		}
		unknown := r.digester.unsure || (c.defaulted && r.values[i].Class == typed.Absent)
		if err := r.filled.Add(at.Stream, at.Offset, i, !unknown); err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) digestValues(at readback.Origin) (uint64, error) {
	for i, c := range r.columns {
		if c.partly && !r.filled.Has(at.Stream, at.Offset, i) {
			continue
		}
		sum, err := r.digester.of(c.kind, &r.values[i])
		if err != nil {
			return 0, fmt.Errorf("column %q: %w", c.name, err)
		}
		r.digest.Number(tagValue, sum)
	}
	return r.digest.Take(), nil
}

// Scan sends one SELECT, which sees the table's parts as of its start.
func (r *reader) Scan(ctx context.Context, scope readback.Scope, each func(readback.Row) error) error {
	if len(scope.Spans) == 0 {
		return nil
	}
	if r.filled.Full() {
		r.notes.Uncompared("Columns that the server may fill in or round were compared only for the earliest records. Use --since to audit later records.")
	}
	described, err := r.selector.describe(ctx)
	if err != nil {
		return err
	}
	if !slices.Equal(described, r.described) {
		return errors.New("the table's columns changed during the audit; run the audit again")
	}
	err = r.selector.stream(ctx, r.query(scope), func(line []byte) error { return r.found(line, scope, each) })
	if err != nil {
		return fmt.Errorf("reading table %s: %w", r.selector.settings.Table, err)
	}
	return nil
}

func (r *reader) query(scope readback.Scope) string {
	var list []string
	for _, c := range r.columns {
		list = append(list, c.expression)
	}
	from := r.selector.table().String()
	if r.engine.final {
		from += " FINAL"
	}
	where := within(r.columns[r.origin.Partition].column, r.columns[r.origin.Offset].column, scope.Spans)
	return "SELECT " + strings.Join(list, ",") + " FROM " + from + where
}

func (r *reader) found(line []byte, scope readback.Scope, each func(readback.Row) error) error {
	fields, err := r.digester.split(line)
	if err != nil || len(fields) != len(r.columns) { // the server has reported an error after the status 200
		return fmt.Errorf("the response ended unexpectedly: %s", bulk.Quote(string(line)))
	}
	for i := range fields {
		r.values[i] = fields[i].Value
	}
	row, named := r.origin.RowOf(func(i int) string { return string(r.digester.textOf(&r.values[i])) })
	if !named || !audited.Within(scope, row) {
		return nil
	}
	r.unset.ClearRow(func(i int) bool {
		hadValue := !r.digester.isZero(r.columns[i].kind, &r.values[i])
		r.values[i] = typed.Value{Class: typed.Absent}
		return hadValue
	})
	at := readback.Origin{Stream: row.Stream, Offset: row.Offset}
	for _, i := range r.firsts.At(at) {
		if c := r.columns[i]; r.digester.isZero(c.kind, &r.values[i]) {
			r.notes.AddedLater(c.name)
		}
	}
	if row.Digest, err = r.digestValues(at); err != nil {
		return err
	}
	return each(row)
}

// Explain implements [readback.Abilities.Explain].
func (r *reader) Explain(ctx context.Context, m readback.Mismatch) (string, error) {
	switch {
	case m.Extra > 0 && r.origin.Topic < 0:
		return "no column stores the topic, so the extra rows may come from other sinks that write to the table", nil
	case m.Absent == 0:
		return "", nil
	case r.engine.mayLack != "":
		return r.engine.mayLack, nil
	}
	unnamed, err := r.selector.ask(ctx, r.unnamedQuery())
	if len(unnamed) == 0 {
		return "", err
	}
	return audited.UnnamedRows, nil
}

// unnamedQuery returns a query that has a result if some rows are older than a column that
// identifies their record. That column is then NULL or empty. An offset may also be 0, which counts
// if clearly more rows have the offset 0 than the offset 1.
func (r *reader) unnamedQuery() string {
	textOf := func(i int) string { return "ifNull(toString(" + quote(r.columns[i].name, "`") + "), '')" }
	terms := []string{fmt.Sprintf("countIf(%s = '0') > countIf(%[1]s = '1') + uniqExact(%s)", textOf(r.origin.Offset), textOf(r.origin.Partition))}
	for _, i := range []int{r.origin.Receiver, r.origin.Topic, r.origin.Partition, r.origin.Offset} {
		if i >= 0 {
			terms = append(terms, "countIf("+textOf(i)+" = '') > 0")
		}
	}
	name := r.selector.table().String()
	return "SELECT 'yes' AS name FROM (SELECT " + strings.Join(terms, " OR ") + " AS unnamed FROM " + name + ") WHERE unnamed"
}
