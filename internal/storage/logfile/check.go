package logfile

import (
	"fmt"
	"os"
	"strings"
)

// Scanned is the result of a full scan of one segment.
type Scanned struct {
	Last    uint64 // the last whole entry; First-1 if there is none
	End     int64  // the byte at which the last whole frame ends
	Chain   uint32
	LastCRC uint32
	Term    uint64
	Offsets []uint32
	Torn    *Torn
	Damage  *CorruptError
	// SnapTerm is the term of the entry that Scan was asked for, or 0 if it is not here.
	SnapTerm uint64
}

// Scan reads and checks all of segment i. The first entry's term must be at least term. SnapTerm
// in the result is the term of the entry with index ask. Scan calls found for each whole entry.
// The body is valid only during that call.
func (s *Survey) Scan(i int, term, ask uint64, found func(h Header, body []byte)) (Scanned, error) {
	sv := s.Segments[i]
	f, err := s.Files.Open(s.Paths.Segment(sv.First), os.O_RDONLY)
	if err != nil {
		return Scanned{}, s.Paths.ReadError(RelSegment(sv.First), -1, sv.First, err)
	}
	defer f.Close()
	sc := NewScanner(f, sv.Size, sv.First)
	sc.Term = term
	out := Scanned{Last: sv.First - 1, Term: term}
	for !sc.Done() {
		at := sc.Off
		h, body, bad := sc.Frame()
		if bad != nil {
			if out.Torn, out.Damage, err = s.Classify(sc, bad, sv, i == len(s.Segments)-1); err != nil {
				return Scanned{}, err
			}
			break
		}
		found(h, body)
		out.Offsets = append(out.Offsets, uint32(at))
		out.Last, out.End, out.Chain, out.LastCRC, out.Term = h.Index, sc.Off, sc.Chain, h.CRC, h.Term
		if h.Index == ask {
			out.SnapTerm = h.Term
		}
		if m := s.Mark; m.Segment == sv.First && m.Index == h.Index && out.Damage == nil &&
			(m.Offset != sc.Off || m.CRC != h.CRC) {
			out.Damage = s.Corrupt(sv.First, at, h.Index,
				fmt.Sprintf("the synced entry that ends at byte %d with checksum %08x", m.Offset, m.CRC),
				fmt.Sprintf("an entry that ends at byte %d with checksum %08x", sc.Off, h.CRC), nil)
			break
		}
	}
	if out.Damage == nil {
		out.Damage = s.CheckEnd(i, &out)
	}
	return out, nil
}

// Corrupt describes damage in a segment.
func (s *Survey) Corrupt(segment uint64, off int64, index uint64, expected, found string, err error) *CorruptError {
	return &CorruptError{Dir: s.Paths.Dir, Segment: RelSegment(segment), Offset: off, Index: index, Expected: expected, Found: found, Err: err}
}

// CheckEnd compares the end of a scanned segment with its seal, its successor and the mark.
func (s *Survey) CheckEnd(i int, out *Scanned) *CorruptError {
	sv := s.Segments[i]
	if i == len(s.Segments)-1 {
		if out.Last < s.Synced {
			found := fmt.Sprintf("the end of the log after entry %d", out.Last)
			if out.Torn != nil {
				found = out.Torn.Found
			}
			return s.Corrupt(sv.First, out.End, out.Last+1,
				fmt.Sprintf("entries up to %d, which were synced", s.Synced), found, nil)
		}
		return nil
	}
	if next := s.Segments[i+1].First; out.Last+1 != next {
		return s.Corrupt(sv.First, out.End, out.Last+1, fmt.Sprintf("entries up to %d, before the next segment", next-1),
			fmt.Sprintf("the end of the segment after entry %d", out.Last), nil)
	}
	if sl := sv.Seal; sl != nil && (sl.Last != out.Last || sl.Chain != out.Chain) {
		return s.Corrupt(sv.First, -1, 0, fmt.Sprintf("entries up to %d with checksum chain %08x, as recorded when the segment was finished", sl.Last, sl.Chain),
			fmt.Sprintf("entries up to %d with checksum chain %08x", out.Last, out.Chain), nil)
	}
	return nil
}

// Classify decides whether a bad frame is a torn tail or damage (wal/DESIGN.md, "Torn or
// corrupt"). It moves sc. An error means that the system refused a read, so nothing is known.
func (s *Survey) Classify(sc *Scanner, bad *BadFrame, sv Segment, last bool) (*Torn, *CorruptError, error) {
	expected := bad.Expected
	switch {
	case bad.Err != nil:
	case !last:
		expected += " in a finished segment"
	case bad.Index <= s.Synced:
		expected += fmt.Sprintf(" (synced up to entry %d)", s.Synced)
	default:
		start := sc.Off
		for {
			h, at, ok := sc.Resync()
			if sc.SystemErr != nil {
				break
			}
			if !ok {
				return &Torn{
					Segment: RelSegment(sv.First), Offset: start, Bytes: sv.Size - start, Index: bad.Index,
					Expected: bad.Expected, Found: bad.Found,
				}, nil, nil
			}
			if h.Mark.Index >= bad.Index {
				expected += fmt.Sprintf(" (synced before entry %d was written at byte %d)", h.Index, at)
				break
			}
		}
	}
	if sc.SystemErr != nil {
		return nil, nil, s.Paths.ReadError(RelSegment(sv.First), bad.Offset, bad.Index, sc.SystemErr)
	}
	return nil, s.Corrupt(sv.First, bad.Offset, bad.Index, expected, strings.TrimSpace(bad.Found), bad.Err), nil
}
