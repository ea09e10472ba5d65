package repair

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"forebay/internal/base/advice"
	"forebay/internal/storage/logfile"
)

// Lost is a run of entries that a log lacks.
//
// If the entry before the lost ones is above the newest snapshot, the run begins with that entry.
// The log still has it, and checks that the other log has the same one.
type Lost struct {
	Run
	// Known and KnownCRC name an entry at or after Last whose checksum this log knows. By Raft's
	// log matching, a log with the same entry has the same entries before it, committed or not.
	// Known is 0 if there is no such entry.
	Known    uint64
	KnownCRC uint32
	// Bytes is 0 if the whole run is lost. Otherwise the log has lost that many bytes at its end,
	// and the run is the most that they can have held. Entries up to Sure are lost in any case. A
	// later entry is lost only if the entries before it in the run take fewer than Bytes. Sure
	// keeps its name because it is part of the released API of package wal.
	Bytes int64
	Sure  uint64
}

// Mending tells Mend what is known of the log, and where to get entries.
type Mending struct {
	// SnapshotIndex, SnapshotTerm and SnapshotTaken are those of wal.Config.
	SnapshotIndex, SnapshotTerm uint64
	SnapshotTaken               bool
	// Damage is the known damage. Mend reads the segments that it names and those that wal.Open
	// reads. Without Damage it reads all segments.
	Damage []*logfile.CorruptError
	// Distrust lists entries that are whole, but differ from those of the other copies.
	Distrust []Run

	// Sources is the number of other copies.
	Sources int
	// Fetch writes an export of the lost entries that source n has. Each entry must be committed,
	// or vouched for by Lost.Known. After an error Mend ignores the export and asks the next
	// source.
	Fetch func(ctx context.Context, n int, lost []Lost, to io.Writer) error
	// Leader asks the leader for the extent of its log. It returns false if there is no leader.
	Leader func(ctx context.Context) (Extent, bool)
	// At names the directory that keeps the replaced files.
	At time.Time
}

// Extent is the range of a leader's log. Entries before First are released. Entries after Last
// were never committed, and never will be.
type Extent struct{ First, Committed, Last uint64 }

// Mended is the result of Mend.
type Mended struct {
	// Entries counts the entries that were put in. Segments names the segments that were replaced.
	Entries  uint64
	Segments []uint64
	// Given counts those entries by source.
	Given []uint64
	// Cut is the first entry of an uncommitted end that was removed, or 0.
	Cut uint64
	// Begins is the log's new first entry, or 0. It is set if the beginning was damaged and the
	// leader has released it.
	Begins uint64
	// Lacking lists entries that no source has. If there are any, nothing was changed.
	Lacking []Run
	// Quarantine is the directory that keeps the replaced files, relative to the log's directory.
	// It is "" if nothing was replaced.
	Quarantine string
}

// ErrNoEnd says that neither the log nor a leader knows where the log ended. The end is
// unreadable, or it is damaged and the mark is lost. Trying again later may help.
var ErrNoEnd = errors.New("the end of the log is unreadable, or is damaged and its sync mark is lost, and no leader has reported where the log ended")

// Mend completes the log with entries of other copies, and writes a new manifest and mark. It
// changes nothing unless it can make the whole log good. Afterwards the log holds every entry that
// it ever acknowledged and that is committed or may still be. DESIGN.md, "Repair from other
// nodes", argues this.
//
// Errors:
//   - *DifferentError: other copies contradict what this log still knows.
//   - *logfile.CorruptError: a file cannot even be opened.
//   - ErrNoEnd.
//   - fs.ErrNotExist: there is no log.
func (h *Held) Mend(ctx context.Context, cfg Mending) (*Mended, error) {
	if _, err := h.Finish(); err != nil {
		return nil, advice.While(err, "completing an interrupted repair")
	}
	s, err := h.survey()
	if err != nil {
		return nil, err
	}
	if s.Fresh {
		return nil, fmt.Errorf("no log to repair in %s: %w", h.p.Dir, fs.ErrNotExist)
	}
	if s.Manifest.Resetting {
		return &Mended{}, nil // the next open completes the reset
	}
	m := &mender{ctx: ctx, cfg: cfg, changed: len(s.Damage) > 0}
	m.staging = staging{h: h, s: s, noun: "repair", at: cfg.At}
	m.out.Given = make([]uint64, cfg.Sources)
	defer m.cleanUp()
	if err := m.inferBounds(); err != nil {
		return nil, err
	}
	for _, want := range m.wanted() {
		if m.out.Cut > 0 {
			break
		}
		if err := m.segment(want); err != nil {
			return nil, advice.While(err, "segment %s", logfile.SegmentName(want.first))
		}
	}
	if len(m.out.Lacking) == 0 && m.changed {
		m.out.Quarantine, err = m.replaceLog()
	}
	done := m.out
	return &done, err
}

// mender is the state of one call of Mend.
type mender struct {
	rebuilder
	ctx context.Context
	cfg Mending

	endUnknown bool           // neither a mark nor a leader tells where the log ended
	changed    bool           // the log needs a swap
	seals      []logfile.Seal // of the segments that are done, the last one included
	last       frameRef       // the last entry of those segments
	fetched    []string       // paths of the fetched exports
	systemErr  error          // the system refused to read a file, which may be whole
}

// inferBounds works out where the log begins and how far it must reach, and notes both in the
// survey. Manifest and mark may be lost or old.
func (m *mender) inferBounds() error {
	s, snap := m.s, m.cfg.SnapshotIndex
	c := &s.Manifest
	mark, current, err := logfile.SalvageMark(m.h.files, m.h.p)
	if err != nil {
		return fmt.Errorf("reading the mark: %w", err)
	}
	if c.Epoch == 0 { // the manifest is lost
		*c = logfile.Manifest{
			Epoch: max(mark.Epoch, 1), First: snap + 1, PrevIndex: snap, PrevTerm: m.cfg.SnapshotTerm,
		}
		if len(s.Segments) > 0 && s.Segments[0].First <= snap {
			c.First, c.PrevIndex, c.PrevTerm = s.Segments[0].First, 0, 0
		}
		if mark.Epoch > 0 {
			s.Mark, s.Synced = mark, mark.Index
		}
	}
	if mark.Epoch > c.Epoch { // an old manifest was restored
		s.Mark, s.Synced = mark, max(s.Synced, mark.Index)
	}
	if c.First > snap+1 { // the snapshot before the log's beginning is lost
		c.First, c.PrevIndex, c.PrevTerm = snap+1, snap, m.cfg.SnapshotTerm
		m.changed = true
	}
	if m.cfg.SnapshotTaken {
		s.Synced = max(s.Synced, snap)
	}
	// A segment is synced before the next one is created.
	for _, sl := range s.Seals {
		s.Synced = max(s.Synced, sl.Last)
	}
	if n := len(s.Segments); n > 0 {
		s.Synced = max(s.Synced, s.Segments[n-1].First-1)
	}
	if current {
		return nil
	}
	return m.askEnd()
}

// askEnd finds the end of a log without a mark. The leader's commit index covers every committed
// entry that this log acknowledged. Without a leader only a log that ends cleanly is accepted.
func (m *mender) askEnd() error {
	if leader, ok := m.leader(); ok {
		m.s.Synced = max(m.s.Synced, leader.Committed)
		return nil
	}
	m.endUnknown = true
	// A finished segment always has a successor.
	if n := len(m.s.Segments); n == 0 || m.s.Segments[n-1].Seal != nil {
		return ErrNoEnd
	}
	return nil
}

func (m *mender) leader() (Extent, bool) {
	if m.cfg.Leader == nil {
		return Extent{}, false
	}
	return m.cfg.Leader(m.ctx)
}

// segment rebuilds one segment if it needs that, and notes its seal.
func (m *mender) segment(want wantedSegment) error {
	if m.trusted(want) {
		m.seals = append(m.seals, *want.seal)
		return nil
	}
	d, err := m.open(want)
	if err != nil {
		return m.h.p.ReadError(logfile.RelSegment(want.first), -1, want.first, err)
	}
	defer d.close()
	p := &segmentMender{mender: m, agreed: map[uint64]bool{}, exports: map[*Export]int{}}
	defer p.closeExports()
	return m.rebuild(m.ctx, d, p)
}

// trusted reports whether a finished segment need not be read.
func (m *mender) trusted(want wantedSegment) bool {
	if len(m.cfg.Damage) == 0 || want.tail || want.found == nil || want.seal == nil ||
		want.seal.Last >= max(m.cfg.SnapshotIndex, 1) || want.found.Size != want.seal.Size {
		return false
	}
	named := slices.ContainsFunc(m.cfg.Damage, func(d *logfile.CorruptError) bool {
		return d.Segment == logfile.RelSegment(want.first) ||
			(d.Index >= want.first && d.Index <= want.last)
	})
	return !named && !m.distrusted(want.first, want.last)
}

func (m *mender) distrusted(first, last uint64) bool {
	return slices.ContainsFunc(m.cfg.Distrust, func(r Run) bool {
		return r.First <= last && r.Last >= first
	})
}

// replaceLog swaps in the staged segments with a new manifest and mark.
func (m *mender) replaceLog() (string, error) {
	if err := m.prepare(); err != nil {
		return "", err
	}
	if len(m.seals) == 0 {
		return "", fmt.Errorf("%w: no part of the log remains", ErrNotWhole)
	}
	return m.commitLog(m.s.Manifest, m.seals, m.last.crc, nil)
}

// cleanUp removes the fetched exports, and staged files that were not used.
func (m *mender) cleanUp() {
	for _, path := range m.fetched {
		_ = m.h.files.Remove(path) // a file that stays does no harm
	}
	m.discard()
}
