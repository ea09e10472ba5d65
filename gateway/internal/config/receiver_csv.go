package config

import (
	"slices"

	"forebay/internal/base/setting"
)

// The values of [PostedCSV.Rows].
const (
	RowsText    = "text"
	RowsObjects = "objects"
)

// PostedCSV says how an HTTP receiver stores the rows of CSV and TSV.
type PostedCSV struct {
	// Rows is "text" for rows as they are written, or "objects" for JSON with the header's names.
	Rows string `toml:"rows"`
	// AssumeHeader takes the first row for the header if the Content-Type does not say.
	AssumeHeader bool `toml:"assumeHeader"`
	// Separator is that of CSV. By default, each body's header shows it.
	Separator string `toml:"separator"`
	// KeepSpaces keeps the spaces around a value that has no quotes.
	KeepSpaces bool `toml:"keepSpaces"`
	// KeepEmptyStrings turns a quoted empty cell into an empty string instead of null.
	KeepEmptyStrings bool `toml:"keepEmptyStrings"`
}

func (c PostedCSV) validate(report Report) {
	setting.OneOf(report, "csv.rows", c.Rows, RowsText, RowsObjects)
	if !slices.Contains([]string{"", ",", ";", "\t", "|"}, c.Separator) {
		report("csv.separator", `%q is no separator: use ",", ";", "\t" or "|"`, c.Separator)
	}
	if c.Rows == RowsText && c != (PostedCSV{Rows: RowsText}) {
		report("csv", `its keys have no effect on rows as text: add rows = "objects"`)
	}
}
