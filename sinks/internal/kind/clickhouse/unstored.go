package clickhouse

import (
	"fmt"
	"slices"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/leftover"
)

// maxUnstoredName bounds the name of an unstored field, in bytes.
const maxUnstoredName = 1024

// unstoredFields collects the fields whose values the rows of one attempt have lost.
type unstoredFields struct {
	table *table
	names map[string]bool
}

// note examines the row that the table has just written.
func (u *unstoredFields) note() {
	if !u.table.wantsAllFields() {
		return
	}
	for i := range u.table.binder.Unmatched {
		f := &u.table.binder.Unmatched[i]
		name := f.Name[:min(len(f.Name), maxUnstoredName)]
		hasValue := !f.IsNil() && f.Class != typed.Unchanged
		if hasValue && !u.names[string(name)] && len(u.names) < infer.MaxFields {
			u.names[string(name)] = true
		}
	}
}

// report raises a notice for each field that is still being lost. rejected lists the fields whose
// columns the server has refused to add.
func (u *unstoredFields) report(set *notice.Set, settings *Settings, rejected []string) {
	for field := range u.names {
		basis := unstoredBasis{rivals: u.table.columnsLike(field), isRejected: slices.Contains(rejected, field)}
		if !u.table.stillLoses(field, basis) {
			continue
		}
		if len(field) > infer.MaxName {
			set.End(isLongNamesOf06)
		}
		set.Raise(unstoredNotice(settings, field, basis))
	}
}

func unstoredNotice(s *Settings, field string, basis unstoredBasis) notice.Lasting {
	return notice.Lasting{Notice: notice.Unstored(s.Table, field, s.unstoredAdvice()), Basis: basis.String()}
}

func (s *Settings) unstoredAdvice() string {
	if s.AddColumns {
		return fmt.Sprintf("Set mapping.rest to keep them. No column can be added if the table does not accept its name, "+
			"or has reached the limit of %d columns", byname.MaxColumns)
	}
	return "Set addColumns = true or mapping.rest, or add the columns manually. To omit such fields intentionally, set addColumns = false"
}

// unstoredBasis has the facts about an unstored field that the table's columns do not show.
type unstoredBasis struct {
	// rivals counts the columns with a similar name that did not accept the field. For example, the
	// column id does not accept the field _id if the record has both.
	rivals int
	// isRejected is true if the server has refused to add the field's column.
	isRejected bool
}

const unstoredBasisFormat = "%d %t"

func (b unstoredBasis) String() string {
	return fmt.Sprintf(unstoredBasisFormat, b.rivals, b.isRejected)
}

// parseUnstoredBasis returns the zero value for a basis of another format.
func parseUnstoredBasis(text string) (b unstoredBasis) {
	_, _ = fmt.Sscanf(text, unstoredBasisFormat, &b.rivals, &b.isRejected)
	return b
}

// wantsAllFields reports whether it is a problem if a field has no column.
func (t *table) wantsAllFields() bool { return t.rest == nil && !t.omitsFields }

// stillLoses reports whether the next value of a field without a column would be lost too.
func (t *table) stillLoses(field string, b unstoredBasis) bool {
	isMetadata := t.hasChanges && leftover.IsMetadata(field)
	isUsed := t.watch.Reads([]byte(field)) || slices.Contains(t.computed, field)
	hasNewColumn := t.columnsLike(field) > b.rivals
	canAdd := !b.isRejected && byname.CheckName(field) == nil && t.width < byname.MaxColumns
	getsColumn := t.addsColumns && canAdd
	isStored := isUsed || hasNewColumn || getsColumn
	return t.wantsAllFields() && !isMetadata && !isStored
}

// columnsLike counts the columns whose names differ from a field's only in case and underscores.
func (t *table) columnsLike(field string) int { return t.folded[typed.Fold(field)] }
