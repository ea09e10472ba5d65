package sqlsink

import (
	"errors"
	"slices"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
)

// A rewind brings old rows to a table that has their keys' last ones. gateway/internal/recovery/rewind/DESIGN.md
// says which of them are written.

// errSuperseded ends a pass, so that the next one writes refused rows without their outdated values.
var errSuperseded = errors.New("the table rejected values that later records overwrite")

// staleness says how much of a record later ones replace.
type staleness uint8

const (
	current staleness = iota
	partlyStale
	whollyStale
)

// hasDependents tells whether a change of a row may have effects in other tables.
func (s *Stored) hasDependents() bool { return s.Triggers && !s.OnlyRefers }

// columnBits has each column's bit in record.Superseded.Columns. It is 0 for a column that a row
// cannot do without.
func (t *Table) columnBits() []uint64 {
	if t.bits != nil {
		return t.bits
	}
	t.bits = make([]uint64, len(t.Columns))
	for i, c := range t.Columns {
		if c.stored != nil && !c.Key && !c.Version && !c.isRest && !c.MarksDeleted {
			t.bits[i] = 1 << slices.Index(t.Stored.names(), c.stored.Name)
		}
	}
	return t.bits
}

// keepStored makes a row leave some columns as they are.
func (t *Table) keepStored(values []Value, columns uint64) {
	for i, bit := range t.columnBits() {
		if columns&bit != 0 {
			values[i] = Value{Class: typed.Unchanged}
		}
	}
}

// addRewound adds those rows of a record that still matter.
func (p *pass) addRewound(f *filler, rows []sinks.Row) {
	t, rec := f.Table(), rows[0].Record
	trims := p.trimmed[record.RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset}]
	var needed []sinks.Row
	var kept []uint64
	some, all := false, true
	for i := range rows {
		later := p.batch.Superseded(i)
		// Rows of other tables may need this one in the meantime.
		if later.Whole && (trims || p.deletes(&rows[i]) || !t.Stored.hasDependents()) {
			continue
		}
		needed = append(needed, rows[i])
		if trims {
			kept = append(kept, later.Columns)
		}
		some = some || later != record.Superseded{}
		all = all && later.Whole
	}
	if len(needed) == 0 {
		return
	}
	p.filling.addKeeping(f, needed, kept)
	switch last := &p.filling.rows[len(p.filling.rows)-1]; {
	case all:
		last.staleness = whollyStale
	case some && !trims:
		last.staleness = partlyStale
	}
}

// excuse tells whether a refused row does not refuse its record.
func (p *pass) excuse(row *Row) bool {
	if row.staleness == partlyStale {
		if p.trimmed == nil {
			p.trimmed = map[record.RecordID]bool{}
		}
		p.trimmed[row.id] = true
		p.mustRepeat = true
	}
	return row.staleness != current
}
