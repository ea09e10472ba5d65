package clickhouse

import (
	"fmt"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/mapped"
)

// replacing fills the columns by which a ReplacingMergeTree applies change events.
type replacing struct {
	table *table
	// version and deleted are the columns that the sink fills, or -1.
	version, deleted int
	// keys lists the other columns that decide where a row goes and whether it stays.
	keys []int
	// takesTombstones is true if a row without the source's fields gets a fitting version.
	takesTombstones bool
	// sortedBy has the folded names of the fields behind the sorting key. It is nil if they need
	// not be the key of the events. keyCompared is true once they are compared with that of one.
	sortedBy    []string
	keyCompared bool
	history     *versionHistory
	findings    []finding
}

// replacingColumns names the version and the mark of a delete. Each may be "".
func (s *schema) replacingColumns() (version, deleted string) {
	var names []string
	if d := s.definition; strings.HasPrefix(d.EngineFull, d.Engine+"(") {
		names = identifiers(strings.Join(firstList(d.EngineFull), ","))
	}
	if len(names) > 0 {
		version = names[0]
	}
	if len(names) > 1 {
		return version, names[1]
	}
	for _, name := range []string{deletedColumn, "is_deleted"} { // queries then filter by it
		if c := s.column(name); c != nil && !c.isComputed() && parseKind(c.Type).form == scalar {
			return version, name
		}
	}
	return version, ""
}

func newReplacing(t *table, s *schema, m mapped.Mapping, settings *Settings) *replacing {
	version, deleted := s.replacingColumns()
	r := &replacing{table: t, version: -1, deleted: -1, history: new(versionHistory)}
	if c := s.column(deleted); c != nil && !slices.Contains(s.sourceColumns(c.Expression), sinks.OpColumn) {
		r.deleted = t.claim(deleted)
	}
	if c := s.column(version); c != nil && !c.hasDefault() {
		r.version = t.claim(version)
	}
	for _, name := range s.keyColumns() {
		if at := t.indexOf(name); at >= 0 && at != r.version && at != r.deleted {
			r.keys = append(r.keys, at)
		}
	}
	mayBeField := r.version >= 0 && !strings.HasPrefix(version, "_")
	r.takesTombstones = r.deleted >= 0 && !mayBeField
	sorting := s.sourceColumns(s.definition.SortingKey)
	if slices.Contains(sorting, sinks.OffsetColumn) { // the table keeps each change
		r.takesTombstones = false
	} else if !settings.IgnoreEventKey {
		r.sortedBy = t.fieldsBehind(sorting, m)
	}
	return r
}

// claim returns a column that the sink may fill, or -1. A field "version" then leaves _version alone.
func (t *table) claim(name string) int {
	at := t.indexOf(name)
	if at < 0 || t.columns[at].origin || (t.columns[at].cell >= 0 && !t.columns[at].byField) {
		return -1
	}
	if strings.HasPrefix(name, "_") {
		t.matcher.RequireExact(at)
	}
	return at
}

// fieldsBehind returns the folded names of the fields that fill some columns.
func (t *table) fieldsBehind(columns []string, m mapped.Mapping) (fields []string) {
	for _, c := range t.columns {
		switch {
		case !slices.Contains(columns, c.name) || c.name == sinks.TopicColumn:
		case c.cell >= 0 && m.Columns[c.cell].Expression != "":
			fields = append(fields, m.Columns[c.cell].Reads...)
		default:
			fields = append(fields, c.name)
		}
	}
	return foldedSet(fields)
}

func foldedSet(names []string) (set []string) {
	for _, name := range names {
		set = append(set, typed.Fold(name))
	}
	slices.Sort(set)
	return slices.Compact(set)
}

// hides tells whether a column's value in a delete plays no part under FINAL. r may be nil.
func (r *replacing) hides(column int) bool {
	return r != nil && r.deleted >= 0 && column != r.deleted && column != r.version && !slices.Contains(r.keys, column)
}

// fill completes the table's current values.
func (r *replacing) fill(row *sinks.Row) {
	if r.deleted >= 0 {
		switch v := &r.table.values[r.deleted]; {
		case row.Op == sinks.OpDelete:
			*v = typed.Value{Class: typed.Int, Int: 1}
		case v.Class == typed.Absent && !r.table.columns[r.deleted].defaulted:
			*v = typed.Value{Class: typed.Int}
		}
	}
	if r.version >= 0 {
		r.fillVersion(row)
	}
	if r.sortedBy != nil && !r.keyCompared {
		r.compareKeys(row)
	}
}

func (r *replacing) fillVersion(row *sinks.Row) {
	c, v, h := &r.table.columns[r.version], &r.table.values[r.version], r.history
	if v.Class == typed.Absent {
		*v = versionOf(row.Record, c.kind)
		h.fromSink = true
		if h.goesBack(row.Record, v.Int) {
			r.warn("timestamps in topic %s go backward, and so does the version column %q. Use _offset as the table's version column", row.Record.Topic, c.name)
		}
	} else {
		h.fromField = true
		if row.Op == sinks.OpDelete && isMadeUp(v) {
			r.warn("a delete has no value for the version column %q. Set REPLICA IDENTITY FULL on the source table", c.name)
		}
	}
	if h.fromField && h.fromSink {
		r.warn("only some events have a field for the version column %q. Use a column that does not exist in the source, such as %s", c.name, versionColumn)
	}
}

func (r *replacing) compareKeys(row *sinks.Row) {
	var key []string
	for _, f := range slices.Concat(row.Taken, row.Fields) {
		if f.Key {
			key = append(key, string(f.Name))
		}
	}
	r.keyCompared = true
	if key == nil {
		return
	}
	// Without a text, the finding ends an earlier one for this topic.
	f := newFinding(causeKey, strings.Clone(row.Record.Topic), keyText(foldedSet(key)), "")
	if f.Detail != keyText(r.sortedBy) {
		f.Text = fmt.Sprintf(finalMayDiffer+"the table's sorting key differs from the events' key (%s). If the sorting key is unique, never changes "+
			"and is present in every delete, set ignoreEventKey = true", strings.Join(key, ", "))
	}
	r.findings = append(r.findings, f)
}

func keyText(fields []string) string { return quoteAll(fields, ",") }

const finalMayDiffer = "queries with FINAL may not match the source: "

// warn reports a problem with the version column.
func (r *replacing) warn(format string, args ...any) {
	text := finalMayDiffer + fmt.Sprintf(format, args...)
	f := newFinding(causeVersion, text, r.table.columns[r.version].name, text)
	if len(r.findings) < maxNotices && !slices.Contains(r.findings, f) {
		r.findings = append(r.findings, f)
	}
}
