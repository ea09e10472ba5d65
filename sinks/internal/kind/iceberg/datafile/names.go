package datafile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/sinks"
	"forebay/sinks/internal/byname"
)

// partitionColumn replaces [sinks.PartitionColumn], because Iceberg reserves that name.
const partitionColumn = "_kafka_partition"

// timeColumn stores the record's timestamp. A new table has it only if a setting refers to it.
const timeColumn = "_timestamp"

// reserved lists Iceberg's metadata columns. Spark cannot select a column of such a name.
func reserved() []string {
	return []string{"_file", "_pos", "_deleted", "_spec_id", "_partition", "_row_id", "_last_updated_sequence_number"}
}

// originOf returns the record metadata that a column of this name stores: timeColumn, or an
// argument of [sinks.Row.Origin]. It returns "" for an ordinary column.
func originOf(name string) string {
	switch {
	case strings.EqualFold(name, partitionColumn):
		return sinks.PartitionColumn
	case byname.IsOrigin(name), strings.EqualFold(name, timeColumn):
		return strings.ToLower(name)
	}
	return ""
}

// lookUp finds the column that a setting names, or returns -1.
func lookUp(names []string, name string) int {
	if origin := originOf(name); origin != "" {
		return slices.IndexFunc(names, func(n string) bool { return originOf(n) == origin })
	}
	others := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return originOf(n) != "" })
	if i := byname.LookUp(others, name); i >= 0 {
		return slices.Index(names, others[i])
	}
	return -1
}

// namesOf returns the names against which record fields are matched.
func namesOf(fields []iceberg.NestedField) []string {
	names := make([]string, len(fields))
	for i, f := range fields {
		names[i] = spelling(f)
	}
	return names
}

// allNames returns the current names of a table's columns, followed by their former names. owners
// contains the column index for each name. A name belongs to the column that had it most recently.
func (t *Table) allNames() (names []string, owners []int) {
	columns, seen := map[int]int{}, map[string]bool{}
	for i, f := range t.Schema.Fields() {
		names, owners = append(names, spelling(f)), append(owners, i)
		columns[f.ID], seen[f.Name] = i, true
	}
	newestFirst := func(a, b *iceberg.Schema) int { return cmp.Compare(b.ID, a.ID) }
	for _, schema := range slices.SortedFunc(slices.Values(t.Schemas), newestFirst) {
		for _, f := range schema.Fields() {
			if i, kept := columns[f.ID]; kept && !seen[f.Name] && lookUp(names, f.Name) < 0 {
				names, owners = append(names, spelling(f)), append(owners, i)
			}
			seen[f.Name] = true
		}
	}
	return names, owners
}
