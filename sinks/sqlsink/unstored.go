package sqlsink

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/mapped"
)

// unstoredField is a field whose values a table has not got.
type unstoredField struct {
	table, field string
	// rivals counts the columns of a like name that did not take it, as id does not take _id.
	rivals int
	// unaddable is true if the field got no column in spite of addColumns.
	unaddable bool
}

// unstoredSet holds the fields of which a lane warns. It is safe for concurrent use.
type unstoredSet struct {
	mu     sync.Mutex
	fields []unstoredField
}

func (u *unstoredSet) list() []unstoredField {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Clone(u.fields)
}

func (u *unstoredSet) tables() (names []string) {
	for _, f := range u.list() {
		names = append(names, f.table)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// unknown returns those of some fields that the set lacks, as far as it has room.
func (u *unstoredSet) unknown(fields []unstoredField) (fresh []unstoredField) {
	known := u.list()
	for _, f := range fields {
		if len(known)+len(fresh) < record.MaxUnusedFields && !slices.Contains(known, f) {
			fresh = append(fresh, f)
		}
	}
	return fresh
}

func (u *unstoredSet) add(fields []unstoredField) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.fields = append(u.fields, fields...)
}

func (u *unstoredSet) remove(gone func(unstoredField) bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.fields = slices.DeleteFunc(u.fields, gone)
}

// wantsAllFields tells whether a field may go unstored though the settings do not say so.
func (l *layout) wantsAllFields() bool {
	return l.fields && l.rest == nil && (l.target.AddColumns || (!l.target.AddColumnsStated && l.target.Create))
}

// looksMade tells whether a table has the columns that the sink gives to each of its own. Version
// 0.4 has left no other sign.
func looksMade(stored *Stored) bool {
	return stored.column(sinks.TopicColumn) != nil && stored.column(sinks.PartitionColumn) != nil && stored.column(sinks.OffsetColumn) != nil
}

// warnsOf tells whether the fields that a table lacks are a warning. In a table that a person has
// made, the columns are a choice.
func (s *Sink) warnsOf(t *Table) bool {
	return s.wantsAllFields() && (s.target.AddColumns || (!s.found && looksMade(t.Stored)))
}

// columnsLike counts the columns whose names differ from a field's only in case and underscores.
func (s *Stored) columnsLike(field string) (n int) {
	folded := typed.Fold(field)
	for i := range s.Columns {
		if typed.Fold(s.Columns[i].Name) == folded {
			n++
		}
	}
	return n
}

// hasPlace tells whether the next value of a field would be stored. stored may be nil.
func (l *layout) hasPlace(stored *Stored, f unstoredField) bool {
	reads := func(c mapped.Column) bool { return slices.Contains(c.Reads, f.field) }
	if stored == nil || stored.columnsLike(f.field) > f.rivals || slices.ContainsFunc(l.described.Columns, reads) {
		return true
	}
	return l.target.AddColumns && !f.unaddable
}

// unstoredBy lists the fields of a batch of which the sink must warn.
func (s *Sink) unstoredBy(f *filler) (fields []unstoredField) {
	if !s.warnsOf(f.table) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(f.unstored.Unused)) {
		fields = append(fields, unstoredField{f.table.Name, name, f.table.Stored.columnsLike(name), s.target.AddColumns})
	}
	return fields
}

// UnstoredFields implements [sinks.UnstoredCounter].
func (s *Sink) UnstoredFields() int { return len(s.unstored.list()) }

func (s *Sink) unstoredNotices() (notices []string) {
	byTable := map[string][]string{}
	for _, f := range s.unstored.list() {
		byTable[f.table] = append(byTable[f.table], f.field)
	}
	for _, table := range slices.Sorted(maps.Keys(byTable)) {
		notices = append(notices, fmt.Sprintf("table %q has no column for %s, so those values are not stored. %s",
			table, quoteFields(byTable[table]), s.unstoredAdvice()))
	}
	return notices
}

func (l *layout) unstoredAdvice() string {
	const rewind = "You can then run `forebay sinks rewind` to fill in older rows, as far back as the log reaches."
	if l.target.AddColumns {
		return `Set rest = "_rest" in the mapping to store fields for which no column can be added. ` + rewind
	}
	return "Set addColumns = true, or add the columns manually. " + rewind + " To omit such fields intentionally, set addColumns = false"
}

func quoteFields(fields []string) string {
	var quoted []string
	for _, field := range slices.Sorted(slices.Values(fields)) {
		quoted = append(quoted, fmt.Sprintf("%.64q", field))
	}
	return record.Private(strings.Join(quoted, ", "))
}

func (s *Sink) logUnstored() {
	if n := s.UnstoredFields(); n > 0 {
		s.logger.Warn("some fields are not being stored; run `forebay status` to list them",
			"table", strings.Join(s.unstored.tables(), ", "), "fields", n, "help", s.unstoredAdvice())
	}
}
