package planning

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"forebay/internal/notice"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Evidence is a snapshot of a table's definition and the sink's settings, against which a warning
// is checked to see whether its cause still exists.
type Evidence struct {
	layout *sqlmodel.Layout
	Name   string
	Stored *sqlmodel.Stored
	// table is built at the first use, because most tables have no findings.
	table *sqlmodel.Table
}

// EvidenceOf returns the evidence for a table. stored is nil if the table does not exist.
func EvidenceOf(l *sqlmodel.Layout, name string, stored *sqlmodel.Stored) *Evidence {
	return &Evidence{layout: l, Name: name, Stored: stored}
}

// Digest summarizes the facts on which a finding depends. Any change that could fix the cause changes
// the digest. Other changes, such as a new column elsewhere in the table, do not. Digests are stored, so
// a different way of computing them would end the saved notices.
func (e *Evidence) Digest(code notice.Code, column string) string {
	var facts string
	switch {
	case e.Stored == nil:
		facts = e.tableFacts()
	case code == notice.KeyTooShort, code == notice.KeyMismatch:
		facts = e.keyFacts()
	case code == notice.TablesMerged:
		facts = fmt.Sprint(e.layout.Target.MergeTables)
	case code == notice.ValuesDiverted:
		facts = "" // adding the column does not move the values, so no change ends this warning
	case code == notice.AlterBlocked, code == notice.AlterFailed:
		facts = e.columnFacts(code, column) + fmt.Sprintln(e.layout.Target.AddColumns, e.layout.Target.RewriteTables, e.layout.Rest != nil)
	case code == notice.UnknownColumn:
		facts = fmt.Sprint(slices.Contains(e.layout.Target.Preserve, column), hasColumn(e.Planned(), column))
	case column != "":
		facts = e.columnFacts(code, column)
	default:
		facts = e.tableFacts()
	}
	sum := sha256.Sum256([]byte(facts))
	return fmt.Sprintf("%x", sum[:8])
}

// Planned returns the existing table with the columns that the settings give it.
func (e *Evidence) Planned() *sqlmodel.Table {
	if e.table != nil {
		return e.table
	}
	e.table = FieldTable(e.layout, e.Name, e.Stored)
	if e.table.Mode != sqlmodel.Insert && len(e.layout.Target.Key) == 0 {
		_ = TakePrimaryKey(e.layout, e.table) // the lack of a usable key is a fact like any other
	}
	MarkKept(e.layout, e.table)
	return e.table
}

func (e *Evidence) tableFacts() string {
	target := &e.layout.Target
	facts := fmt.Sprintln(target.Mode, target.Key, target.Version, target.Update, target.Types, target.Create, target.AddColumns, e.layout.HasChanges)
	for _, c := range e.layout.Columns {
		facts += fmt.Sprintln(c.Name, c.Kind, sqlmodel.BindingOf(&c).Expression)
	}
	if e.Stored == nil {
		return facts
	}
	facts += fmt.Sprintln(e.Stored.Unfit)
	for _, c := range e.Stored.Columns {
		facts += fmt.Sprintln(c.Name, c.SQL, sqlmodel.IsRequired(&c))
	}
	for _, x := range e.Stored.Unique {
		facts += fmt.Sprintln(x.Columns, x.Primary)
	}
	return facts
}

func (e *Evidence) keyFacts() string {
	t := e.Planned()
	var parts []string
	for _, c := range t.Columns {
		if c.Key {
			parts = append(parts, fmt.Sprintln(c.Name, sqlmodel.BindingOf(&c).Expression))
		}
	}
	slices.Sort(parts) // listing a column in the mapping changes its position
	return fmt.Sprintln(comparesKeys(e.layout, t), parts)
}

func (e *Evidence) columnFacts(code notice.Code, name string) string {
	t := e.Planned()
	i := slices.IndexFunc(t.Columns, func(c sqlmodel.Column) bool { return c.Name == name && sqlmodel.StoredOf(&c) != nil })
	if i < 0 {
		return "no column"
	}
	c := &t.Columns[i]
	if code == notice.ColumnsReset {
		return fmt.Sprintln(sqlmodel.BindingOf(c).Expression, warnsOfResets(e.layout, t) && mayReset(t, c))
	}
	facts := fmt.Sprintln(sqlmodel.BindingOf(c).Expression, sqlmodel.StoredOf(c).SQL, e.layout.Unwraps && sqlmodel.TakesAnyType(c), UsesRest(e.layout, t, c), e.layout.Target.AddColumns)
	switch code {
	case notice.ColumnPrecision:
		facts += fmt.Sprintln(mayRound(e.layout, c))
	case notice.ValuesRounded:
		facts += fmt.Sprintln(e.layout.Target.PrecisionLoss)
	}
	return facts
}

// StillLoses reports whether the next value of an unstored field would be lost too. rivals is
// the result of [sqlmodel.ColumnsLike] when the field was lost, and isUnaddable is true if addColumns did
// not give the field a column.
func (e *Evidence) StillLoses(field string, rivals int, isUnaddable bool) bool {
	if e.Stored == nil || !e.layout.WantsField(field) {
		return false
	}
	hasColumn := sqlmodel.ColumnsLike(e.Stored, field) > rivals
	isRead := slices.ContainsFunc(e.layout.Mapping.Columns, func(c mapped.Column) bool { return slices.Contains(c.Reads, field) })
	getsColumn := e.layout.Target.AddColumns && !isUnaddable && mayAdd(e.layout, e.Planned(), []byte(field))
	return !hasColumn && !isRead && !getsColumn
}
