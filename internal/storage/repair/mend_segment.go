package repair

import (
	"cmp"
	"slices"

	"forebay/internal/storage/logfile"
)

// segmentMender is the policy of Mend, for one segment. Its sources give only entries that are
// committed or vouched for. So a source may overrule the log where the two differ.
type segmentMender struct {
	*mender
	// required is the last entry that the segment must hold. Later entries are needed only until
	// they cover the unreadable bytes.
	required uint64
	// conflict is the first entry from which this log differs from a committed one, or 0.
	conflict uint64
	// differs is the latest difference between this log and a source.
	differs *DifferentError
	// agreed holds the indexes whose previous entry is the same here and in a source.
	agreed map[uint64]bool
	// unproven says that a source's entries were left out, because it lacked the entry before
	// them.
	unproven bool
	// exports maps each fetched export to its source.
	exports map[*Export]int
}

func (m *segmentMender) closeExports() {
	for x := range m.exports {
		_ = x.Close() // it is only a temporary copy
	}
}

// bound implements policy.
func (m *segmentMender) bound(d *draft) error {
	if d.tail {
		clean := len(d.lacking(d.frames)) == 0 && (d.found == nil || d.wholeEnd >= d.found.Size)
		if m.endUnknown && !clean {
			return ErrNoEnd
		}
		var err error
		if d.last, err = m.tailEnd(d); err != nil {
			return err
		}
		d.dropTorn(d.last)
	}
	m.required = max(d.synced, d.lastIndex())
	d.pad(d.last)
	for i := range d.frames {
		if index := d.first + uint64(i); m.distrusted(index, index) {
			d.frames[i], d.unchecked = frameRef{}, true
		}
	}
	return nil
}

// tailEnd returns the entry that the last segment may have to reach. Unreadable bytes above the
// synced entries may have been acknowledged, too, so the leader is asked. Readable bytes there
// that are not whole are a torn tail.
func (m *segmentMender) tailEnd(d *draft) (uint64, error) {
	if !d.endUnreadable() {
		return d.synced, nil
	}
	leader, ok := m.leader()
	if !ok {
		return 0, ErrNoEnd
	}
	// At most this many entries begin in the lost bytes. trimToFit drops the excess once their
	// sizes are known.
	lost := uint64(max(d.unreadableEnd-d.wholeEnd, 0) + logfile.HeaderSize)
	most := d.lastIndex() + lost/uint64(logfile.DiskSize(0))
	return max(d.synced, min(leader.Committed, most)), nil
}

// trimToFit drops the optional entries that begin after the unreadable bytes. It also returns how
// many of those bytes are not covered yet.
func (m *segmentMender) trimToFit(d *draft, frames []frameRef) ([]frameRef, int64) {
	at := int64(0)
	for i, ref := range frames {
		if at >= d.unreadableEnd && d.first+uint64(i) > m.required {
			return frames[:i], 0
		}
		if !ref.missing() && ref.from == nil {
			at = ref.off
		}
		at += int64(ref.size)
	}
	return frames, d.unreadableEnd - at
}

// fill implements policy. Once any entry is lacking, Mend will change nothing, so no later segment
// is worth staging.
func (m *segmentMender) fill(d *draft) (bool, error) {
	err := cmp.Or(m.askSources(d), m.systemErr)
	return len(m.out.Lacking) == 0, err
}

// askSources asks each source in turn for the entries that are still missing. If the result
// contradicts the log, it asks again in another order. A source that sent a wrong entry then comes
// later, and supplies fewer entries.
func (m *segmentMender) askSources(d *draft) error {
	var frames []frameRef
	for turn := range max(m.cfg.Sources, 1) {
		frames = slices.Clone(d.frames)
		for n := range m.cfg.Sources {
			if len(d.lacking(frames)) == 0 {
				break
			}
			if err := m.ask(d, frames, (turn+n)%m.cfg.Sources); err != nil {
				return err
			}
			frames, _ = m.trimToFit(d, frames)
		}
		if len(d.lacking(frames)) > 0 {
			if m.unproven && turn == 0 {
				continue // a later source may have proved the entry that an earlier one lacked
			}
			break
		}
		if d.check(frames) == nil {
			d.frames = frames
			return nil
		}
	}
	if lacking := d.lacking(frames); len(lacking) > 0 {
		return m.resolveLacking(d, frames, lacking)
	}
	return m.resolveDifferent(d, frames)
}

// resolveLacking handles entries that no source gave. The log ends before them if they were never
// committed: a committed entry contradicts them, or the leader's log ends earlier. The log begins
// after them if the leader has released them.
func (m *segmentMender) resolveLacking(d *draft, frames []frameRef, lacking []Run) error {
	first, last, snap := lacking[0].First, lacking[len(lacking)-1].Last, m.cfg.SnapshotIndex
	if first == m.conflict && first > snap {
		m.endBefore(d, frames, first)
		return nil
	}
	leader, ok := m.leader()
	switch {
	case ok && leader.Last < first && first > snap:
		m.endBefore(d, frames, first)
	case ok && last < leader.First && last <= snap:
		m.beginAt(d, frames, last+1)
	case m.differs != nil:
		return m.differs
	default:
		m.out.Lacking = lacking
	}
	return nil
}

// resolveDifferent handles a segment that differs from its seal or mark after committed entries
// were put in. The old entries were never committed, so the new ones stay. The log ends where
// terms would fall.
func (m *segmentMender) resolveDifferent(d *draft, frames []frameRef) error {
	var term uint64
	for i, ref := range frames {
		index := d.first + uint64(i)
		if index <= m.cfg.SnapshotIndex && (ref.from != nil || ref.term < term) {
			return d.check(frames) // this entry was applied here, so it was committed
		}
		if ref.term < term {
			m.endBefore(d, frames, index)
			return nil
		}
		term = ref.term
	}
	d.frames, d.unchecked = frames, true
	return nil
}

// endBefore makes the log end before entry index.
func (m *segmentMender) endBefore(d *draft, frames []frameRef, index uint64) {
	d.frames, m.out.Cut = frames[:index-d.first], index
}

// beginAt makes the log begin with entry index, and forgets the work on earlier segments.
func (m *segmentMender) beginAt(d *draft, frames []frameRef, index uint64) {
	m.changed, m.out.Begins = true, index
	m.seals, m.replace, m.out.Segments, m.out.Entries = nil, nil, nil, 0
	clear(m.out.Given)
	d.frames, d.first = frames[index-d.first:], index
	d.found = nil // no file has the new name yet
	m.s.Manifest.First, m.s.Manifest.PrevIndex, m.s.Manifest.PrevTerm = index, 0, 0
}

// accept implements policy. It notes the segment's seal for the new manifest.
func (m *segmentMender) accept(d *draft) bool {
	if len(d.frames) == 0 && d.first > d.last && !d.tail {
		return false // the whole segment is released
	}
	sl := logfile.Seal{First: d.first, Last: d.lastIndex()}
	same := d.found != nil
	for _, ref := range d.frames {
		same = same && ref.from == nil && ref.off == sl.Size
		sl.Size, sl.Chain = sl.Size+int64(ref.size), logfile.Chain(sl.Chain, ref.crc)
		m.last = ref
	}
	m.seals = append(m.seals, sl)
	// Entries above the mark may be only in the page cache. The new mark will cover them, so a
	// last segment with such entries is written again.
	if same && d.found.Size == sl.Size && (!d.tail || sl.Last <= m.s.Synced) {
		return false
	}
	// A torn tail alone needs no swap, because the next open cuts it. An unreadable tail needs
	// one, because the next open would call it damage.
	if !same || d.unreadableEnd > 0 || m.out.Cut > 0 || !d.tail {
		m.changed = true
	}
	for _, ref := range d.frames {
		if ref.from != nil {
			m.out.Given[m.exports[ref.from]]++
		}
	}
	return true
}
