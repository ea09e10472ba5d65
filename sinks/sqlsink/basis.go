package sqlsink

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"forebay/internal/notice"
)

// basis has the facts on which a lasting notice depends. Its JSON is the [notice.Lasting.Basis], and is
// stored in the log.
type basis struct {
	// Target is the setting table, because a sink that is given other tables no longer writes the old ones.
	Target string `json:"target"`
	// Digest is the result of [evidence.digest].
	Digest string `json:"digest,omitempty"`

	// FirstBatch is the first batch that may have diverted values into the rest column, and Since is
	// the time of its cut, in Unix milliseconds.
	FirstBatch uint64 `json:"firstBatch,omitempty"`
	Since      int64  `json:"since,omitempty"`

	// Rivals counts the columns of a similar name that did not accept an unstored field, as id does not
	// accept _id. Unaddable is true if addColumns did not give the field a column.
	Rivals    int  `json:"rivals,omitempty"`
	Unaddable bool `json:"unaddable,omitempty"`
}

func (l *layout) lasting(n notice.Notice, b basis, until time.Time) notice.Lasting {
	b.Target = l.target.Table
	text, _ := json.Marshal(b) // cannot fail for this type
	return notice.Lasting{Notice: n, Basis: string(text), Until: until}
}

// basisOf returns the zero basis for a notice of another kind of sink, which therefore ends.
func basisOf(n notice.Lasting) (b basis) {
	_ = json.Unmarshal([]byte(n.Basis), &b)
	return b
}

// evidence is one definition of a table, together with the settings.
type evidence struct {
	*layout
	name   string
	stored *Stored
	// table is built at the first use, because most tables have no findings.
	table *Table
}

// evidenceOf accepts nil for a missing table.
func (l *layout) evidenceOf(name string, stored *Stored) *evidence {
	return &evidence{layout: l, name: name, stored: stored}
}

// hasFixed reports whether the cause of a notice about the table may be gone.
func (e *evidence) hasFixed(n notice.Lasting) bool {
	switch n.Code {
	case notice.UnstoredField:
		b := basisOf(n)
		return !e.stillLoses(n.Subject.Field, b.Rivals, b.Unaddable)
	case notice.FieldSpellings:
		return !e.hasSplit(n.Subject.Column)
	}
	return basisOf(n).Digest != e.digest(n.Code, n.Subject.Column)
}

// digest summarizes the facts on which a finding depends. Any change that could fix the cause changes
// the digest. Other changes, such as a new column elsewhere in the table, do not. Digests are stored, so
// a different way of computing them would end the saved notices.
func (e *evidence) digest(code notice.Code, column string) string {
	var facts string
	switch {
	case e.stored == nil:
		facts = e.tableFacts()
	case code == notice.KeyTooShort, code == notice.KeyMismatch:
		facts = e.keyFacts()
	case code == notice.ValuesDiverted: // adding the column does not move the values
	case code == notice.AlterBlocked, code == notice.AlterFailed:
		facts = e.columnFacts(code, column) + fmt.Sprintln(e.target.AddColumns, e.target.RewriteTables, e.rest != nil)
	case code == notice.UnknownColumn:
		facts = fmt.Sprint(slices.Contains(e.target.Preserve, column), e.planned().hasColumn(column))
	case column != "":
		facts = e.columnFacts(code, column)
	default:
		facts = e.tableFacts()
	}
	sum := sha256.Sum256([]byte(facts))
	return fmt.Sprintf("%x", sum[:8])
}

// planned returns the existing table with the columns that the settings give it.
func (e *evidence) planned() *Table {
	if e.table != nil {
		return e.table
	}
	e.table = e.fieldTable(e.name, e.stored)
	if e.table.Mode != Insert && len(e.target.Key) == 0 {
		_ = e.takePrimaryKey(e.table) // the lack of a usable key is a fact like any other
	}
	e.markKept(e.table)
	return e.table
}

func (e *evidence) tableFacts() string {
	target := &e.target
	facts := fmt.Sprintln(target.Mode, target.Key, target.Version, target.Update, target.Types, target.Create, target.AddColumns, e.changes)
	for _, c := range e.columns {
		facts += fmt.Sprintln(c.Name, c.Kind, c.expression)
	}
	if e.stored == nil {
		return facts
	}
	facts += fmt.Sprintln(e.stored.Unfit)
	for _, c := range e.stored.Columns {
		facts += fmt.Sprintln(c.Name, c.SQL, c.required())
	}
	for _, x := range e.stored.Unique {
		facts += fmt.Sprintln(x.Columns, x.Primary)
	}
	return facts
}

func (e *evidence) keyFacts() string {
	t := e.planned()
	var parts []string
	for _, c := range t.Columns {
		if c.Key {
			parts = append(parts, fmt.Sprintln(c.Name, c.expression))
		}
	}
	slices.Sort(parts) // listing a column in the mapping changes its position
	return fmt.Sprintln(e.comparesKeys(t), parts)
}

func (e *evidence) columnFacts(code notice.Code, name string) string {
	t := e.planned()
	i := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == name && c.stored != nil })
	if i < 0 {
		return "no column"
	}
	c := &t.Columns[i]
	if code == notice.ColumnsReset {
		return fmt.Sprintln(c.expression, e.warnsOfResets(t) && t.mayReset(c))
	}
	facts := fmt.Sprintln(c.expression, c.stored.SQL, e.unwraps && c.takesAnyType(), e.usesRest(t, c), e.target.AddColumns)
	switch code {
	case notice.ColumnPrecision:
		facts += fmt.Sprintln(e.mayRound(c))
	case notice.ValuesRounded:
		facts += fmt.Sprintln(e.target.PrecisionLoss)
	}
	return facts
}
