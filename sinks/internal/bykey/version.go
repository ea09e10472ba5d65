package bykey

import (
	"fmt"

	"forebay/internal/notice"
	"forebay/internal/typed"
)

// keptMark distinguishes [KeptVersion] from any other NULL.
const keptMark = 1

// KeptVersion returns the version of a snapshot event that has none of its own. Such a row replaces
// the stored row whatever its version is, and leaves that version unchanged. A new row has no
// version. The value is a NULL, so a dialect that does not recognize it still writes valid rows.
func KeptVersion() typed.Value { return typed.Value{Class: typed.Null, Int: keptMark} }

// IsKeptVersion reports whether v is the result of [KeptVersion].
func IsKeptVersion(v *typed.Value) bool { return v.Class == typed.Null && v.Int == keptMark }

// VersionMissing reports that a table has ignored a record because the record has no version.
func VersionMissing(table, column string) notice.Notice {
	return notice.Notice{
		Code: notice.VersionMissing, Subject: notice.Subject{Table: table, Column: column},
		Message: fmt.Sprintf("table %q ignores records that have no value for the version column %q if their row has one, so rows may be outdated", table, column),
		Next:    "Choose a version that every record has, such as _offset, and then run `forebay sinks rewind` to apply the ignored records",
	}
}
