package datafile

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/sinks/format"
)

// maxListed bounds the names in one notice.
const maxListed = 20

// notices says where the table's columns and partitions may surprise its readers.
func (b *binding) notices() (all []string) {
	if len(b.terms) > 0 && !b.table.follows(b.terms) {
		all = append(all, "the table's partition spec differs from partitionBy, and the sink uses the table's spec; alter the table, or remove partitionBy")
	}
	if b.appendsChanges() && len(b.table.Schema.IdentifierFieldIDs) > 0 {
		all = append(all, "the table has identifier fields, but the sink appends a row for every change event, so keys are duplicated. "+
			`Set mode = "upsert" to maintain a copy of the source, or drop the identifier fields to keep a change history`)
	}
	if b.lacksOffset() && !b.AddColumns {
		all = append(all, "the table has no _offset column, which is needed to find the latest change of a key; add it with type long, or set addColumns = true")
	}
	if names := b.splitColumns(); len(names) > 0 && b.ExactColumns == nil {
		all = append(all, "some numbers do not fit the guessed type of their column, so that column stores them rounded or as null. "+
			"Their exact values are in "+listed(names)+". Replace the guessed column, or set exactColumns = true to accept this")
	}
	if names := b.table.capitalized(); len(names) > 0 && b.foldsNames {
		all = append(all, "Athena and Glue do not support S3 Tables tables with uppercase letters in column names; "+
			"rename "+listed(names)+" to lowercase. The record fields will still match the renamed columns")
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

// propertyNotices names the table's write.* properties that the sink does not follow.
func (l *layout) propertyNotices(t *Table) []string {
	var ignored []string
	for _, key := range slices.Sorted(maps.Keys(t.Properties)) {
		if l.ignores(t, key) && !slices.Contains(l.IgnoreProperties, key) {
			ignored = append(ignored, key)
		}
	}
	if len(ignored) == 0 {
		return nil
	}
	return []string{"the sink ignores these table properties: " + listed(ignored) + ". Unset them, or list them in ignoreProperties"}
}

// ignores tells whether a property asks writers for something that the sink does not do.
func (l *layout) ignores(t *Table, key string) bool {
	name, forWriters := strings.CutPrefix(key, "write.")
	value := strings.ToLower(t.Properties[key])
	switch name {
	case "data.path", "target-file-size-bytes", "distribution-mode":
		return false
	case "upsert.enabled":
		return value != "false" && !l.Upserts()
	case "format.default", "delete.format.default":
		return value != "parquet"
	case "parquet.compression-codec":
		return l.Compression == "" && t.compression() == format.Zstd && value != "zstd"
	}
	// The catalog and the sink follow write.metadata. The others concern an engine's own statements.
	group, _, _ := strings.Cut(name, ".")
	return forWriters && value != "false" && !slices.Contains([]string{"metadata", "spark", "delete", "update", "merge"}, group)
}

func listed(names []string) string {
	if len(names) > maxListed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListed], ", "), len(names)-maxListed)
	}
	return strings.Join(names, ", ")
}
