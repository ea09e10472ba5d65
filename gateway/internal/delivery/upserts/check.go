package upserts

import (
	"cmp"
	"context"
	"strings"
	"time"

	"forebay/internal/base/extsort"
	"forebay/internal/readback"
	"forebay/internal/record"
)

// maxNote bounds an example, in bytes.
const maxNote = 300

// foreignMark separates the name of a stored row from that of its foreign column.
const foreignMark = "\x00foreign\x00"

// Cases counts one kind of finding.
type Cases struct {
	Count   int64
	Example string
}

// Add counts further cases.
func (c *Cases) Add(n int64, example string) {
	if c.Count == 0 && n > 0 {
		c.Example = example
	}
	c.Count += n
}

// Moves says when keys have moved from one lane to another, by the timestamps of their records.
type Moves struct {
	// lastOld is the newest timestamp in a lane that its key has left. firstNew is the oldest one in a lane
	// in which its key has ended up. Both are zero until isSet is true.
	lastOld, firstNew int64
	isSet             bool
}

func (m *Moves) add(lastOld, firstNew int64) {
	if m.isSet {
		lastOld, firstNew = max(lastOld, m.lastOld), min(firstNew, m.firstNew)
	}
	*m = Moves{lastOld: lastOld, firstNew: firstNew, isSet: true}
}

// Time returns a time that separates the keys' old lanes from their last ones, or zero if there is none.
func (m Moves) Time() time.Time {
	if !m.isSet || m.lastOld >= m.firstNew {
		return time.Time{}
	}
	return time.UnixMilli(m.lastOld + 1).UTC()
}

// Findings is what a rewind of a table with keys would get wrong.
type Findings struct {
	// Refused has the Failing writes whose key has no later one.
	Refused Cases
	// Split counts the keys whose records would race in several lanes. SplitUntil has for each lane
	// the batch after the last one with an older record of such a key.
	Split      int64
	SplitUntil map[uint32]uint64
	// Moves covers all keys with records in several lanes, whether or not those would race.
	Moves Moves
	// Stale has the rows that the range has written, and that it would not replace.
	Stale Cases
	// Overwritten has the rows that the range has written over an earlier record which should win.
	Overwritten Cases
	// Ahead has other rows whose version is greater than that of any record of their key.
	Ahead Cases
	// Unexplained has other rows whose key no record of the log gives.
	Unexplained Cases
	// Reset has the rows in which the range would overwrite a value that no record has.
	Reset Cases
	// Truncated has the rows that a truncate in the range deletes, because it follows their last records.
	Truncated Cases
	// Erased has the other rows in which that truncate deletes data that no later record restores.
	Erased Cases
	// Blocking has the rows of the range that hold a unique value when another key needs it.
	// BlockingOlder has all other such rows.
	Blocking, BlockingOlder Cases
	// Duplicates counts the keys whose last record has the unique value of another key's last.
	Duplicates int64
	// Partial counts the keys of which every write needs the stored row. Rowless counts those of
	// them that have none.
	Partial, Rowless int64
	// HeldBack counts the stored keys whose newest version sets only some columns.
	HeldBack int64
}

// Check compares the writes of all lanes with the stored rows.
type Check struct {
	items     *extsort.Sorter[item]
	truncates truncates
}

// NewCheck returns a check whose temporary file lies in dir.
func NewCheck(dir string) *Check { return &Check{newSorter(dir, writesThenRows), truncates{}} }

func writesThenRows(a, b item) int {
	switch {
	case a.Key.Digest != b.Key.Digest:
		return cmp.Compare(a.Key.Digest, b.Key.Digest)
	case a.isStored() || b.isStored():
		return cmp.Compare(a.role, b.role)
	}
	return cmp.Or(cmp.Compare(a.Exact, b.Exact), a.compare(b.Place))
}

// Close frees the check's file.
func (c *Check) Close() {
	c.items.Close()
	clear(c.truncates)
}

// Add takes the writes of one record. reason is for the role Failing.
func (c *Check) Add(writes []readback.Write, at Place, role Role, reason string) error {
	for i, w := range writes {
		at.Row = uint32(i)
		it := item{Write: w, Place: at, role: role, note: record.Shorten(reason, maxNote)}
		if w.Is(readback.Truncates) {
			if role != Later {
				c.truncates.note(it)
			}
		} else if err := c.items.Add(it); err != nil {
			return err
		}
	}
	return nil
}

// AddStored takes a row of the table. byRange says that it names a record of the range.
func (c *Check) AddStored(row *readback.KeyedRow, unique []readback.UniqueValue, byRange bool) error {
	it := item{Write: readback.Write{Key: row.Key, Version: row.Version, Unique: unique}, role: stored}
	*readback.TableOf(&it.Write) = *readback.TableOf(row)
	it.note = record.Shorten(record.Private(row.Name()), maxNote)
	if row.Foreign != "" {
		it.note += foreignMark + record.Shorten(row.Foreign, maxNote)
	}
	if byRange {
		it.role = storedByRange
	}
	return c.items.Add(it)
}

// Findings evaluates all that has been added so far.
func (c *Check) Findings(ctx context.Context) (Findings, error) {
	found := Findings{SplitUntil: map[uint32]uint64{}}
	var previous item
	var key keyHistory
	var row rowHistory
	var isTruncated bool // a truncate follows one of the row's writes
	unique := newUniqueCheck(c.items.Dir)
	defer unique.items.Close()
	endRow := func() error {
		key.end(&found)
		row.end(&found)
		isTruncated = false
		return unique.endKey()
	}
	err := c.items.Scan(ctx, func(it item) error {
		if it.Key.Digest != previous.Key.Digest {
			if err := endRow(); err != nil {
				return err
			}
		} else if it.Exact != previous.Exact {
			key.end(&found)
		}
		previous = it
		if it.isStored() {
			var column string
			it.note, column, _ = strings.Cut(it.note, foreignMark)
			if c.truncates.empties(&it) {
				row.judgeEmptied(it, column, isTruncated, &found)
				return nil
			}
			if column != "" && row.isLastWritten() {
				found.Reset.Add(1, "column "+column+" of "+it.note)
			}
			row.judge(it, &found)
			return unique.addStored(it)
		}
		if c.truncates.erases(&it) {
			isTruncated = true
			return nil
		}
		key.add(it)
		row.add(it)
		unique.addWrite(it)
		return nil
	})
	if err == nil {
		err = endRow()
	}
	if err == nil {
		err = unique.conclude(ctx, &found)
	}
	return found, err
}
