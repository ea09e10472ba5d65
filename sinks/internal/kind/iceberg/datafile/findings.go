package datafile

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/fieldwatch"
)

// repeatsAge is how long the notice about duplicate keys remains after the last upsert that found
// duplicates. The notice must expire, because the sink cannot detect that other keys were cleaned
// up.
const repeatsAge = 7 * 24 * time.Hour

// findings raises and ends the lasting notices about one table, in a set that other tables may share.
type findings struct {
	set   *notice.Set
	table string
}

// ReportTo sets the destination of the lasting notices, and the table name that they use. It must
// be called before the first batch.
func (w *Writer) ReportTo(set *notice.Set, table string) { w.findings = findings{set, table} }

// ReviewNotices ends the notices that a change of the table or the settings has resolved. table is
// nil if the table does not exist or has no columns.
func (w *Writer) ReviewNotices(table *Table) {
	if table == nil {
		w.findings.set.End(w.findings.isAboutTable)
		return
	}
	_, _ = w.bind(table) // the next delivery reports a table that does not fit
}

// NoteRepeats raises a notice that an upsert has found several stored rows for one key.
func (w *Writer) NoteRepeats() {
	f := w.findings
	f.set.Raise(notice.Lasting{Basis: w.bound.keyBasis(), Until: time.Now().Add(repeatsAge), Notice: notice.Notice{
		Code: notice.DuplicateKeys, Subject: notice.Subject{Table: f.table},
		Message: fmt.Sprintf("table %s contained several rows with the same key. A change replaces all rows of its key, but other keys may still have duplicates", f.table),
		Next:    "Remove the duplicate rows, and make sure that other programs write with MERGE",
	}})
}

// NoteIgnoredUnversioned raises a notice that an upsert has ignored a record without a version.
func (w *Writer) NoteIgnoredUnversioned() {
	w.findings.set.Raise(w.findings.versionMissing(w.bound, w.bound.columns[w.bound.version]))
}

func (f findings) isAboutTable(n notice.Lasting) bool { return n.Subject.Table == f.table }

// review ends the notices that no longer apply. It also rewords a notice if its column was renamed
// or its next step has changed.
func (f findings) review(b *binding) {
	var reworded []notice.Lasting
	f.set.End(func(n notice.Lasting) bool {
		if !f.isAboutTable(n) {
			return false
		}
		current, applies := f.reassess(b, n)
		if applies && current.Notice != n.Notice {
			reworded = append(reworded, current)
			return true
		}
		return !applies
	})
	for _, n := range reworded {
		f.set.Raise(n)
	}
}

func (f findings) reassess(b *binding, n notice.Lasting) (current notice.Lasting, applies bool) {
	switch n.Code {
	case notice.ColumnsReset:
		c := b.columnWithBasis(n.Basis)
		if c == nil || c.key || !b.warnsOfResets() {
			return n, false
		}
		return f.reset(b, c), true
	case notice.VersionMissing:
		c := b.columnWithBasis(n.Basis)
		if c == nil || !c.version {
			return n, false
		}
		return f.versionMissing(b, c), true
	case notice.ColumnLeftEvents:
		c := b.columnWithBasis(n.Basis)
		return n, c != nil && c.field.Name == n.Subject.Column && b.Upserts() && b.Absent == Keep
	case notice.KeyMismatch:
		return n, b.Upserts() && n.Basis == b.keyBasis() && b.newEventKey() != nil
	case notice.DuplicateKeys:
		return n, b.Upserts() && n.Basis == b.keyBasis()
	case notice.UnstoredField:
		current = f.unstored(b, n.Subject.Field)
		return current, b.leftover != nil && current.Subject == n.Subject && !b.addsColumnFor(n.Subject.Field)
	}
	return n, true
}

func (f findings) reset(b *binding, c *column) notice.Lasting {
	return notice.Lasting{Notice: notice.Reset(f.table, c.field.Name), Basis: b.basisOf(c.ref())}
}

func (f findings) versionMissing(b *binding, c *column) notice.Lasting {
	return notice.Lasting{Notice: bykey.VersionMissing(f.table, c.field.Name), Basis: b.basisOf(c.ref())}
}

// warnOfLeftField raises a notice if a column keeps the values of a field that has left the events.
// The name may be a former one, in which case the field has only been renamed along with its column.
func (f findings) warnOfLeftField(b *binding, field string) {
	if i := lookUp(b.names, field); i >= 0 && i < len(b.columns) {
		c := b.columns[i]
		f.set.Raise(notice.Lasting{Notice: fieldwatch.Notice(f.table, c.field.Name, field), Basis: b.basisOf(c.ref())})
	}
}

func (f findings) otherKey(basis string) notice.Lasting {
	return notice.Lasting{Notice: notice.OtherKey(f.table), Basis: basis}
}

// unstored returns the notice for a field that is not stored. The notice has no basis, so a new
// mapping ends it. Its subject names a column only if another spelling of the field has taken that
// column, as id does for _id. The subject therefore changes when the field gets its own column.
func (f findings) unstored(b *binding, field string) notice.Lasting {
	next := "Set addColumns = true, or add the columns manually. To omit such fields intentionally, set addColumns = false"
	if b.AddColumns {
		next = `Set rest = "_rest" in the mapping to store fields for which no column can be added`
	}
	n := notice.Unstored(f.table, field, next)
	n.Subject.Column = b.namesakes()[typed.Fold(field)]
	return notice.Lasting{Notice: n}
}

// newestByFoldedName returns the name of the newest column that the fields with each folded name could match.
func (b *binding) newestByFoldedName() map[string]string {
	newest, ids := map[string]string{}, map[string]int{}
	for i, name := range b.names {
		f, folded := b.columns[b.owners[i]].field, typed.Fold(name)
		if name != "" && f.ID > ids[folded] {
			newest[folded], ids[folded] = f.Name, f.ID
		}
	}
	return newest
}

// addsColumnFor reports whether the sink would add a column for a field. The name comes from a
// notice, so any invalid UTF-8 in it has been replaced.
func (b *binding) addsColumnFor(field string) bool {
	isValid := byname.CheckName(field) == nil && !strings.ContainsRune(field, utf8.RuneError)
	isFormerName := lookUp(b.names, field) >= len(b.columns)
	return b.addsFieldColumns() && isValid && !isFormerName
}

// warnsOfResets reports whether upserts reset absent columns although the settings do not ask for
// it.
func (b *binding) warnsOfResets() bool { return b.Upserts() && b.fields && b.Absent == "" }

// ref identifies a column and the source of its values. It consists of the field ID and a digest of
// the mapping's expression, if there is one. It survives a rename, and contains no record data.
func (c *column) ref() string {
	id := strconv.Itoa(c.field.ID)
	if c.from.expression == "" {
		return id
	}
	sum := sha256.Sum256([]byte(c.from.expression))
	return fmt.Sprintf("%s=%x", id, sum[:4])
}

// basisOf returns the basis of a notice about the given columns. The basis includes the start of
// the table's UUID, because a recreated table reuses the same field IDs.
func (b *binding) basisOf(refs ...string) string {
	return fmt.Sprintf("%.8s %s", b.table.UUID, strings.Join(slices.Sorted(slices.Values(refs)), " "))
}

func (b *binding) keyBasis() string {
	var refs []string
	for _, i := range b.key {
		refs = append(refs, b.columns[i].ref())
	}
	return b.basisOf(refs...)
}

// columnWithBasis returns the column to which a notice's basis refers, or nil.
func (b *binding) columnWithBasis(basis string) *column {
	_, ref, _ := strings.Cut(basis, " ")
	i := slices.IndexFunc(b.columns, func(c *column) bool { return c.ref() == ref })
	if i < 0 || basis != b.basisOf(ref) {
		return nil
	}
	return b.columns[i]
}
