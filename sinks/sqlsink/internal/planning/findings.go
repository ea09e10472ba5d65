package planning

import (
	"fmt"
	"strings"

	"forebay/internal/notice"
	"forebay/sinks/internal/bykey"
)

// Finding is a reason to warn about a table. It can be noted for every record, because its notice is
// formatted only once for each batch.
type Finding struct {
	Code notice.Code
	// Column is "" if the finding concerns the key or the whole table.
	Column string
	// Text follows the table's name in the message, and Next is the next step. Both are "" if the
	// code has a fixed wording. They may contain the names of fields, marked as private, but never
	// their values.
	Text, Next string
}

// Refusal returns the finding for a table that causes records to be refused, and so falls behind
// its source.
func Refusal(code notice.Code, column, reason, advice string) Finding {
	next := strings.ToUpper(advice[:1]) + advice[1:]
	return Finding{Code: code, Column: column, Text: "is causing records to be refused: " + reason, Next: next}
}

// About returns the notice for a finding in the named table.
func (f Finding) About(table string) notice.Notice {
	switch f.Code {
	case notice.ColumnsReset:
		return notice.Reset(table, f.Column)
	case notice.KeyMismatch:
		return notice.OtherKey(table)
	case notice.VersionMissing:
		return bykey.VersionMissing(table, f.Column)
	case notice.ValuesRounded:
		f.Text = "rounds values in columns that are less precise than their source: " + notice.Names
		f.Next = `If that is intended, set precisionLoss = "round"; to keep all digits, change the column types`
	case notice.UnknownColumn:
		f.Text = "does not have these columns, which are listed in preserve: " + notice.Names
		f.Next = "Correct the names, or remove them from preserve"
	}
	return notice.Notice{
		Code: f.Code, Subject: notice.Subject{Table: table, Column: f.Column},
		Message: fmt.Sprintf("table %q %s", table, f.Text), Next: f.Next,
	}
}
