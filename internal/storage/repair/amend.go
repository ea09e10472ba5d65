package repair

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
)

// Amendment describes the log that replaces a damaged one.
type Amendment struct {
	// First to Last are the entries that stay. All must be whole. None stays if Last is First-1.
	First, Last uint64
	// PrevTerm is the term of entry First-1, or 0 if it is unknown. It is required if no entry
	// stays.
	PrevTerm uint64
	// Append lists new entries that follow Last.
	Append []*raft.Log
	// Remove names other files of the directory that must go, such as snapshots above Last.
	Remove []string
	// At names the directory that keeps the replaced files.
	At time.Time
}

// ErrNotWhole refuses a repair that would keep a damaged entry. Nothing was changed.
var ErrNotWhole = errors.New("an entry that the repair must keep is damaged or missing")

// Amend makes the log hold exactly what a describes. It keeps the old files in quarantine, and
// returns that place, relative to the log's directory.
//
// An error before the swap leaves the log unchanged. After a later error the log does not open
// until Finish has completed the swap.
func (h *Held) Amend(a Amendment) (string, error) {
	s, err := h.survey()
	if err != nil {
		return "", err
	}
	am := &amender{staging: staging{h: h, s: s, noun: "repair", at: a.At}, a: a}
	defer am.discard()
	if err := am.prepare(); err != nil {
		return "", err
	}
	if err := am.segments(); err != nil {
		return "", fmt.Errorf("preparing the repair: %w", err)
	}
	c := s.Manifest
	if c.First != a.First {
		c.First, c.PrevIndex, c.PrevTerm = a.First, 0, 0
		if a.PrevTerm > 0 {
			c.PrevIndex, c.PrevTerm = a.First-1, a.PrevTerm
		}
	}
	return am.commitLog(c, am.seals, am.lastCRC, a.Remove)
}

// amender stages the segments of an Amendment.
type amender struct {
	staging
	a       Amendment
	seals   []logfile.Seal // of the segments that stay, the last one included
	lastCRC uint32
	term    uint64
}

// segments goes through the segments that stay, and stages those that change.
func (am *amender) segments() error {
	next := am.a.First
	for i, sv := range am.s.Segments {
		if next > am.a.Last {
			break
		}
		if i+1 < len(am.s.Segments) && am.s.Segments[i+1].First <= next {
			continue
		}
		if sv.First > next {
			break
		}
		stop := am.a.Last
		if i+1 < len(am.s.Segments) {
			stop = min(stop, am.s.Segments[i+1].First-1)
		}
		last, err := am.segment(sv, next, stop)
		if err != nil {
			return err
		}
		next = last + 1
	}
	if next <= am.a.Last {
		return fmt.Errorf("%w: entry %d", ErrNotWhole, next)
	}
	if len(am.seals) == 0 {
		am.seals = []logfile.Seal{{First: am.a.First, Last: am.a.First - 1}}
		if len(am.a.Append) == 0 {
			rel := logfile.RelSegment(am.a.First)
			return am.put(rel, func(logfile.File) error { return nil })
		}
	}
	return am.append()
}

// segment checks and keeps the entries from first to stop of one segment. It returns the last
// entry that it kept.
func (am *amender) segment(sv logfile.Segment, first, stop uint64) (uint64, error) {
	f, err := am.h.files.Open(am.h.p.Segment(sv.First), os.O_RDONLY)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	sc := logfile.NewScanner(f, sv.Size, sv.First)
	sl := logfile.Seal{First: first, Last: first - 1}
	var from, to int64
	for !sc.Done() && sc.Next <= stop {
		at := sc.Off
		hd, _, bad := sc.Frame()
		if bad != nil && sc.Next < first { // damage before the entries that stay
			if _, _, ok := sc.Resync(); ok {
				continue
			}
		}
		if sc.SystemErr != nil {
			return 0, am.h.p.ReadError(logfile.RelSegment(sv.First), sc.Off, sc.Next, sc.SystemErr)
		}
		if bad != nil {
			return 0, fmt.Errorf("%w: entry %d in %s: expected %s, found %s", ErrNotWhole, bad.Index,
				logfile.SegmentName(sv.First), bad.Expected, bad.Found)
		}
		if hd.Index < first {
			continue
		}
		if hd.Index != sl.Last+1 || hd.Term < am.term {
			return 0, fmt.Errorf("%w: entry %d", ErrNotWhole, sl.Last+1)
		}
		if hd.Index == first {
			from = at
		}
		to, sl.Last, sl.Chain = sc.Off, hd.Index, logfile.Chain(sl.Chain, hd.CRC)
		am.lastCRC, am.term = hd.CRC, hd.Term
	}
	sl.Size = to - from
	am.seals = append(am.seals, sl)
	if from == 0 && to == sv.Size && first == sv.First {
		return sl.Last, nil
	}
	rel := logfile.RelSegment(first)
	return sl.Last, am.put(rel, func(out logfile.File) error { return copyBytes(out, f, from, to) })
}

// append writes the new entries into a staged copy of the last segment.
func (am *amender) append() error {
	if len(am.a.Append) == 0 {
		return nil
	}
	sl := &am.seals[len(am.seals)-1]
	rel := logfile.RelSegment(sl.First)
	var frames []byte
	old := sl.Size
	m := logfile.SyncMark{Index: sl.Last, Offset: old, CRC: am.lastCRC}
	for _, e := range am.a.Append {
		if e.Index != sl.Last+1 || e.Term < am.term {
			return fmt.Errorf("entry %d of term %d cannot follow entry %d of term %d", e.Index, e.Term, sl.Last, am.term)
		}
		var frame []byte
		frame, am.lastCRC = logfile.AppendFrame(nil, e, m)
		frames = append(binary.AppendUvarint(frames, uint64(len(frame))), frame...)
		sl.Last, sl.Chain, am.term = e.Index, logfile.Chain(sl.Chain, am.lastCRC), e.Term
	}
	sl.Size += int64(len(frames))
	if !slices.Contains(am.replace, rel) {
		if old > 0 {
			in, err := am.h.files.Open(am.h.abs(rel), os.O_RDONLY)
			if err != nil {
				return err
			}
			defer in.Close()
			if err := am.put(rel, func(out logfile.File) error { return copyBytes(out, in, 0, old) }); err != nil {
				return err
			}
		} else if err := am.put(rel, func(logfile.File) error { return nil }); err != nil {
			return err
		}
	}
	return am.h.writeSynced(am.path(rel), os.O_RDWR, writeAt(frames, old))
}
