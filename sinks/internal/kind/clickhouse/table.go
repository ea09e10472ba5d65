package clickhouse

import (
	"errors"
	"fmt"
	"slices"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
)

// timestampColumn gets the record's time, unless a field, the mapping or a DEFAULT fills it.
const timestampColumn = "_timestamp"

// table writes rows as JSONEachRow, for one attempt.
type table struct {
	columns []column
	// list names the columns for an INSERT. It is "" unless one is EPHEMERAL, which needs that.
	list    string
	matcher *typed.Matcher
	// needsField is true if a row says nothing about its record unless a field fills a column.
	needsField bool
	// addsColumns is the setting addColumns. omitsFields is true if the file sets it to false.
	addsColumns, omitsFields bool
	// hasChanges is true if the rows are change events.
	hasChanges bool
	// decodes is true if the fields are decoded by a schema, without an envelope.
	decodes bool
	watch   *typed.Watch
	writer  writer
	values  []typed.Value
	// watched is room for watchedValues. It is nil unless the table has a Nested.
	watched []typed.Value
	// places has the column of each field of the current row. unused lists the fields without one.
	places []int
	unused []typed.Field
	// rest is nil without mapping.rest.
	rest *tableRest
	// replacing is nil unless change events or decoded records go into a ReplacingMergeTree.
	replacing *replacing
	// timestamp is the index of timestampColumn, or -1.
	timestamp int
	// lacking lists the mapping's columns that addColumns has yet to add.
	lacking []int
	// computed names the MATERIALIZED and ALIAS columns, which are not in columns. width counts both.
	computed []string
	width    int
	// folded counts the columns by their folded names.
	folded map[string]int
	splits []byname.Split
}

type column struct {
	name string
	// sql is the type as the server prints it. It is "" for a column that only the sink has.
	sql string
	// label is the name as JSON, with its colon.
	label []byte
	kind  *kind
	rules typed.Rules
	// cell is the mapping's column that fills it, or -1.
	cell int
	// byField is true if a field fills that cell.
	byField, origin bool
	// required is true if the server would put a zero in place of the column's DEFAULT.
	required bool
	// usesRest is true if a value that the column cannot hold goes into the rest column.
	usesRest bool
	// defaulted is true if the column has a DEFAULT.
	defaulted bool
	// field is the one for which addColumns has made the column, or "".
	field string
	// stated is the type in the mapping, or nil.
	stated *typed.Type
	// members is set for a column that only the sink has. It stands for those of a Nested.
	members []int
	// otherZone is the column's zone, once a time without one was read as UTC.
	otherZone string
}

// place finds the value of each column. matched is false if no field has filled one.
func (t *table) place(row *sinks.Row) (matched bool, err error) {
	for i := range t.columns {
		switch c := &t.columns[i]; {
		case c.cell >= 0:
			t.values[i] = row.Cells[c.cell]
			matched = matched || (c.byField && t.values[i].Class != typed.Absent)
		case c.origin:
			t.values[i] = row.Origin(c.name)
		default:
			t.values[i] = typed.Value{Class: typed.Absent}
		}
	}
	columns, err := t.matcher.Match(row.Fields)
	if err != nil {
		return false, err
	}
	t.places, t.unused = columns, t.unused[:0]
	for i, at := range columns {
		switch f := &row.Fields[i]; {
		case at >= 0:
			t.values[at], matched = f.Value, true
		case t.addsColumns && f.IsNil() && f.Kind == "":
			// Its first value brings the column. Until then, the row must be the same as afterwards.
		default:
			t.unused = append(t.unused, *f)
		}
	}
	if at := t.timestamp; at >= 0 && t.values[at].Class == typed.Absent {
		t.values[at] = timeOf(row.Record, t.columns[at].kind)
	}
	return matched, nil
}

// timeOf returns a record's time for a type, or nothing if the type cannot hold times.
func timeOf(rec *sinks.Record, k *kind) typed.Value {
	switch {
	case rec.Timestamp < 0 || rec.Timestamp > lastMilli:
	case k.isInteger() && k.Bits >= 64:
		return typed.Value{Class: typed.Int, Int: rec.Timestamp}
	case k.form == moment, k.form == date, k.form == text && k.size == 0:
		return typed.Value{Class: typed.Time, Int: rec.Timestamp * 1000}
	}
	return typed.Value{Class: typed.Absent}
}

// gather is place for a row that will be written.
func (t *table) gather(row *sinks.Row) error {
	matched, err := t.place(row)
	if err != nil {
		return err
	}
	for i := range t.unused {
		t.watch.Unused(t.unused[i].Name)
	}
	if t.needsField && !matched {
		return byname.NoMatch(row.Fields)
	}
	if t.replacing != nil {
		t.replacing.fill(row)
	}
	t.watch.Row(t.watchedValues())
	return nil
}

// appendRow appends one line. An error refuses the record.
func (t *table) appendRow(dst []byte, row *sinks.Row) (_ []byte, err error) {
	if err := t.gather(row); err != nil {
		return nil, err
	}
	t.writer.scanner.Reset()
	t.writer.logical.Reset()
	t.writer.otherZone = ""
	if t.rest != nil {
		t.rest.Reset()
	}
	dst = append(dst, '{')
	for i := range t.columns {
		t.writer.described = t.schemaOfBytes(row, i)
		switch c, v := &t.columns[i], &t.values[i]; {
		case t.rest != nil && i == t.rest.column:
		case c.usesRest && !v.IsNil():
			dst, err = t.appendOrKeep(dst, row, i)
		case row.Op == sinks.OpDelete && t.replacing.hides(i):
			// Debezium may have made the value up, so it must not hold the delete back.
			if out, misfit := t.appendColumn(dst, c, v); misfit == nil {
				dst = out
			}
		default:
			dst, err = t.appendColumn(dst, c, v)
		}
		if err != nil {
			return nil, fmt.Errorf("column %q (%s): %w", t.columns[i].name, t.columns[i].kind.SQL, err)
		}
		if t.writer.otherZone != "" {
			t.columns[i].otherZone = t.writer.otherZone
			t.writer.otherZone = ""
		}
	}
	if t.rest != nil {
		if dst, err = t.appendRest(dst); err != nil {
			return nil, err
		}
	}
	return append(dst, "}\n"...), nil
}

// schemaOfBytes returns the schema of a column's value if that has nested bytes, and otherwise nil. It is
// nil under unwrap too, because existing copies have such bytes in base64.
func (t *table) schemaOfBytes(row *sinks.Row, column int) *typed.Schema {
	switch cell := t.columns[column].cell; {
	case !t.decodes || !t.values[column].Base64:
	case cell < 0:
		return row.Fields[slices.Index(t.places, column)].Schema
	case cell < len(row.Taken):
		return row.Taken[cell].Schema
	}
	return nil
}

// appendColumn appends a name and its value, or nothing for the column's default. It may change v.
func (t *table) appendColumn(dst []byte, c *column, v *typed.Value) ([]byte, error) {
	if err := c.decodeStated(v); err != nil {
		return nil, err
	}
	switch {
	case c.members != nil:
		return t.appendNested(dst, c, v)
	case v.Class == typed.Null && c.field != "" && c.kind.nullable && !c.defaulted:
		// The row and its token stay as they were before another lane added the column.
	case v.Class != typed.Absent && (v.Class != typed.Null || c.kind.nullable || t.writer.nulls == refuseNulls):
		return t.writer.append(append(separate(dst), c.label...), c.kind, &c.rules, v)
	case c.required:
		return nil, errors.New("the record has no value for the column, and this ClickHouse version is too old to apply the DEFAULT")
	}
	return dst, nil
}

// decodeStated reads a value without a schema by the mapping's type, since a String tells none.
func (c *column) decodeStated(v *typed.Value) error {
	if c.stated == nil || !v.Connect || c.kind.form != text || v.IsNil() || v.Class == typed.Unchanged {
		return nil
	}
	return typed.Convert(c.stated, &c.rules, v)
}

// separate appends a comma, unless a list or an object has just begun.
func separate(dst []byte) []byte {
	if last := dst[len(dst)-1]; last == '{' || last == '[' {
		return dst
	}
	return append(dst, ',')
}
