package config

import (
	"slices"

	"forebay/internal/base/numerals"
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
	// DecimalSeparator is "." or ",". If it is set, numbers are stored with a decimal point.
	DecimalSeparator string `toml:"decimalSeparator" since:"0.6"`
	// ThousandsSeparator is the one that groups digits. It is removed from numbers.
	ThousandsSeparator string `toml:"thousandsSeparator" since:"0.6"`
	// TextColumns names the columns whose cells are never read as numbers.
	TextColumns []string `toml:"textColumns" since:"0.6"`
	// AcceptHeaderChanges ends the status warning about a changed header row.
	AcceptHeaderChanges bool `toml:"acceptHeaderChanges" since:"0.6"`
}

func (c PostedCSV) validate(report Report) {
	setting.OneOf(report, "csv.rows", c.Rows, RowsText, RowsObjects)
	if !slices.Contains([]string{"", ",", ";", "\t", "|"}, c.Separator) {
		report("csv.separator", `invalid separator %q: expected ",", ";", "\t" or "|"`, c.Separator)
	}
	c.validateNumbers(report)
	if c.Rows == RowsText && c.hasObjectKeys() {
		report("csv", `these settings have no effect while rows are stored as text: set rows = "objects"`)
	}
}

func (c PostedCSV) validateNumbers(report Report) {
	format := numerals.Format{Decimal: c.DecimalSeparator, Thousands: c.ThousandsSeparator}
	if format == (numerals.Format{}) {
		return
	}
	if c.DecimalSeparator == "" {
		report("csv.thousandsSeparator", "requires csv.decimalSeparator: set both keys")
	} else if err := format.CheckDecimal(); err != nil {
		report("csv.decimalSeparator", "invalid value %q: %v", c.DecimalSeparator, err)
	}
	if err := format.CheckThousands(); err != nil {
		report("csv.thousandsSeparator", "invalid value %q: %v", c.ThousandsSeparator, err)
	}
}

// hasObjectKeys reports whether a key is set that applies only to rows as objects.
func (c PostedCSV) hasObjectKeys() bool {
	describesCells := c.AssumeHeader || c.Separator != "" || c.KeepSpaces || c.KeepEmptyStrings
	describesNumbers := c.DecimalSeparator != "" || c.ThousandsSeparator != "" || len(c.TextColumns) > 0
	return describesCells || describesNumbers
}
