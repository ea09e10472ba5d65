package audit

import (
	"cmp"
	"context"
	"slices"

	"forebay/internal/readback"
)

// directFold is a fold of Kafka's records, of which the sink may not have got all.
type directFold struct {
	fold
	// base is the first change on which the expected row depends. final is the last one before the
	// sink's position, with or without an effect.
	base, final *change
	// written is the last change with an effect, other than a soft delete.
	written *change
	// excuse is set if the sink was not to write one of the changes from base on.
	excuse doubt
	// hasLater is true if the key has a record after the sink's position.
	hasLater bool
}

func (f *directFold) add(c *change, excuse doubt) {
	f.fold.add(c)
	if c.later {
		f.hasLater = true
		return
	}
	if f.final != nil && f.final.stream != c.stream { // Kafka has no order between partitions
		f.racy = true
	}
	f.final = c
	if f.base == nil || (f.last == c && replacesAll(c)) {
		f.base = c
		f.excuse = doubt{}
	}
	if f.last == c {
		f.excuse = cmp.Or(f.excuse, excuse)
	}
	if f.last == c && !c.SoftDelete {
		f.written = c
	}
}

func replacesAll(c *change) bool {
	return !c.SoftDelete && len(c.Members) == 0 && !slices.ContainsFunc(c.Cells, func(cell readback.Cell) bool { return cell.Keeps })
}

// missed returns the change that explains a difference if the sink began after it, or nil.
func (f *directFold) missed() *change {
	switch {
	case f.row == nil:
		return f.written
	case f.rows == 1 && f.base != f.final:
		return f.base
	}
	return nil
}

func (k *directKeys) judgeAll(ctx context.Context) error {
	k.past = k.hasPast()
	k.compacted = k.mayBeCompacted()
	if err := k.foldAll(ctx); err != nil {
		return err
	}
	k.noteCount("Rows that are older than these offsets or keep older values, not compared", k.older)
	k.noteCount("Rows that also have values which no record of these offsets sets", k.unwritten)
	k.Older = k.older > 0
	// Only all keys together show where the sink began.
	return k.findings.Drain(ctx, func(it item) error {
		k.count(it)
		return nil
	})
}

func (k *directKeys) foldAll(ctx context.Context) error {
	step := k.audit.counter("comparing the rows of sink " + k.Sink)
	var f directFold
	add := func(it item) {
		step()
		if it.role == found {
			f.row = it.storedRow()
			f.rows++
		} else if sh := k.shares[it.stream]; it.offset >= sh.first {
			f.add(it.change(), sh.excuse(it.offset))
		}
	}
	return eachKey(ctx, k.items, add, func(hasAlike bool) error {
		err := k.judge(&f, hasAlike)
		f = directFold{}
		return err
	})
}

// judge counts one key, or adds it to the findings.
func (k *directKeys) judge(f *directFold, hasAlike bool) error {
	if f.last == nil {
		if f.row != nil && !f.hasLater {
			k.judgeStray(f)
		}
		return nil
	}
	o := f.outcome()
	if d := k.doubtOf(f, o, hasAlike); d != (doubt{}) {
		k.leaveUnproved(f.name(), d)
		return nil
	}
	switch o {
	case olderRow:
		k.older++
		return nil
	case unwritten:
		k.unwritten++
	}
	if sh := k.shares[f.final.stream]; f.row != nil && !f.racy && o.kind() == "" {
		sh.began = min(sh.began, f.final.offset)
	}
	return k.findings.Add(k.findingOf(f, o))
}

// doubtOf is zero for a key that is equal, differs or is left out.
func (k *directKeys) doubtOf(f *directFold, o outcome, hasAlike bool) doubt {
	switch {
	case o == same, o == unwritten:
	case o == rowRepeated && k.shares[f.last.stream].reused:
		return sharedDoubt()
	case o == rowRepeated:
	case f.excuse != doubt{}:
		return f.excuse
	case o == olderRow && (k.past || k.compacted):
	case o == olderRow:
		return o.doubt()
	case o == raced, o == overwritten, f.hasLater && k.compacted: // compaction may have taken the row's record
		return doubt{
			raced.doubt().what,
			"The order of a key's records is not certain between partitions, with a text as version, or while they are delivered.",
		}
	case hasAlike:
		return respelled.doubt()
	}
	return doubt{}
}

// judgeStray counts a row whose key no record has.
func (k *directKeys) judgeStray(f *directFold) {
	if !f.row.inRange && (f.row.named || k.past) {
		k.older += f.rows
		return
	}
	k.leaveUnproved(f.name(), doubt{
		"rows whose key no record has",
		"A row whose key no record has is another writer's, was left by an earlier mapping, or has missed a tombstone " +
			"that Kafka no longer has. Delete the wrong ones, because a backfill leaves them.",
	})
}

// findingOf has the outcome as its digest. The rest of a difference has the key's name, the record
// from which to mend it, and the record that the sink may have missed.
func (k *directKeys) findingOf(f *directFold, o outcome) item {
	it := item{stream: f.last.stream, offset: f.last.offset, timestamp: f.last.timestamp, digest: uint64(o)}
	if o.kind() == "" {
		return it
	}
	missed := f.missed()
	k.writer.text(f.name())
	k.writeSpot(f.base)
	k.writer.flags(missed != nil)
	if missed != nil {
		k.writeSpot(missed)
	}
	it.rest = k.writer.take()
	return it
}

func (k *directKeys) writeSpot(c *change) {
	k.writer.number(int(c.stream))
	k.writer.word(uint64(c.offset))
	k.writer.word(uint64(c.timestamp))
}

func (k *directKeys) readSpot(r *restReader) (at spot) {
	at.share = k.shares[r.number()]
	at.offset = int64(r.word())
	at.timestamp = int64(r.word())
	return at
}

// count takes a result of findingOf.
func (k *directKeys) count(it item) {
	kind := outcome(it.digest).kind()
	if kind == "" {
		k.equal()
		return
	}
	r := restReader{it.rest}
	name := r.text()
	base := k.readSpot(&r)
	var mayBeEarly bool
	r.flags(&mayBeEarly)
	if mayBeEarly {
		if missed := k.readSpot(&r); missed.offset < missed.share.began {
			k.lack.addEarly(missed)
			return
		}
	}
	k.differsAt(kind, spot{share: k.shares[it.stream], offset: it.offset, timestamp: it.timestamp})
	k.difference(kind).Keys.add(name)
	k.lack.add(base)
}
