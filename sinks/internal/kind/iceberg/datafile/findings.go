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
	"forebay/sinks/internal/byname"
)

// repeatsAge is how long a table is reported after the last upsert that found several rows for a key. The
// sink cannot see that the other keys have been cleaned up.
const repeatsAge = 7 * 24 * time.Hour

// findings raises and ends the lasting notices about one table, in a set that other tables may share.
type findings struct {
	set   *notice.Set
	table string
}

// ReportTo says where the lasting notices go, and how to name the table. Call it before the first batch.
func (w *Writer) ReportTo(set *notice.Set, table string) { w.findings = findings{set, table} }

// ReviewNotices ends the notices that the table or the settings have resolved. table is nil if there is
// none, or if it has no columns.
func (w *Writer) ReviewNotices(table *Table) {
	if table == nil {
		w.findings.set.End(w.findings.isAboutTable)
		return
	}
	_, _ = w.bind(table) // the next delivery reports a table that does not fit
}

// NoteRepeats follows an upsert that has found several stored rows for one key.
func (w *Writer) NoteRepeats() {
	f := w.findings
	f.set.Raise(notice.Lasting{Basis: w.bound.keyBasis(), Until: time.Now().Add(repeatsAge), Notice: notice.Notice{
		Code: notice.DuplicateKeys, Subject: notice.Subject{Table: f.table},
		Message: fmt.Sprintf("table %s contained several rows with the same key. A change replaces all rows of its key, but other keys may still have duplicates", f.table),
		Next:    "Remove the duplicate rows, and make sure that other programs write with MERGE",
	}})
}

func (f findings) isAboutTable(n notice.Lasting) bool { return n.Subject.Table == f.table }

// review also rewords the notices whose column was renamed, or whose next step has changed.
func (f findings) review(b *binding) {
	var reworded []notice.Lasting
	f.set.End(func(n notice.Lasting) bool {
		if !f.isAboutTable(n) {
			return false
		}
		current, applies := f.judge(b, n)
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

func (f findings) judge(b *binding, n notice.Lasting) (current notice.Lasting, applies bool) {
	switch n.Code {
	case notice.ColumnsReset:
		c := b.columnWithBasis(n.Basis)
		if c == nil || c.key || !b.warnsOfResets() {
			return n, false
		}
		return f.reset(b, c), true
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

func (f findings) otherKey(basis string) notice.Lasting {
	return notice.Lasting{Notice: notice.OtherKey(f.table), Basis: basis}
}

// unstored has no basis, so that a new mapping ends it. Its subject has a column only if the field has lost
// that column to another spelling, as _id loses to id. So the subject changes when the field gets a column.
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

// addsColumnFor takes a name from a notice, in which invalid UTF-8 has been replaced.
func (b *binding) addsColumnFor(field string) bool {
	isValid := byname.CheckName(field) == nil && !strings.ContainsRune(field, utf8.RuneError)
	isFormerName := lookUp(b.names, field) >= len(b.columns)
	return b.takesFields() && isValid && !isFormerName
}

// warnsOfResets is false if the sink resets no column, or if the settings say that it should.
func (b *binding) warnsOfResets() bool { return b.Upserts() && b.fields && b.Absent == "" }

// ref identifies a column and what fills it: the field id, followed by a digest of the mapping's
// expression if there is one. It survives a rename, and contains nothing of a record.
func (c *column) ref() string {
	id := strconv.Itoa(c.field.ID)
	if c.from.expression == "" {
		return id
	}
	sum := sha256.Sum256([]byte(c.from.expression))
	return fmt.Sprintf("%s=%x", id, sum[:4])
}

// basisOf includes the start of the table's UUID, because a recreated table uses the same field ids again.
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

// columnWithBasis returns nil if there is no such column.
func (b *binding) columnWithBasis(basis string) *column {
	_, ref, _ := strings.Cut(basis, " ")
	i := slices.IndexFunc(b.columns, func(c *column) bool { return c.ref() == ref })
	if i < 0 || basis != b.basisOf(ref) {
		return nil
	}
	return b.columns[i]
}
