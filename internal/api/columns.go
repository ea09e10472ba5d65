package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"forebay/internal/record"
)

// SinkColumns says how the records have met a sink's columns.
type SinkColumns struct {
	// UnusedFields names up to 64 fields that no column takes. They are quotes of records.
	UnusedFields []string `json:"unusedFields,omitempty"`
	// AlwaysNil names the columns for which no record had a value.
	AlwaysNil []string `json:"alwaysNil,omitempty"`
	// Units has the likely unit of each column whose numbers are taken for milliseconds, and do
	// not look like them.
	Units map[string]string `json:"units,omitempty"`
	// Rest names the column of mapping.rest, which keeps the unused fields.
	Rest string `json:"rest,omitempty"`
	// RestValues counts for each column the values that it could not hold, and that Rest has.
	RestValues map[string]int64 `json:"restValues,omitempty"`
}

// ShowColumns returns nil if no column has got a row.
func ShowColumns(f record.Findings) *SinkColumns {
	shown, rows := &SinkColumns{Units: map[string]string{}, Rest: f.Rest}, false
	for _, name := range slices.Sorted(maps.Keys(f.Columns)) {
		use := f.Columns[name]
		rows = rows || use.Rows > 0
		if use.Rows > 0 && !use.Filled {
			shown.AlwaysNil = append(shown.AlwaysNil, name)
		}
		shown.addRestValues(name, use.Misfits)
		if use.Unit != "" {
			shown.Units[name] = use.Unit
		}
	}
	for _, name := range slices.Sorted(maps.Keys(f.Unused)) {
		quoted := strconv.Quote(name) // a record must not steer a terminal
		shown.UnusedFields = append(shown.UnusedFields, record.Private(quoted[1:len(quoted)-1]))
	}
	if !rows {
		return nil
	}
	return shown
}

func (c *SinkColumns) addRestValues(column string, n int64) {
	if n == 0 {
		return
	}
	if c.RestValues == nil {
		c.RestValues = map[string]int64{}
	}
	c.RestValues[column] += n
}

// ColumnsOf joins what the lanes say about each sink.
func ColumnsOf(lanes []Lane) map[string]SinkColumns {
	all := map[string]SinkColumns{}
	for _, l := range lanes {
		for _, s := range l.Sinks {
			if s.Columns == nil {
				continue
			}
			sum, seen := all[s.Name]
			if !seen {
				sum = SinkColumns{AlwaysNil: slices.Clone(s.Columns.AlwaysNil), Units: map[string]string{}}
			}
			sum.AlwaysNil = slices.DeleteFunc(sum.AlwaysNil, func(c string) bool { return !slices.Contains(s.Columns.AlwaysNil, c) })
			sum.UnusedFields = slices.Compact(slices.Sorted(slices.Values(append(sum.UnusedFields, s.Columns.UnusedFields...))))
			maps.Copy(sum.Units, s.Columns.Units)
			sum.Rest = cmp.Or(sum.Rest, s.Columns.Rest)
			for column, n := range s.Columns.RestValues {
				sum.addRestValues(column, n)
			}
			all[s.Name] = sum
		}
	}
	return all
}

// units reports the columns that seem to get wrong times.
func (d *diagnosis) units() {
	words := map[string]string{"s": "seconds", "us": "microseconds", "ns": "nanoseconds", "days": "days"}
	all := ColumnsOf(d.status.Lanes)
	for _, sink := range slices.Sorted(maps.Keys(all)) {
		for _, column := range slices.Sorted(maps.Keys(all[sink].Units)) {
			unit := all[sink].Units[column]
			if unit == record.UnknownUnit {
				d.add(Finding{
					Kind: "sinkUnit", Subject: sink,
					Text: fmt.Sprintf("Sink %s has no unit for the numbers in column %s, so the server reads 120000 as 12:00:00.", sink, column),
					Help: "Give the column a unit in mapping.columns, or use string(…) if that is right. Then run `forebay config reload`.",
				})
				continue
			}
			d.add(Finding{
				Kind: "sinkUnit", Subject: sink,
				Text: fmt.Sprintf("Sink %s takes the numbers in column %s for milliseconds since 1970, but some look like %s.", sink, column, words[unit]),
				Help: fmt.Sprintf("Give the column unit = %q in mapping.columns, or \"ms\" if that is right. Then run `forebay config reload`.", unit),
			})
		}
	}
}
