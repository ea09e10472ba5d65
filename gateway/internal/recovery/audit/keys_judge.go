package audit

import (
	"cmp"
	"context"
	"slices"

	"forebay/internal/readback"
)

// keyHistory is the fold of one key, and the changes on which its expected row depends. Those matter
// if the sink may not have got every record that the source supplies.
type keyHistory struct {
	fold
	// base is the first change on which the expected row depends. final is the last one that is not
	// later, with or without an effect.
	base, final *change
	// written is the last change with an effect, other than a soft delete.
	written *change
	// previous is the change after which the next truncates are inserted.
	previous *change
	// whyUnwritten is set if the sink was not to write one of the changes from base on.
	whyUnwritten reason
	// hasLater is true if the key has a record that was not delivered when the audit began.
	hasLater bool
	removal  keyRemoval
	// missing is nil outside a search for missing rows.
	missing *missingRecords
}

// takes reports whether a change belongs in the fold.
func (h *keyHistory) takes(c *change, sh *share) bool {
	h.missing.addChange(c, sh, h.row != nil)
	h.removal.observe(c)
	return !c.isDeleted && !c.source.isUnwritten
}

func (h *keyHistory) add(c *change, sh *share) {
	if !h.takes(c, sh) {
		return
	}
	if c.earlier && (h.final == nil || h.final.sequence() == c.sequence()) {
		return // its own lane has delivered the last change after it
	}
	h.fold.add(c)
	if c.later {
		h.hasLater = true
		return
	}
	h.final = c
	hadEffect := h.last == c
	if hadEffect {
		h.removal.apply(c)
	}
	if h.base == nil || (hadEffect && replacesAll(c)) {
		h.base = c
		h.whyUnwritten = noReason
	}
	if hadEffect {
		h.whyUnwritten = cmp.Or(h.whyUnwritten, sh.whyUnwritten(c.offset))
	}
	if hadEffect && !c.SoftDelete {
		h.written = c
	}
}

func replacesAll(c *change) bool {
	return !c.SoftDelete && len(c.Members) == 0 && !slices.ContainsFunc(c.Cells, func(cell readback.Cell) bool { return cell.Keeps })
}

// missed returns the change that explains a difference if the sink began after it, or nil.
func (h *keyHistory) missed() *change {
	switch {
	case h.row == nil:
		return h.written
	case h.rows == 1 && h.base != h.final:
		return h.base
	}
	return nil
}

func (h *keyHistory) name() string {
	if h.row == nil {
		return ""
	}
	return h.row.name
}

// judgeAll folds the items of each key, and then counts the findings in the order of their offsets.
// The second pass is needed because only all keys together show where the sink began.
func (k *keyComparison) judgeAll(ctx context.Context) error {
	step := k.audit.counter("comparing the rows of sink " + k.Sink)
	k.truncates.keepCompared(k)
	h := keyHistory{missing: k.missing}
	add := func(it item) {
		step()
		if it.role == found {
			h.row = it.storedRow()
			h.rows++
			h.ours = h.row.origin == audited
		} else if c, sh := it.change(), k.shares[it.stream]; c.later || c.source.isUnwritten || k.includes(sh, it) {
			k.addTruncates(&h, c)
			h.add(c, sh)
		}
	}
	err := eachKey(ctx, k.items, add, func(hasAlike bool) error {
		k.addTruncates(&h, nil)
		k.truncateStray(&h)
		err := cmp.Or(k.missing.endKey(&h, hasAlike), k.judge(&h, hasAlike))
		h = keyHistory{missing: k.missing}
		return err
	})
	if err != nil {
		return err
	}
	return k.countFindings(ctx)
}

func (k *keyComparison) countFindings(ctx context.Context) error {
	return k.findings.Drain(ctx, func(it item) error {
		k.count(it)
		return nil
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

// judge excuses one key, or adds it to the findings. hasAlike is true if the destination may take
// another key for the same.
func (k *keyComparison) judge(h *keyHistory, hasAlike bool) error {
	if h.last == nil {
		k.judgeUnwritten(h, hasAlike)
		return nil
	}
	o := h.outcome()
	if why := k.reasonFor(h, o, hasAlike); why != noReason {
		k.excused.addKey(why, h.name())
		return nil
	}
	if o == unwritten {
		k.excused.add(othersValues, 1)
	}
	if o.kind() != "" {
		k.source.noteDamagedKey(h)
	} else if sh := k.shares[h.final.stream]; h.row != nil && !h.racy {
		sh.began = min(sh.began, h.final.offset)
	}
	return k.findings.Add(k.findingOf(h, o, h.missed()))
}

// judgeUnwritten takes a key that no compared record has changed.
func (k *keyComparison) judgeUnwritten(h *keyHistory, hasAlike bool) {
	switch {
	case h.row == nil, h.hasLater: // its first record came during the audit
	case h.removal.wasDeleted && h.removal.hasEarlier: // another lane may have written the row since
	case h.removal.wasDeleted:
		k.excused.addKey(deletedButPresent, h.name())
	default:
		k.judgeStray(h, hasAlike)
	}
}

// reasonFor returns noReason for a key that is equal or differs.
func (k *keyComparison) reasonFor(h *keyHistory, o outcome, hasAlike bool) reason {
	mayBeOlder := (k.holes || k.expectsOlderRows()) && !k.remapped
	removed := h.removal.excuse(o, k.built.Repair.Table != nil)
	switch {
	case removed != noReason:
		return removed
	case o == unwritten && k.remapped:
		return unsetValues
	case o == same, o == unwritten:
		return noReason
	case o == rowRepeated && !k.knowsBatches && k.shares[h.last.stream].reused:
		return sharedOffset // without its batch, a generated id is only the offset
	case o == rowRepeated:
		return noReason
	case h.whyUnwritten != noReason:
		return h.whyUnwritten
	case o == rowAbsent && k.precedesRefusedTruncate(h.last):
		return truncatedByHand
	case o == olderRow && mayBeOlder:
		return olderKey
	case o == olderRow:
		return keptValues
	case o == overwritten && k.knowsBatches:
		return olderCameLast
	case o == overwritten, o == raced:
		return uncertainOrder
	case h.hasLater && k.holes: // the record that wrote the row may be gone
		return uncertainOrder
	case hasAlike:
		return similarKey
	}
	return noReason
}

// judgeStray counts a row whose key no compared record has.
func (k *keyComparison) judgeStray(h *keyHistory, hasAlike bool) {
	row := h.row
	mayBeOlder := row.origin == unnamed && k.expectsOlderRows() && !k.remapped
	switch {
	case k.batches[row.batch]:
		k.unknown(row.batch, h.rows)
		k.difference(Unknown).Keys.add(row.name)
	case row.batch.Seq > 0:
		k.excused.add(outsideRange, h.rows)
	case row.origin == audited && k.remapped && !hasAlike:
		d := k.difference(Unknown)
		d.Count += h.rows
		d.Keys.add(row.name)
	case row.origin == outside, mayBeOlder:
		k.excused.add(olderKey, h.rows)
	case k.takenOver && row.origin == unnamed:
		k.excused.addKey(strayOrOlderKey, row.name)
	default:
		k.excused.addKey(strayKey, row.name)
	}
}

// findingOf has the outcome as its digest. The rest of a difference has the key's name, and the
// record that the sink may have missed.
func (k *keyComparison) findingOf(h *keyHistory, o outcome, missed *change) item {
	it := item{stream: h.last.stream, offset: h.last.offset, digest: uint64(o)}
	if o.kind() == "" {
		return it
	}
	k.writer.text(h.name())
	k.writer.flags(missed != nil)
	if missed != nil {
		k.writer.number(int(missed.stream))
		k.writer.word(uint64(missed.offset))
		k.writer.word(uint64(missed.timestamp))
	}
	it.rest = k.writer.take()
	return it
}

// count takes a result of findingOf.
func (k *keyComparison) count(it item) {
	kind := outcome(it.digest).kind()
	if kind == "" {
		k.equal()
		return
	}
	r := restReader{it.rest}
	name := r.text()
	var mayHaveMissed bool
	r.flags(&mayHaveMissed)
	if mayHaveMissed {
		missed := spot{share: k.shares[r.number()], offset: int64(r.word()), timestamp: int64(r.word())}
		if k.excuseIfEarly(missed) {
			return
		}
	}
	k.differs(kind, k.shares[it.stream].partition, it.offset)
	k.difference(kind).Keys.add(name)
}
