package datafile

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/notice"
	"forebay/sinks/internal/kind/iceberg/datafile/output"
)

// maxListed bounds the names in one notice.
const maxListed = 20

// StandingNotices returns the notices that apply to the table as the writer last saw it. It is safe
// to call from any goroutine.
func (w *Writer) StandingNotices() (all []notice.Notice) {
	for _, some := range []*[]notice.Notice{w.ofColumns.Load(), w.ofProperties.Load()} {
		if some != nil {
			all = append(all, *some...)
		}
	}
	if table := w.findings.table; w.tooFine.Load() {
		all = append(all, notice.Notice{
			Code: notice.TooManyFiles, Subject: notice.Subject{Table: table},
			Message: fmt.Sprintf("the last delivery created more than %d files in table %s, which slows down both the sink and queries", manyFiles, table),
			Next:    "Unless the sink was catching up on a backlog, " + coarser,
		})
	}
	return all
}

// notices describes the aspects of the table's columns and partitions that may surprise its
// readers.
func (b *binding) notices(table string) (all []notice.Notice) {
	add := func(code notice.Code, problem, next string) {
		all = append(all, notice.Notice{Code: code, Subject: notice.Subject{Table: table}, Message: "table " + table + " " + problem, Next: next})
	}
	if len(b.terms) > 0 && !b.table.follows(b.terms) {
		add(notice.SettingIgnored, "has a partition spec that differs from partitionBy, and the sink uses the table's spec", "Alter the table, or remove partitionBy")
	}
	if b.appendsChanges() && len(b.table.Schema.IdentifierFieldIDs) > 0 {
		add(notice.DuplicateKeys, "has identifier fields, but the sink appends a row for every change event, so keys are duplicated",
			`Set mode = "upsert" to maintain a copy of the source, or drop the identifier fields to keep a change history`)
	}
	if b.lacksOffset() && !b.AddColumns {
		add(notice.HistoryIncomplete, "has no _offset column, which is needed to find the latest change of a key", "Add it with type long, or set addColumns = true")
	}
	if names := b.splitColumns(); len(names) > 0 && b.ExactColumns == nil {
		add(notice.ValuesRounded, "stores some numbers rounded or as null, because they do not fit the guessed type of their column. Their exact values are in "+listed(names),
			"Replace the guessed column, or set exactColumns = true to accept this")
	}
	if names := b.table.capitalized(); len(names) > 0 && b.foldsNames {
		add(notice.UnreadableOutput, "has uppercase letters in column names, which Athena and Glue do not support in S3 Tables",
			"Rename "+listed(names)+" to lowercase. The record fields will still match the renamed columns")
	}
	return all
}

func (b *binding) splitColumns() (names []string) {
	for _, c := range b.columns {
		if c.exact >= 0 {
			names = append(names, b.columns[c.exact].field.Name)
		}
	}
	return names
}

func (t *Table) capitalized() []string {
	return slices.DeleteFunc(pathsOf("", t.Schema.Fields()...), func(path string) bool { return path == strings.ToLower(path) })
}

// propertyNotices reports the write.* properties of the table that the sink ignores.
func (l *layout) propertyNotices(table string, t *Table) []notice.Notice {
	var ignored []string
	for _, key := range slices.Sorted(maps.Keys(t.Properties)) {
		if output.Ignores(t.Properties, key, l.Compression, l.Upserts()) && !slices.Contains(l.IgnoreProperties, key) {
			ignored = append(ignored, key)
		}
	}
	if len(ignored) == 0 {
		return nil
	}
	return []notice.Notice{{
		Code: notice.SettingIgnored, Subject: notice.Subject{Table: table},
		Message: "for table " + table + ", the sink ignores these table properties: " + listed(ignored),
		Next:    "Unset them, or list them in ignoreProperties",
	}}
}

func listed(names []string) string {
	if len(names) > maxListed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListed], ", "), len(names)-maxListed)
	}
	return strings.Join(names, ", ")
}
