package sqlsink

import (
	"fmt"
	"strings"

	"forebay/internal/notice"
)

// finding is a reason to warn about a table. It can be noted for every record, because its notice is
// formatted only once for each batch.
type finding struct {
	code notice.Code
	// column is "" if the finding concerns the key or the whole table.
	column string
	// text follows the table's name, and next is the next step. Both are "" if the code has a fixed
	// wording. They may contain the names of fields, marked as private, but never their values.
	text, next string
}

// refusal is the finding for a table that falls behind its source.
func refusal(code notice.Code, column, reason, advice string) finding {
	next := strings.ToUpper(advice[:1]) + advice[1:]
	return finding{code: code, column: column, text: "is causing records to be refused: " + reason, next: next}
}

func (f finding) about(table string) notice.Notice {
	switch f.code {
	case notice.ColumnsReset:
		return notice.Reset(table, f.column)
	case notice.KeyMismatch:
		return notice.OtherKey(table)
	case notice.ValuesRounded:
		f.text = "rounds values in columns that are less precise than their source: " + notice.Names
		f.next = `If that is intended, set precisionLoss = "round"; to keep all digits, change the column types`
	case notice.UnknownColumn:
		f.text = "does not have these columns, which are listed in preserve: " + notice.Names
		f.next = "Correct the names, or remove them from preserve"
	}
	return notice.Notice{
		Code: f.code, Subject: notice.Subject{Table: table, Column: f.column},
		Message: fmt.Sprintf("table %q %s", table, f.text), Next: f.next,
	}
}
