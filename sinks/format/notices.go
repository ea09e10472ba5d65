package format

import (
	"fmt"
	"strings"
	"time"

	"forebay/internal/notice"
	"forebay/sinks/internal/leftover"
)

// The sink cannot see that files were repaired or that a connector was reconfigured, so those notices
// expire some time after the last batch that raised them.
const (
	wrongFilesAge = 7 * 24 * time.Hour
	schemalessAge = 24 * time.Hour
)

// NoticeSet returns the notices of the sink that uses f.
func (f *Format) NoticeSet() *notice.Set { return &f.notices }

// Notices implements [sinks.Notifier].
func (f *Format) Notices() []string { return notice.Texts(f.notices.List()) }

// ReviewNotices ends the restored notices that the settings have resolved. A sink calls it in Open.
func (f *Format) ReviewNotices() {
	f.notices.End(func(n notice.Lasting) bool {
		switch n.Code {
		case notice.PartitionOverflow:
			return n.Basis != f.overflowBasis()
		case notice.MixedTypes:
			return f.following == nil || n.Basis != f.typeBasis(n.Subject.Field)
		case notice.EventsWithoutSchema:
			return f.following == nil || f.statedType(n.Subject.Field) != ""
		case notice.UnstoredField:
			return f.leftover == nil
		}
		return false
	})
}

// typeBasis has the settings that determine the type of a column, or of a member within one.
func (f *Format) typeBasis(path string) string {
	column, _, _ := strings.Cut(path, ".")
	return fmt.Sprintf("%q %q %v", f.statedType(path), f.statedType(column), f.cfg.Layout.Nested)
}

func (f *Format) statedType(column string) string {
	for name, typ := range f.cfg.Layout.Types {
		if strings.EqualFold(name, column) {
			return typ
		}
	}
	return ""
}

// prepareLeftover makes the format warn about fields if its files have a fixed list of columns, unless the
// settings say that the list is intended.
func (f *Format) prepareLeftover() {
	if f.watched != nil && f.following == nil && !f.cfg.Layout.AddColumnsStated {
		f.leftover = leftover.RuleOf(f.cfg.Mapper)
	}
}

// reportUnstored raises notices without a basis, because only a new mapping can add the columns.
func (f *Format) reportUnstored(fields leftover.Fields) {
	for name := range fields {
		if f.table != nil {
			f.table.Unstored(name)
			continue
		}
		f.notices.Raise(notice.Lasting{Notice: notice.Notice{
			Code: notice.UnstoredField, Subject: notice.Subject{Field: name},
			Message: "the files have no column for " + notice.Names + ", so those values are not stored",
			Next:    `Add the fields to mapping.columns, or set rest = "_rest" in the mapping. To omit such fields intentionally, set addColumns = false`,
		}})
	}
}

// reportSchemaless raises notices without a basis, because the mapping can also state a column's type.
func (f *Format) reportSchemaless(columns map[string]bool) {
	for name := range columns {
		f.notices.Raise(notice.Lasting{Until: time.Now().Add(schemalessAge), Notice: notice.Notice{
			Code: notice.EventsWithoutSchema, Subject: notice.Subject{Field: name},
			Message: "change events without a schema are stored as JSON, with decimals as base64 and times as plain numbers, in columns such as " + notice.Names,
			Next:    "Enable value.converter.schemas.enable and key.converter.schemas.enable in the connector, or declare the column types in types",
		}})
	}
}
