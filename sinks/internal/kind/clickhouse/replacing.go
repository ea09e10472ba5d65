package clickhouse

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/mapped"
)

// replacing fills the columns by which a ReplacingMergeTree applies change events.
type replacing struct {
	table *table
	// version and deleted are the columns that the sink fills, or -1.
	version, deleted int
	// keys lists the other columns that the engine's arguments, keys and TTL depend on.
	keys []int
	// takesTombstones is true if a row without the source's fields can get a correct version.
	takesTombstones bool
	// sortedBy has the folded names of the fields that fill the sorting key. It is nil if they do
	// not have to match the key of the events. hasSeenEvent is true once noteKey has examined an
	// event.
	sortedBy     []string
	hasSeenEvent bool
	// eventKey has the fields of that event's key, or is nil. eventTopic is the event's topic.
	eventKey   []string
	eventTopic string
	history    *versionHistory
	// tableName is the setting table.
	tableName string
	problems  []versionProblem
	// zeroed is the index of the version column if a null is stored there as 0, and otherwise -1.
	// hasZeroed is true once that has happened to a change of an existing row.
	zeroed    int
	hasZeroed bool
}

// replacingColumns returns the names of the version column and of the column that marks a delete.
// Either may be "".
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
	for _, name := range []string{deletedColumn, "is_deleted"} { // queries must then filter by this column
		if c := s.column(name); c != nil && !c.isComputed() && parseKind(c.Type).form == scalar {
			return version, name
		}
	}
	return version, ""
}

func newReplacing(t *table, s *schema, m mapped.Mapping, settings *Settings) *replacing {
	version, deleted := s.replacingColumns()
	r := &replacing{table: t, version: -1, deleted: -1, zeroed: -1, history: new(versionHistory), tableName: settings.Table}
	if c := s.column(deleted); c != nil && !slices.Contains(s.sourceColumns(c.Expression), sinks.OpColumn) {
		r.deleted = t.claim(deleted)
	}
	if c := s.column(version); c != nil && !c.hasDefault() {
		r.version = t.claim(version)
		if settings.Nulls == defaultNulls {
			r.zeroed = t.indexOf(version)
		}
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
		r.sortedBy = t.fieldsFilling(sorting, m)
	}
	return r
}

// claim returns the index of a column that the sink may fill, or -1. If the name begins with an
// underscore, only the exact name then matches, so a field "version" does not fill _version.
func (t *table) claim(name string) int {
	at := t.indexOf(name)
	if at < 0 {
		return -1
	}
	c := &t.columns[at]
	if isComputedByMapping := c.cell >= 0 && !c.byField; c.origin || isComputedByMapping {
		return -1
	}
	if strings.HasPrefix(name, "_") {
		c.needsExactName = true
	}
	return at
}

// fieldsFilling returns the folded names of the fields that fill some columns.
func (t *table) fieldsFilling(columns []string, m mapped.Mapping) (fields []string) {
	for _, c := range t.columns {
		if !slices.Contains(columns, c.name) || c.name == sinks.TopicColumn {
			continue
		}
		if c.cell >= 0 && m.Columns[c.cell].Expression != "" {
			fields = append(fields, m.Columns[c.cell].Reads...)
		} else {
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

// hides reports whether a column's value in a delete has no effect on queries with FINAL. r may be
// nil.
func (r *replacing) hides(column int) bool {
	if r == nil || r.deleted < 0 {
		return false
	}
	return column != r.deleted && column != r.version && !slices.Contains(r.keys, column)
}

// fill sets the version and the delete marker in the table's current row.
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
	if r.zeroed >= 0 && row.Op != sinks.OpCreate && r.table.values[r.zeroed].Class == typed.Null {
		r.hasZeroed = true
	}
	if r.sortedBy != nil && !r.hasSeenEvent {
		r.noteKey(row)
	}
}

func (r *replacing) fillVersion(row *sinks.Row) {
	c, v, h := &r.table.columns[r.version], &r.table.values[r.version], r.history
	if v.Class == typed.Absent {
		*v = versionOf(row.Record, c.kind)
		h.fromSink = true
		if h.goesBack(row.Record, v.Int) {
			r.note(goesBackward, row.Record.Topic)
		}
	} else {
		h.fromField = true
		if row.Op == sinks.OpDelete && isPlaceholder(v) {
			r.note(missingInDelete, "")
		}
	}
	if h.fromField && h.fromSink {
		r.note(partlyGiven, "")
	}
}

func (r *replacing) note(fault versionFault, topic string) {
	if len(r.problems) < maxVersionProblems && !slices.Contains(r.problems, versionProblem{fault, topic}) {
		r.problems = append(r.problems, versionProblem{fault, strings.Clone(topic)})
	}
}

func (r *replacing) noteKey(row *sinks.Row) {
	for _, f := range slices.Concat(row.Taken, row.Fields) {
		if f.Key {
			r.eventKey = append(r.eventKey, string(f.Name))
		}
	}
	r.eventTopic = strings.Clone(row.Record.Topic)
	r.hasSeenEvent = true
}

const finalMayDiffer = "queries with FINAL may not match the source: "

// report raises the notices for the rows so far. An event whose key matches the table's sorting key
// ends the key warning for its topic.
func (r *replacing) report(set *notice.Set) {
	for _, p := range r.problems {
		column := r.table.columns[r.version].name
		set.Raise(incident(p.notice(r.tableName, column), column, time.Now()))
	}
	if r.hasZeroed {
		column := r.table.columns[r.zeroed].name
		set.Raise(notice.Lasting{Notice: bykey.VersionMissing(r.tableName, column)})
	}
	if r.eventKey == nil {
		return
	}
	subject := notice.Subject{Table: r.eventTopic}
	switch key := keyText(foldedSet(r.eventKey)); {
	case key == keyText(r.sortedBy):
		set.End(func(n notice.Lasting) bool { return n.Code == notice.KeyMismatch && n.Subject == subject })
	default:
		set.Raise(notice.Lasting{Basis: key, Notice: notice.Notice{
			Code: notice.KeyMismatch, Subject: subject,
			Message: fmt.Sprintf(finalMayDiffer+"the table's sorting key differs from the events' key (%s) in topic %s",
				sinks.Private(strings.Join(r.eventKey, ", ")), r.eventTopic),
			Next: "If the sorting key is unique, never changes and is present in every delete, set ignoreEventKey = true",
		}})
	}
}

func keyText(fields []string) string { return quoteAll(fields, ",") }
