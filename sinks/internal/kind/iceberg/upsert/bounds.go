package upsert

import (
	"slices"

	"forebay/internal/typed"
	"forebay/sinks/internal/kind/iceberg/datafile/rowkey"
)

// probes is the number of keys that are tried before all are sorted. Random keys need no more.
const probes = 64

// admitting returns the files whose bounds admit a key of the set, in each column.
func admitting(files []File, set *keySet, keys *rowkey.Keys) []File {
	files = slices.Clone(files)
	for part := range keys.KeyIDs() {
		c := keyColumn{keys: keys, part: part, compare: keys.OrderOfPart(part), entries: set.entries}
		if c.compare != nil {
			files = slices.DeleteFunc(files, func(f File) bool { return !c.hasWithin(f.Bounds(part)) })
		}
	}
	return files
}

// keyColumn has the values that some keys have in one column. It may reorder the entries.
type keyColumn struct {
	keys    *rowkey.Keys
	part    int
	compare func(a, b []byte) int
	entries []*entry
	sorted  bool
}

func (c *keyColumn) value(e *entry) []byte { return c.keys.Part(typed.OfText(e.key).Bytes, c.part) }

func (c *keyColumn) compareTo(e *entry, bound []byte) int { return c.compare(c.value(e), bound) }

func (c *keyColumn) hasWithin(lower, upper []byte) bool {
	if len(lower) == 0 || len(upper) == 0 {
		return true
	}
	within := func(e *entry) bool { return c.compareTo(e, lower) >= 0 && c.compareTo(e, upper) <= 0 }
	if !c.sorted {
		if slices.ContainsFunc(c.entries[:min(probes, len(c.entries))], within) {
			return true
		}
		slices.SortFunc(c.entries, func(a, b *entry) int { return c.compareTo(a, c.value(b)) })
		c.sorted = true
	}
	first, _ := slices.BinarySearchFunc(c.entries, lower, c.compareTo)
	return first < len(c.entries) && within(c.entries[first])
}
