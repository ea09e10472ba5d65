package audit

import (
	"context"
	"fmt"
	"slices"

	"forebay/gateway/internal/delivery/aging"
	"forebay/gateway/internal/delivery/deletions"
	"forebay/internal/readback"
	"forebay/internal/record"
)

// missingRecords collects the records of one check whose rows are missing. Its methods do nothing if
// it is nil.
type missingRecords struct {
	*search
	check *sinkCheck
	// candidates has an item for each write of a missing key, or for each record of a missing offset.
	// The digest is the record's hash.
	candidates *sorter
	writer     restWriter
	// unclear counts the offsets or keys that lack a row, but cannot be attributed to whole records.
	unclear int64
	key     missingKey
	// trial finds the keys of refused records. It is nil until it is needed.
	trial   readback.Trial
	outcome readback.Outcome
	// failure is an error of the sorter, in a caller that cannot return one.
	failure error
}

// changeSource describes the record of a change.
type changeSource struct {
	hash deletions.Hash
	// writes counts the record's changes, and is 0 for a truncate. index numbers this change among them.
	writes, index int
	// isUnwritten is true if the sink has refused the record, or would refuse it.
	isUnwritten bool
}

// missingKey follows whether the current key should have a row, as long as none was found.
type missingKey struct {
	// written is the last change that has written the row, or nil if the row should not exist.
	written *change
	version readback.Version
	changes []candidate
}

// candidate is a record that is omitted if all of its writes are candidates.
type candidate struct {
	stream uint32
	offset int64
	changeSource
}

func (m *missingRecords) close() {
	if m == nil {
		return
	}
	m.candidates.Close()
	if m.trial != nil {
		m.trial.Close()
	}
}

// hashText returns the rest for the items of a record that is compared by offset.
func (m *missingRecords) hashText(rec *record.Record) string {
	if m == nil {
		return ""
	}
	m.writer.number(int(m.hasher.Of(rec)))
	return m.writer.take()
}

func (m *missingRecords) sourceOf(rec *record.Record, o *readback.Outcome) changeSource {
	if m == nil {
		return changeSource{}
	}
	return changeSource{hash: m.hasher.Of(rec), writes: len(o.Writes)}
}

// add takes the record that has last written the missing row, which shows whether the sink had begun.
func (m *missingRecords) add(c candidate, stream uint32, offset int64) error {
	m.writer.number(c.writes)
	m.writer.number(c.index)
	m.writer.number(int(stream))
	m.writer.word(uint64(offset))
	return m.candidates.Add(item{stream: c.stream, offset: c.offset, digest: uint64(c.hash), rest: m.writer.take()})
}

// addOffset takes an offset with too few rows. If the offset was reused, it has several records.
func (m *missingRecords) addOffset(sh *share, g *group) {
	if m == nil || sh.whyUnwritten(g.offset) != noReason {
		return
	}
	var isListed bool
	for _, it := range g.hashed {
		hasRow := func(other item) bool { return other.rest == it.rest && slices.Contains(g.stored, other.digest) }
		if g.strange > 0 || slices.ContainsFunc(g.hashed, hasRow) {
			continue
		}
		isListed = true
		r := restReader{it.rest}
		c := candidate{sh.number, g.offset, changeSource{hash: deletions.Hash(r.number()), writes: 1}}
		if err := m.add(c, sh.number, g.offset); err != nil {
			m.failure = err
		}
	}
	if !isListed {
		m.unclear++
	}
}

// addChange takes every change of the current key, in order.
func (m *missingRecords) addChange(c *change, sh *share, hasRow bool) {
	if m == nil || hasRow || c.later || c.isDeleted {
		return
	}
	k := &m.key
	if c.source.writes > 0 && len(k.changes) <= deletions.MaxRecords {
		k.changes = append(k.changes, candidate{c.stream, c.offset, c.source})
	}
	isHeldBack := c.Version != "" && c.Version < k.version
	if c.source.isUnwritten || sh.whyUnwritten(c.offset) != noReason || isHeldBack || c.SoftDelete {
		return
	}
	k.written, k.version = c, c.Version
	if c.Delete {
		k.written, k.version = nil, ""
	}
}

// endKey lists all records of a key whose row is missing, so that no older one can restore the row.
func (m *missingRecords) endKey(h *keyHistory, hasAlike bool) error {
	if m == nil {
		return nil
	}
	k := m.key
	m.key = missingKey{changes: k.changes[:0]}
	switch {
	case k.written == nil, h.removal.age == aging.Expired:
		return nil
	case hasAlike:
		m.unclear++
		return nil
	}
	for _, c := range k.changes {
		if err := m.add(c, k.written.stream, k.written.offset); err != nil {
			return err
		}
	}
	return nil
}

// addUnwritten notes the keys of a record that the sink has not written, because a redrive or a rewind
// may still deliver it.
func (s *sinkCheck) addUnwritten(ctx context.Context, g given) (err error) {
	k, isKeyed := s.comparison.(*keyComparison)
	m := s.missing
	if m == nil || !isKeyed || g.later || g.isDeleted {
		return nil
	}
	var evaluator readback.Evaluator = k.keyed
	if table := s.built.Repair.Table; table != nil { // only a trial knows the keys of a refused record
		if m.trial == nil {
			if m.trial, err = table.Trial(ctx); err != nil {
				return err
			}
		}
		evaluator = m.trial
	}
	k.keyed.SetPlace(g.place)
	if err := evaluator.Try(s.built.Delivery.WithTopics(ctx), g.Record, &m.outcome); err != nil || readback.IsTruncate(&m.outcome) {
		return err
	}
	c := change{stream: g.share.number, offset: g.Offset, source: m.sourceOf(g.Record, &m.outcome)}
	c.source.isUnwritten = true
	for i := range m.outcome.Writes {
		c.source.index = i
		c.Key, c.Table = m.outcome.Writes[i].Key, *readback.TableOf(&m.outcome.Writes[i])
		if err := k.items.Add(c.item(&k.writer)); err != nil {
			return err
		}
	}
	return nil
}

// addParked covers the parked records whose batches have left the log. It is needed only once.
func (k *keyComparison) addParked(ctx context.Context) error {
	source, isLog := k.source.(*logSource)
	if k.missing == nil || !isLog {
		return nil
	}
	for lane, v := range k.audit.views {
		reader := v.newReader()
		defer reader.Close()
		for _, ref := range v.Parked() {
			if ref.Sink != k.Sink || k.batches[ref.Batch] {
				continue
			}
			_, rec, err := reader.ReadParked(ctx, ref.ID)
			if err != nil {
				return fmt.Errorf("reading a parked record: %w", err)
			}
			g := given{Record: rec, share: source.shareOf(uint32(lane), rec), isDeleted: k.removals.deleted[lane].Has(rec)}
			if err := k.addUnwritten(ctx, g); err != nil {
				return err
			}
		}
	}
	return nil
}
