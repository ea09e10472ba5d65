package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"forebay/internal/notice"
	"forebay/internal/record"
)

// SinkColumns describes how well the delivered records match a sink's columns.
type SinkColumns struct {
	// UnusedFields lists up to 64 record fields that are not stored in any column. The names are
	// treated as text quoted from records.
	UnusedFields []string `json:"unusedFields,omitempty"`
	// AlwaysNil lists the columns for which no record had a value, except for the columns of
	// fields that the mapping omits on purpose.
	AlwaysNil []string `json:"alwaysNil,omitempty"`
	// Units contains the probable unit of each column whose numbers are interpreted as milliseconds
	// but do not look like milliseconds.
	Units map[string]string `json:"units,omitempty"`
	// Rest is the column named in mapping.rest, which stores the unused fields.
	Rest string `json:"rest,omitempty"`
	// RestValues contains, for each column, the number of values that did not fit the column and
	// were stored in Rest instead.
	RestValues map[string]int64 `json:"restValues,omitempty"`
	// QuotedDocuments lists the JSON columns that have stored the text of a document as a string.
	QuotedDocuments []string `json:"quotedDocuments,omitempty"`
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
		if use.QuotesDocuments {
			shown.QuotedDocuments = append(shown.QuotedDocuments, name)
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
			sum.QuotedDocuments = slices.Compact(slices.Sorted(slices.Values(append(sum.QuotedDocuments, s.Columns.QuotedDocuments...))))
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

// quotedDocuments reports the JSON columns in which queries will not find the members of a document.
func (d *diagnosis) quotedDocuments() {
	all := ColumnsOf(d.status.Lanes)
	for _, sink := range slices.Sorted(maps.Keys(all)) {
		for _, column := range all[sink].QuotedDocuments {
			d.add(sink, nil, notice.Notice{
				Code:    notice.SinkQuotedJSON,
				Message: fmt.Sprintf("Sink %s receives text that is a JSON document, and stores it in the JSON column %s as a quoted string.", sink, column),
				Next:    `Set mapping.jsonText = "document" to store the document, or "string" if the string is intended. Then run ` + "`forebay config reload`.",
			})
		}
	}
}

// units reports the columns that seem to get wrong times.
func (d *diagnosis) units() {
	words := map[string]string{"s": "seconds", "us": "microseconds", "ns": "nanoseconds", "days": "days"}
	all := ColumnsOf(d.status.Lanes)
	for _, sink := range slices.Sorted(maps.Keys(all)) {
		for _, column := range slices.Sorted(maps.Keys(all[sink].Units)) {
			unit := all[sink].Units[column]
			if unit == record.UnknownUnit {
				d.add(sink, nil, notice.Notice{
					Code:    notice.SinkUnit,
					Message: fmt.Sprintf("Sink %s has no unit configured for the numbers in column %s, so the database server interprets 120000 as 12:00:00.", sink, column),
					Next:    "Set a unit for the column in mapping.columns, or use string(…) if the server's interpretation is correct. Then run `forebay config reload`.",
				})
				continue
			}
			d.add(sink, nil, notice.Notice{
				Code:    notice.SinkUnit,
				Message: fmt.Sprintf("Sink %s interprets the numbers in column %s as milliseconds since 1970, but some of them look like %s.", sink, column, words[unit]),
				Next:    fmt.Sprintf("Set unit = %q for the column in mapping.columns, or \"ms\" if the numbers really are milliseconds. Then run `forebay config reload`.", unit),
			})
		}
	}
}
