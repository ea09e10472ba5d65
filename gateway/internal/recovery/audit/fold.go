package audit

import (
	"slices"

	"forebay/gateway/internal/delivery/aging"
	"forebay/internal/readback"
)

// outcome says how the row of a key compares with its records. A greater one is worse.
type outcome uint8

const (
	same        outcome = iota
	lapsed              // it is right if it had expired and was created again
	unwritten           // it has a value in a cell that no record sets
	olderRow            // it is right if the key had a row before the audited batches
	overwritten         // it is as delivered, but an older record came after a newer one
	raced               // it has values of its records, whose order is not known
	rowChanged
	rowKept
	rowDeleted
	rowAhead
	rowAbsent
	rowRepeated
)

// kind returns "" for an outcome that is no difference.
func (o outcome) kind() Kind {
	return [...]Kind{rowChanged: Changed, rowKept: Kept, rowDeleted: Deleted, rowAhead: Ahead, rowAbsent: Absent, rowRepeated: Repeated}[o]
}

// fold applies the changes of one key in order, and follows how the result compares with the row
// that was found. Its memory does not grow with the changes.
type fold struct {
	// row is nil if none was found. It is set before the first change.
	row  *storedRow
	rows int64
	// firsts has each sequence's first delivered change. last is the last one that had an effect.
	firsts []*change
	last   *change

	expected expectedRow
	// best is the best outcome since the last delivered change.
	best outcome
	// reached is true once a change would have replaced the row, whatever its version is.
	reached bool
	// ours is true if the row names an audited record, and so is not older.
	ours bool
	// racy is true if the destination may have got the changes in another order, or only some.
	// deletes and offered tell what it could then have: no row, and the row's value in each cell.
	racy, deletes bool
	offered       []bool
}

// expectedRow is what the changes so far make of a key without a row.
type expectedRow struct {
	exists  bool
	version readback.Version
	// marksOlder is true if a soft delete has met the row that was found before any write of its key.
	marksOlder bool
	// cleared is true once a delete has removed any older row.
	cleared bool
	// isExpired is true if the row is older than expiresAfter.
	isExpired bool
	// cells and members say how each part compares with the row that was found.
	cells   []outcome
	members map[uint64]outcome
	// newest is the applied change with the newest record. stale is true if another came after it.
	newest *change
	stale  bool
}

func (f *fold) add(c *change) {
	f.observe(c)
	if f.expected.apply(c, f.row) && !c.later {
		f.last = c
	}
	if now := f.compare(); !c.later || now < f.best {
		f.best = now
	}
}

// observe notes what holds in any order of the changes.
func (f *fold) observe(c *change) {
	if !c.later && !slices.ContainsFunc(f.firsts, func(first *change) bool { return first.sequence() == c.sequence() }) {
		f.firsts = append(f.firsts, c)
	}
	f.racy = f.racy || c.later || c.Unordered || len(f.firsts) > 1
	f.deletes = f.deletes || c.Delete
	if f.row == nil {
		return
	}
	if c.Version != "" && !c.later && f.hasUnknownVersion() {
		f.reached = false // the row's version from before the audited changes may have held c back
	}
	f.reached = f.reached || c.reaches(f.row)
	f.ours = f.ours || f.row.names(c)
	if c.Delete {
		return
	}
	if f.offered == nil {
		f.offered = make([]bool, len(f.row.cells))
	}
	for i, cell := range c.Cells[:min(len(c.Cells), len(f.offered))] {
		f.offered[i] = f.offered[i] || (cell.Keeps && !c.SoftDelete) || f.row.matches(i, cell)
	}
}

// hasUnknownVersion reports whether all writes so far have kept the version of an older row, as
// snapshot events without a version do.
func (f *fold) hasUnknownVersion() bool {
	return f.expected.exists && f.expected.version == "" && !f.expected.cleared
}

// reaches tells whether a greater version of the row cannot explain a difference from a change.
func (c *change) reaches(row *storedRow) bool {
	if !c.SoftDelete || c.Version != "" {
		return c.Version == "" || c.Version == row.version || (c.Version > row.version && !c.Unordered)
	}
	// A soft delete without a version always applies, but only to the flag.
	for i, cell := range c.Cells {
		if !cell.Keeps && !row.matches(i, cell) {
			return true
		}
	}
	return false
}

// names reports whether the row says that the record of a change has written it.
func (s *storedRow) names(c *change) bool {
	return s.placed && s.stream == c.stream && s.offset == c.offset
}

func (s *storedRow) matches(i int, cell readback.Cell) bool {
	return cell.Open || (i < len(s.cells) && s.cells[i] == cell.Digest)
}

func (f *fold) compare() outcome {
	e := &f.expected
	worst := same
	switch {
	case f.row == nil && e.exists:
		return rowAbsent
	case f.row != nil && !e.exists && !e.marksOlder:
		return rowDeleted
	case e.stale:
		worst = overwritten
	}
	for _, o := range e.cells {
		worst = max(worst, o)
	}
	for _, o := range e.members {
		worst = max(worst, o)
	}
	return worst
}

// outcome needs a delivered change.
func (f *fold) outcome() outcome {
	o := f.best
	switch {
	case f.rows > 1:
		return rowRepeated
	case o == olderRow && f.ours && keepsAll(f.last):
		o = rowKept // no older row was there, or it would still name its own record
	case o.kind() == "":
		return o
	}
	switch {
	case f.racy && f.possible():
		return raced
	case f.row == nil || f.reached:
		return o
	case !f.ours:
		return olderRow
	case f.row.version > f.last.Version:
		return rowAhead
	}
	return o
}

// possible tells whether some choice of the changes may give what was found.
func (f *fold) possible() bool {
	if f.row == nil {
		return f.deletes
	}
	return f.offered != nil && !slices.Contains(f.offered, false)
}

func keepsAll(c *change) bool {
	replaces := func(cell readback.Cell) bool { return !cell.Keeps }
	return len(c.Cells) > 0 && len(c.Members) == 0 && !slices.ContainsFunc(c.Cells, replaces)
}

// apply tells whether a change has an effect. row may be nil.
func (e *expectedRow) apply(c *change, row *storedRow) bool {
	if (c.Version != "" && c.Version < e.version) || (e.exists && keepsAll(c)) {
		return false
	}
	if e.newest != nil && c.precedes(e.newest) {
		e.stale = true
	} else {
		e.newest = c
		e.stale = e.stale && slices.ContainsFunc(c.Cells, func(cell readback.Cell) bool { return cell.Keeps })
	}
	if c.Delete {
		*e = expectedRow{cleared: e.cleared || c.Version == "", newest: e.newest, stale: e.stale}
		return true
	}
	if c.SoftDelete && !e.exists {
		e.markOlder(c, row)
		return true
	}
	if e.isExpired { // the row may have been removed, so that this change has created it again
		e.excuseMismatches(lapsed)
	}
	e.isExpired = c.age == aging.Expired || (e.isExpired && c.age == aging.Unstated)
	if row != nil {
		e.write(c, row)
	}
	e.exists = true
	if c.Version != "" {
		e.version = c.Version
	}
	return true
}

// markOlder applies a soft delete that no audited write precedes. It has had an effect only if the
// key had an older row.
func (e *expectedRow) markOlder(c *change, row *storedRow) {
	if row == nil {
		return
	}
	e.marksOlder = true
	e.write(c, row)
	if c.Version != "" && c.Version <= row.version { // otherwise it has not met this row
		e.version = c.Version
	}
}

// precedes tells whether a change has an older record than one that was applied before it.
func (c *change) precedes(applied *change) bool {
	switch {
	case c.Version != "" && applied.Version != "" && c.Version > applied.Version:
		return false
	case c.stream == applied.stream:
		return c.letter && c.offset < applied.offset
	}
	return c.timestamp < applied.timestamp
}

func (e *expectedRow) write(c *change, row *storedRow) {
	if !e.exists {
		e.create(c, row)
	} else if c.Version != "" && !e.cleared {
		// An older row with a greater version may have held the earlier changes back.
		e.excuseMismatches(olderRow)
	}
	for i, cell := range c.Cells[:min(len(c.Cells), len(e.cells))] {
		if cell.Keeps {
			continue
		}
		e.cells[i] = rowChanged
		if row.matches(i, cell) {
			e.cells[i] = same
		}
	}
	for _, m := range c.Members {
		if row.member(m.Name) == m.Digest {
			delete(e.members, m.Name)
		} else {
			e.members[m.Name] = rowChanged
		}
	}
}

// excuseMismatches applies to the values that the changes so far have set.
func (e *expectedRow) excuseMismatches(as outcome) {
	for i, o := range e.cells {
		if o > unwritten {
			e.cells[i] = min(o, as)
		}
	}
	for name, o := range e.members {
		if o > unwritten {
			e.members[name] = min(o, as)
		}
	}
}

// create compares the parts that only a new row takes.
func (e *expectedRow) create(c *change, row *storedRow) {
	e.cells = make([]outcome, len(c.Cells))
	for i, cell := range c.Cells {
		switch {
		case row.matches(i, cell):
			e.cells[i] = same
		case cell.Unset:
			e.cells[i] = unwritten
		case e.cleared:
			e.cells[i] = rowKept
		default:
			e.cells[i] = olderRow
		}
	}
	e.members = map[uint64]outcome{}
	for _, m := range row.members {
		e.members[m.Name] = unwritten
	}
}

// member returns 0 if the row has none of that name.
func (s *storedRow) member(name uint64) uint64 {
	for _, m := range s.members {
		if m.Name == name {
			return m.Digest
		}
	}
	return 0
}
