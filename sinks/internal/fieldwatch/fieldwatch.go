// Package fieldwatch finds the fields that have left the change events of a table. With
// absent = "keep", the column of such a field keeps its last value for ever. That happens to a
// generated column, which only PostgreSQL's snapshots contain, and to a column that the source drops.
//
// For each table and topic, the sink's notices remember the fields of the newest events, and the time
// at which the source first produced them. The time distinguishes a field that has left from an old
// event that predates the field, which may arrive late from another partition or be repeated. A
// column that no event has filled is never reported, whoever has added it.
package fieldwatch

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/mapping"
)

// Table is a destination table, or an index.
type Table struct {
	Name string
	// Warn is called for a field that has left. It raises [Notice] if a column keeps the field's values.
	Warn func(field string)
}

// Notice returns the warning about a field. column is "" if the destination has no columns.
func Notice(table, column, field string) notice.Notice {
	return notice.Notice{
		Code: notice.ColumnLeftEvents, Subject: notice.Subject{Table: table, Column: column, Field: field},
		Message: fmt.Sprintf("table %q keeps outdated values of fields that are no longer in its change events: %s", table, notice.Names),
		Next: "If the source has dropped or renamed such a column, drop it from the copy. " +
			"If it is a generated column, which PostgreSQL does not publish, drop it or make it a generated column in the copy too",
	}
}

// Watch examines the rows of one attempt at a batch. A nil Watch does nothing. It is not safe for
// concurrent use, and the batches of a lane must not overlap.
type Watch struct {
	notices *notice.Set
	mapper  sinks.Mapper
	// last has the outline of the previous row of each table and topic. stream and outline are the
	// entry of the previous row, which saves most rows the lookup.
	last    map[stream]*outline
	stream  stream
	outline *outline
	// clock evaluates the time of an event. It is compiled at its first use.
	clock *mapping.Program
}

type stream struct{ table, topic string }

// outline changes whenever the fields of a row do, with one exception: if events have no schemas, a
// renamed field shows only in the next batch.
type outline struct {
	fields int
	schema *typed.Schema
}

// shape is what the notices remember of a stream. Its JSON form is stored in the log.
type shape struct {
	Fields []string `json:"fields"`
	// Since is the time of the first event that had these fields, in Unix milliseconds.
	Since int64 `json:"since"`
}

// New returns the watch for a sink with absent = "keep". It returns nil unless each row has the fields
// of a change event.
func New(notices *notice.Set, m sinks.Mapper, described mapped.Mapping) *Watch {
	if !described.Changes || described.Splits {
		return nil
	}
	return &Watch{notices: notices, mapper: m, last: map[stream]*outline{}}
}

// HasChanged reports whether a row may have other fields than the previous row of its table and
// topic, in which case the caller must pass the row to Compare.
func (w *Watch) HasChanged(table string, row *sinks.Row) bool {
	if w == nil || row.Delete {
		return false
	}
	now := outline{fields: len(row.Fields)}
	if len(row.Fields) > 0 {
		now.schema = row.Fields[0].Schema
	}
	for i := range row.Cells {
		if row.Cells[i].Class != typed.Absent {
			now.fields++
		}
	}
	if w.outline == nil || w.stream != (stream{table, row.Record.Topic}) {
		w.turnTo(stream{table, strings.Clone(row.Record.Topic)})
	}
	hasChanged := *w.outline != now
	*w.outline = now
	return hasChanged
}

func (w *Watch) turnTo(s stream) {
	if w.last[s] == nil {
		w.last[s] = new(outline)
	}
	w.stream = s
	w.outline = w.last[s]
}

// Compare takes the row for which HasChanged has just returned true. It warns of the fields that the
// newer of that row and the remembered events lacks, and ends the warnings about fields that have returned.
func (w *Watch) Compare(t Table, row *sinks.Row) {
	subject := notice.Subject{Table: t.Name, Field: row.Record.Topic}
	var known shape
	isKnown := json.Unmarshal([]byte(notice.Recall(w.notices, subject)), &known) == nil
	fields := w.fieldsOf(row)
	if isKnown && slices.Equal(fields, known.Fields) {
		return
	}
	switch event := (shape{Fields: fields, Since: w.timeOf(row.Record)}); {
	case !isKnown || event.Since > known.Since:
		text, _ := json.Marshal(event) // cannot fail for this type
		notice.Remember(w.notices, subject, string(text))
		w.notices.End(func(n notice.Lasting) bool {
			return n.Code == notice.ColumnLeftEvents && n.Subject.Table == t.Name && event.has(n.Subject.Field)
		})
		t.warnOfLeft(known, event)
	case event.Since < known.Since:
		t.warnOfLeft(event, known)
	default: // the order is unknown, so the next row has to be compared too
		*w.outline = outline{}
	}
}

func (s shape) has(field string) bool { return slices.Contains(s.Fields, field) }

func (t Table) warnOfLeft(older, newer shape) {
	for _, field := range older.Fields {
		if !newer.has(field) {
			t.Warn(field)
		}
	}
}

// fieldsOf returns the sorted names of a row's fields. A field that fills a column of the mapping has
// the name of that column.
func (w *Watch) fieldsOf(row *sinks.Row) (names []string) {
	for i, name := range w.mapper.Columns() {
		if row.Cells[i].Class != typed.Absent {
			names = append(names, name)
		}
	}
	for i := range row.Fields {
		if row.Fields[i].Class != typed.Absent {
			names = append(names, string(row.Fields[i].Name))
		}
	}
	slices.Sort(names)
	return names
}

// timeOf returns the time at which the source made a change, which is the same when Debezium repeats
// the event. For an event without that time, such as a flattened one, it returns the record's timestamp.
func (w *Watch) timeOf(rec *sinks.Record) int64 {
	if w.clock == nil {
		clock, err := mapping.OfSameEvents(w.mapper, []mapping.Column{{Name: "forebay_time", Value: "source.ts_ms"}})
		if err != nil {
			return rec.Timestamp
		}
		w.clock = clock
	}
	rows := sinks.Rows{Keyed: true, ColumnsOnly: true}
	if err := w.clock.MapRows(rec, &rows); err != nil || len(rows.List) == 0 || rows.List[0].Cells[0].Class != typed.Int {
		return rec.Timestamp
	}
	return rows.List[0].Cells[0].Int
}
