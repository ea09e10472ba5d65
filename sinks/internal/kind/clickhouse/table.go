package clickhouse

import (
	"errors"
	"fmt"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/tabular"
)

// timestampColumn gets the record's time, unless a field, the mapping or a DEFAULT fills it.
const timestampColumn = "_timestamp"

// table writes rows as JSONEachRow, for one attempt.
type table struct {
	columns []column
	// list names the columns for an INSERT. It is "" unless a column is EPHEMERAL, because only
	// such a column must be listed.
	list   string
	binder *tabular.Binder
	// needsField is true if a record is refused unless one of its fields fills a column, because
	// its row would otherwise contain nothing from the record's value.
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
	// watched is the buffer for watchedValues. It is nil unless the table has a Nested.
	watched []typed.Value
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
	// cell is the index of the mapping's column that fills this column, or -1.
	cell int
	// byField is true if a field fills that cell, without an expression. origin is true for a
	// column such as _offset.
	byField, origin bool
	// required is true if the server would put a zero in place of the column's DEFAULT.
	required bool
	// usesRest is true if a value that the column cannot hold goes into the rest column.
	usesRest bool
	// defaulted is true if the column has a DEFAULT.
	defaulted bool
	// field is the field for which addColumns has created the column, or "".
	field string
	// needsExactName is true if no other spelling of the column's name matches it.
	needsExactName bool
	// stated is the type in the mapping, or nil.
	stated *typed.Type
	// members is set only for the virtual column of a Nested, and lists the columns of its arrays.
	members []int
	// otherZone is the column's time zone, and is set once a time without a zone was read as UTC.
	otherZone string
}

// place finds the value of each column. An error refuses the record.
func (t *table) place(row *sinks.Row) error {
	if err := t.binder.Place(t.values, row); err != nil {
		return err
	}
	if at := t.timestamp; at >= 0 && t.values[at].Class == typed.Absent {
		t.values[at] = timeOf(row.Record, t.columns[at].kind)
	}
	return nil
}

// timeOf returns a record's timestamp as a value for a type. The value is absent if the type cannot
// store times, or if the timestamp is out of range.
func timeOf(rec *sinks.Record, k *kind) typed.Value {
	if rec.Timestamp < 0 || rec.Timestamp > lastMilli {
		return typed.Value{Class: typed.Absent}
	}
	switch {
	case k.isInteger() && k.Bits >= 64:
		return typed.Value{Class: typed.Int, Int: rec.Timestamp}
	case k.form == moment, k.form == date, k.form == text && k.size == 0:
		return typed.Value{Class: typed.Time, Int: rec.Timestamp * 1000}
	}
	return typed.Value{Class: typed.Absent}
}

// gather calls place for a row that will be written, completes the row, and notes how it uses the
// columns.
func (t *table) gather(row *sinks.Row) error {
	if err := t.place(row); err != nil {
		return err
	}
	for i := range t.binder.Unmatched {
		t.watch.Unused(t.binder.Unmatched[i].Name)
	}
	if t.needsField && !t.binder.Matched {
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
		t.binder.Rest.Reset()
	}
	dst = append(dst, '{')
	for i := range t.columns {
		t.writer.described = t.schemaOfBytes(row, i)
		if t.rest != nil && i == t.rest.column { // it comes last, when all misfits are known
			continue
		}
		switch c, v := &t.columns[i], &t.values[i]; {
		case c.usesRest && !v.IsNil():
			dst, err = t.appendOrKeep(dst, i)
		case row.Op == sinks.OpDelete && t.replacing.hides(i):
			// Debezium may have sent a placeholder, so an unfit value must not block the delete.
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
	if !t.decodes || !t.values[column].Base64 {
		return nil
	}
	switch cell := t.columns[column].cell; {
	case cell < 0:
		return t.binder.Sources[column].Schema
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
	if c.members != nil {
		return t.appendNested(dst, c, v)
	}
	if v.Class == typed.Null && c.omitsNull() {
		return dst, nil
	}
	writesNull := c.kind.nullable || t.writer.nulls == refuseNulls
	switch {
	case !v.IsNil(), v.Class == typed.Null && writesNull:
		return t.writer.append(append(separate(dst), c.label...), c.kind, &c.rules, v)
	case c.required:
		return nil, errors.New("the record has no value for the column, and this ClickHouse version is too old to apply the DEFAULT")
	}
	return dst, nil
}

// omitsNull reports whether a row leaves out a null for the column. For a column that addColumns has
// created, the row and its deduplication token must be the same as before another lane added the column.
func (c *column) omitsNull() bool { return c.field != "" && c.kind.nullable && !c.defaulted }

// decodeStated converts a value without a schema to the type that the mapping states, because a
// String column does not show how to interpret the value.
func (c *column) decodeStated(v *typed.Value) error {
	needsStatedType := c.stated != nil && v.Connect && c.kind.form == text
	if !needsStatedType || v.IsNil() || v.Class == typed.Unchanged {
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
