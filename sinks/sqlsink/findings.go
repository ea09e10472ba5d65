package sqlsink

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks/internal/bykey"
)

// noticeCause distinguishes the warnings about one table. The values are stored in the ledger.
type noticeCause string

const (
	// causeMisfit is a table that refuses all its records.
	causeMisfit noticeCause = "misfit"
	// causeLongerKey is a table that refuses events because their key has more columns.
	causeLongerKey noticeCause = "longerKey"
	// causeOtherKey is a table that accepts events although their key lacks one of its columns.
	causeOtherKey noticeCause = "otherKey"
	// causeKeyText is a key column of text that spells its values differently from the records' keys.
	causeKeyText noticeCause = "keyText"
	// causeOtherType is a column that refuses values of the source's type.
	causeOtherType noticeCause = "otherType"
	// causeCoarse is a column that refuses values because it would round them.
	causeCoarse noticeCause = "coarse"
	// causeRounds is a column that rounds values although the settings do not ask for that.
	causeRounds noticeCause = "rounds"
	// causeNarrow is a column that addColumns has not yet widened for a new schema.
	causeNarrow noticeCause = "narrow"
	// causeBlocked is a column that a missing privilege or a dependent object keeps from being added or
	// widened.
	causeBlocked noticeCause = "blocked"
	// causeUnaltered is a column that was not added or widened for any other lasting reason.
	causeUnaltered noticeCause = "unaltered"
	// causeDiverted is a column whose values went into the rest column while its table was locked.
	causeDiverted noticeCause = "diverted"
	// causeResets is a column that upserts reset because their records lack its field.
	causeResets noticeCause = "resets"
	// causePreserve is a name in preserve that matches no column.
	causePreserve noticeCause = "preserve"
	// causeSpelling is a column that addColumns has created for a second spelling of a field.
	causeSpelling noticeCause = "spelling"
)

// isAboutAlteration tells whether a finding advises the statement that addColumns has not run.
func (c noticeCause) isAboutAlteration() bool {
	return c == causeNarrow || c == causeBlocked || c == causeUnaltered
}

// summary returns one warning for all columns that have this cause. It returns "" if each finding
// has a text of its own.
func (c noticeCause) summary(columns []string) string {
	switch {
	case len(columns) == 0:
	case c == causeResets:
		return bykey.ResetsNotice(columns)
	case c == causeRounds:
		return roundingNotice(columns)
	case c == causePreserve:
		return fmt.Sprintf("does not have these columns, which are listed in preserve: %q. Correct the names, or remove them from preserve", columns)
	}
	return ""
}

// finding is one reason to warn about a table. Only records can reveal it, so it lasts until its
// basis changes.
type finding struct {
	table string
	cause noticeCause
	// column is "" if the finding concerns the key or the whole table.
	column string
	// text follows the table's name, unless the cause has a summary. It is stored in the ledger, so
	// it may contain the names of fields, marked as private, but never their values.
	text string
	// basis is the result of [evidence.basis] when the finding was made.
	basis string
	// restored is true if the finding was read from the ledger, and no batch has repeated it.
	restored bool
	// diversion is zero unless the cause is causeDiverted.
	diversion
}

func byColumn(a, b finding) int { return strings.Compare(a.column, b.column) }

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

// basis returns a digest of the facts on which a finding depends. Any change that could fix the
// cause changes the digest. Other changes, such as a new column elsewhere in the table, do not.
func (e *evidence) basis(cause noticeCause, column string) string {
	var facts string
	switch {
	case e.stored == nil:
		facts = e.tableFacts()
	case cause == causeLongerKey, cause == causeOtherKey:
		facts = e.keyFacts()
	case cause == causeDiverted: // adding the column does not move the values
	case cause == causeBlocked, cause == causeUnaltered:
		facts = e.columnFacts(cause, column) + fmt.Sprintln(e.target.AddColumns, e.target.RewriteTables, e.rest != nil)
	case cause == causePreserve:
		facts = fmt.Sprint(slices.Contains(e.target.Preserve, column), e.planned().hasColumn(column))
	case cause == causeSpelling:
		for _, f := range e.splitFields(e.stored) {
			if f.column == column {
				facts = f.text
			}
		}
	case column != "":
		facts = e.columnFacts(cause, column)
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

func (e *evidence) columnFacts(cause noticeCause, name string) string {
	t := e.planned()
	i := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == name && c.stored != nil })
	if i < 0 {
		return "no column"
	}
	c := &t.Columns[i]
	if cause == causeResets {
		return fmt.Sprintln(c.expression, e.warnsOfResets(t) && t.mayReset(c))
	}
	facts := fmt.Sprintln(c.expression, c.stored.SQL, e.unwraps && c.takesAnyType(), e.usesRest(t, c), e.target.AddColumns)
	switch cause {
	case causeCoarse:
		facts += fmt.Sprintln(e.mayRound(c))
	case causeRounds:
		facts += fmt.Sprintln(e.target.PrecisionLoss)
	}
	return facts
}
