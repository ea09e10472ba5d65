package audit

import (
	"context"
	"errors"
	"strings"

	"forebay/gateway/internal/delivery/aging"
	"forebay/internal/readback"
)

// keyComparison is the comparison for a destination that has one row for each key.
type keyComparison struct {
	*sinkCheck
	keyed readback.KeyedReader
	// origins has the shares by the names that rows give them, and nil for an ambiguous name.
	origins map[readback.Stream]*share
	// items sorts by key, and findings by the offset of each key's last record.
	items, findings *sorter
	// lookup is nil if all rows are read.
	lookup  *keyLookup
	changes readback.Outcome
	writer  restWriter
	// truncates has the applied truncates, and refusedUntil the timestamp of each table's last refused one.
	truncates    truncates
	refusedUntil map[readback.TableID]int64
	// clocks has the latest time of each sequence of changes. nth counts the changes.
	clocks map[uint32]int64
	nth    uint64
}

func newKeyComparison(s *sinkCheck, keyed readback.KeyedReader) *keyComparison {
	scratch := s.audit.scratch
	k := &keyComparison{
		sinkCheck: s, keyed: keyed, origins: map[readback.Stream]*share{}, clocks: map[uint32]int64{},
		truncates: truncates{}, refusedUntil: map[readback.TableID]int64{},
		items: scratch.newSorter(byKey), findings: scratch.newSorter(byOffset),
	}
	// Only a scan finds the rows that no record explains, and totals must be read at one moment.
	if s.abilities.FindKeyed != nil && s.audit.live != nil && !s.traits.Totals {
		k.lookup = newKeyLookup(s.abilities, scratch)
	}
	return k
}

func (k *keyComparison) close() {
	k.items.Close()
	k.findings.Close()
	if k.lookup != nil {
		k.lookup.locators.Close()
	}
}

func (k *keyComparison) try(ctx context.Context, g given) (role, error) {
	k.keyed.SetPlace(g.place)
	err := k.keyed.Try(ctx, g.Record, &k.changes)
	if k.noteIfRefusedTruncate(g) {
		k.changes.Writes = k.changes.Writes[:0]
		return refused, err
	}
	return roleOf(len(k.changes.Writes), k.changes.Refused != nil), err
}

func (k *keyComparison) expect(ctx context.Context, g given) error {
	fate, err := k.try(ctx, g)
	if err != nil {
		return err
	}
	k.hasFiltered = k.hasFiltered || (fate == filtered && !g.later)
	switch {
	case g.later:
	case g.isDeleted:
		k.excused.add(deletedRecord, 1)
	case fate == refused && g.age != aging.Expired:
		k.excused.add(k.whyRefused, 1)
	}
	if !g.letter && !g.later {
		k.noteOrigin(k.changes.Stream, g.share)
	}
	if fate == refused {
		return k.addUnwritten(ctx, g)
	}
	if len(k.changes.Writes) == 0 {
		return nil
	}
	g.share.noteTable(k.changes.Table)
	return k.addChanges(g)
}

// noteOrigin notes the name that rows give a share.
func (k *keyComparison) noteOrigin(name readback.Stream, sh *share) {
	if name == (readback.Stream{}) && len(k.changes.Writes) == 0 { // a record without a table has no name
		return
	}
	other, known := k.origins[name]
	if known && (other == sh || other == nil) {
		return
	}
	if known || (name.Topic == "" && len(k.topicsInLog()) > 1) {
		sh = nil
	}
	k.origins[cloneStream(name)] = sh
}

// addChanges adds the result of try. Changes of different sequences are merged by the time of their
// cut, or else by their timestamps. Within a sequence, that time must never decrease.
func (k *keyComparison) addChanges(g given) error {
	c := change{batch: g.batch, stream: g.share.number, offset: g.Offset, timestamp: g.Timestamp, letter: g.letter}
	c.later, c.certain, c.earlier = g.later, g.certain, g.earlier
	c.isDeleted, c.age = g.isDeleted, g.age
	c.source = k.missing.sourceOf(g.Record, &k.changes)
	at := g.Timestamp
	if k.knowsBatches {
		at = g.place.CutAt
	}
	at = max(at, k.clocks[c.sequence()])
	k.clocks[c.sequence()] = at
	c.at = at
	if w := readback.Truncation(&k.changes); w != nil {
		k.nth++
		c.effect, c.nth = effectOf(w), k.nth
		c.age, c.source = aging.Current, changeSource{}
		k.truncates.add(c)
		return nil
	}
	for i := range k.changes.Writes {
		w := &k.changes.Writes[i]
		if !k.audit.live.samples(w.Key) {
			continue
		}
		if k.lookup != nil && !g.later {
			if err := k.lookup.add(w); err != nil {
				return err
			}
		}
		c.effect, c.source.index = effectOf(w), i
		k.nth++
		c.nth = k.nth
		if err := k.items.Add(c.item(&k.writer)); err != nil {
			return err
		}
	}
	return nil
}

func (k *keyComparison) compare(ctx context.Context) error {
	if k.rewinding() { // keys go back and forth until it ends
		return errRewinding
	}
	if err := k.addParked(ctx); err != nil {
		return err
	}
	if k.traits.Totals {
		return k.compareTotals(ctx)
	}
	if err := k.scan(ctx); err != nil {
		return err
	}
	// The later records can only explain a mismatch, so without one their absence does no harm.
	incomplete := k.supplyLater(ctx, func(g given) error { return k.supply(ctx, g) })
	if endsAudit(ctx, incomplete) {
		return incomplete
	}
	if err := k.judgeAll(ctx); err != nil {
		return err
	}
	if len(k.Differences) > 0 {
		return incomplete
	}
	return nil
}

// supplyLater is [keySource.readLater] for a function that may call supply.
func (k *keyComparison) supplyLater(ctx context.Context, each func(given) error) error {
	err := k.source.readLater(ctx, each)
	return errors.Join(err, k.held.flush(ctx, k))
}

func (k *keyComparison) scan(ctx context.Context) error {
	defer k.audit.live.timeScan()()
	step := k.audit.counter("reading the rows of sink " + k.Sink)
	add := func(row *readback.KeyedRow) error {
		step()
		if ctx.Err() != nil || !k.audit.live.samples(row.Key) {
			return context.Cause(ctx)
		}
		stored := storedRow{name: nameOf(row), version: row.Version, cells: row.Cells, members: row.Members, totals: row.Totals, batch: row.Batch}
		stored.table, stored.key = *readback.TableOf(row), row.Key
		if row.Origin != nil {
			k.placeRow(&stored, row.Origin)
		}
		return k.items.Add(stored.item(&k.writer))
	}
	if k.lookup != nil && !k.lookup.needsScan {
		return k.lookup.find(ctx, add)
	}
	return k.keyed.ScanKeyed(ctx, add)
}

// placeRow finds out which record a row names.
func (k *keyComparison) placeRow(row *storedRow, named *readback.Origin) {
	sh, known := k.origins[named.Stream]
	if known && sh == nil {
		return
	}
	row.origin = k.source.originOf(sh, named)
	if sh != nil {
		row.placed = true
		row.stream = sh.number
		row.offset = named.Offset
	}
}

func nameOf(row *readback.KeyedRow) string {
	const maxName = 200
	if row.Name == nil {
		return ""
	}
	name := row.Name()
	if len(name) > maxName {
		return strings.ToValidUTF8(name[:maxName], "") + "…"
	}
	return name
}
