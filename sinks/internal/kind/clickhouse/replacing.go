package clickhouse

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/internal/notice"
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
	// not be the key of the events. hasSeenEvent is true once noteKey has examined an event.
	sortedBy     []string
	hasSeenEvent bool
	// eventKey has the fields of that event's key, or is nil. eventTopic is the event's topic.
	eventKey   []string
	eventTopic string
	history    *versionHistory
	// tableName is the setting table.
	tableName string
	problems  []versionProblem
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
	r := &replacing{table: t, version: -1, deleted: -1, history: new(versionHistory), tableName: settings.Table}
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
		t.columns[at].needsExactName = true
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
		if row.Op == sinks.OpDelete && isMadeUp(v) {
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
	r.eventTopic, r.hasSeenEvent = strings.Clone(row.Record.Topic), true
}

const finalMayDiffer = "queries with FINAL may not match the source: "

// report raises the notices of the rows so far. An event with the table's key ends that of its topic.
func (r *replacing) report(set *notice.Set) {
	for _, p := range r.problems {
		column := r.table.columns[r.version].name
		set.Raise(incident(p.notice(r.tableName, column), column, time.Now()))
	}
	subject, key := notice.Subject{Table: r.eventTopic}, keyText(foldedSet(r.eventKey))
	switch {
	case r.eventKey == nil:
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
