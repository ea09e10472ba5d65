package audit

import (
	"context"
	"slices"

	"forebay/internal/readback"
)

// doubt says why a key or a record is neither equal nor different, with a note for the operator.
type doubt struct{ what, note string }

func (o outcome) doubt() doubt {
	return [...]doubt{
		unwritten: {
			"rows with values that no record sets",
			"A value that no record sets is older, another writer's, or left by an earlier mapping. A rewind does not remove it.",
		},
		olderRow: {
			"rows that keep other values than their records have",
			"A row keeps its values if its version is greater, or by ignoreDuplicates or preserve. " +
				"If a mistake wrote them, a rewind corrects the row only once it is deleted or its version is lowered.",
		},
		overwritten: {
			"keys whose older record came last",
			"A redriven record, or one of another partition, came after a newer one of its key. Send the newer one again.",
		},
		raced: {
			"keys whose records have no certain order",
			"The order of a key's records is not certain between lanes, with a text as version, or while they are delivered.",
		},
		respelled: {
			"keys that the destination may take for others",
			"Keys that differ only in case, accents or spaces may share a row. So may those of a type that the server rewrites.",
		},
	}[o]
}

// judgeAll folds the items of each key, and counts the outcomes in the order of their offsets.
func (k *keyCheck) judgeAll(ctx context.Context) error {
	if err := k.foldAll(ctx); err != nil {
		return err
	}
	k.noteCount("Rows that are older than these batches or keep older values, not compared", k.older)
	k.noteCount("Rows that also have values which no record of these batches sets", k.unwritten)
	k.Older = k.older > 0
	return k.outcomes.Drain(ctx, func(it item) error {
		if kind := outcome(it.digest).kind(); kind != "" {
			k.differs(kind, k.streams[it.stream].partition, it.offset)
		} else {
			k.equal()
		}
		return nil
	})
}

func (k *keyCheck) foldAll(ctx context.Context) error {
	step := k.audit.counter("comparing the rows of sink " + k.Sink)
	var f fold
	add := func(it item) {
		step()
		if it.role == found {
			f.row = it.storedRow()
			f.rows++
			f.ours = f.row.inRange && k.offsetIsUnique(f.row)
		} else if c := it.change(); c.later || k.batches[c.batch] {
			f.add(c)
		}
	}
	return eachKey(ctx, k.items, add, func(hasAlike bool) error {
		err := k.judge(&f, hasAlike)
		f = fold{}
		return err
	})
}

// eachKey drains a sorter that sorts by key. It calls end before the first key and after each.
// hasAlike is true if another key has the same digest.
func eachKey(ctx context.Context, items *sorter, add func(item), end func(hasAlike bool) error) error {
	var current readback.Key
	var followsAlike bool
	err := items.Drain(ctx, func(it item) error {
		if key := it.key(); key != current {
			alike := key.Digest == current.Digest
			if err := end(followsAlike || alike); err != nil {
				return err
			}
			current = key
			followsAlike = alike
		}
		add(it)
		return nil
	})
	if err != nil {
		return err
	}
	return end(followsAlike)
}

// judge counts one key. hasAlike is true if the destination may take another one for the same.
func (k *keyCheck) judge(f *fold, hasAlike bool) error {
	if f.last == nil {
		if f.row != nil && !f.racy { // otherwise its first record came during the audit
			k.judgeStray(f, hasAlike)
		}
		return nil
	}
	o := f.outcome()
	if hasAlike && o.kind() != "" {
		o = respelled
	}
	switch {
	case o == same:
	case o == unwritten && !k.remapped:
		k.unwritten++
	case o == olderRow && !k.remapped && k.expectsOlderRows():
		k.older++
		return nil
	case o.kind() == "":
		k.leaveUnproved(f.name(), o.doubt())
		return nil
	default:
		k.difference(o.kind()).Keys.add(f.name())
		for _, c := range f.firsts {
			k.damage.add(c.batch)
		}
	}
	return k.outcomes.Add(item{stream: f.last.stream, offset: f.last.offset, digest: uint64(o)})
}

// judgeStray counts a row whose key no audited record has.
func (k *keyCheck) judgeStray(f *fold, hasAlike bool) {
	row := f.row
	switch {
	case k.batches[row.batch]:
		k.unknown(row.batch, f.rows)
		k.difference(Unknown).Keys.add(row.name)
	case row.batch.Seq > 0:
	case f.ours && k.remapped && !hasAlike:
		d := k.difference(Unknown)
		d.Count += f.rows
		d.Keys.add(row.name)
	case k.expectsOlderRows() && ((row.named && !row.inRange) || (!f.ours && !k.remapped)):
		k.older += f.rows
	default:
		k.leaveUnproved(f.name(), doubt{
			"rows whose key no record has",
			"A row whose key no record has is older, another writer's, or left by an earlier mapping or filter. " +
				"Delete the wrong ones, because a rewind leaves them.",
		})
	}
}

// offsetIsUnique tells whether only one record has ever had the origin of a row.
func (k *keyCheck) offsetIsUnique(row *storedRow) bool {
	st := &k.streams[row.stream]
	lane := st.firstBatch.Lane
	if k.audit.mayShareOffsets(lane, st.Topic) {
		return false
	}
	return !k.expectsOlderRows() || k.audit.history.readings(lane, st.partition, row.offset) == 1
}

func (c *Check) leaveUnproved(key string, d doubt) {
	u := c.unproved(d.what)
	u.Count++
	u.Keys.add(key)
	if !slices.Contains(c.Notes, d.note) {
		c.Notes = append(c.Notes, d.note)
	}
}

func (f *fold) name() string {
	if f.row == nil {
		return ""
	}
	return f.row.name
}
