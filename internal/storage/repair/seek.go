package repair

import (
	"errors"
	"fmt"
	"sort"

	"forebay/internal/storage/logfile"
)

// ErrTrimmed says that an entry lies before the log's first segment.
var ErrTrimmed = errors.New("the log starts at a later entry")

// seekStride is the number of bytes between two bookmarks.
const seekStride = 32 << 10

// Seeker reads single entries of a log, in any order. It keeps one segment open. Going on or back
// within that segment is fast. Any other segment is read from its start.
type Seeker struct {
	r       *Reader
	segment int
	file    logfile.File // nil if no segment is open
	scanner *logfile.Scanner
	marks   []bookmark // ascending
}

// bookmark is the state of a scanner between two frames.
type bookmark struct {
	offset     int64
	next, term uint64
	chain      uint32
}

// Seeker returns a Seeker of the log. Close it.
func (r *Reader) Seeker() *Seeker { return &Seeker{r: r} }

// Close releases the open segment.
func (s *Seeker) Close() {
	if s.file != nil {
		_ = s.file.Close() // it was only read
		s.file = nil
	}
}

// Entry reads and checks one entry. The errors are ErrTrimmed, and those of [Reader.Entries].
func (s *Seeker) Entry(index uint64) (Entry, error) {
	if err := s.openAt(index); err != nil {
		return Entry{}, err
	}
	sc := s.scanner
	m := s.marks[sort.Search(len(s.marks), func(i int) bool { return s.marks[i].next > index })-1]
	if index < sc.Next || m.next > sc.Next {
		sc.Off, sc.Next, sc.Term, sc.Chain = m.offset, m.next, m.term, m.chain
	}
	for !sc.Done() {
		at := sc.Off
		if at >= s.marks[len(s.marks)-1].offset+seekStride {
			s.marks = append(s.marks, bookmark{at, sc.Next, sc.Term, sc.Chain})
		}
		h, body, bad := sc.Frame()
		if bad != nil {
			err := s.r.classify(sc, bad, s.segment)
			s.Close() // classify has moved the scanner
			return Entry{}, err
		}
		if h.Index == index {
			return Entry{
				Index: index, Term: h.Term, Type: h.Type, Data: body[h.ExtLen:], Extensions: body[:h.ExtLen],
				CRC: h.CRC, Segment: s.marks[0].next, Offset: at,
			}, nil
		}
	}
	if err := s.checkEnd(); err != nil {
		return Entry{}, err
	}
	return Entry{}, fmt.Errorf("entry %d is not in the log", index)
}

// openAt opens the segment that holds an entry.
func (s *Seeker) openAt(index uint64) (err error) {
	all := s.r.s.Segments
	i := sort.Search(len(all), func(i int) bool { return all[i].First > index }) - 1
	if s.file != nil && i == s.segment {
		return nil
	}
	if s.file != nil && s.scanner.Done() {
		if err := s.checkEnd(); err != nil {
			return err
		}
	}
	s.Close()
	if i >= 0 {
		if s.file, err = s.r.open(all[i]); err != nil {
			return err
		}
	}
	if s.file == nil {
		return fmt.Errorf("entry %d is not in the log: %w", index, ErrTrimmed)
	}
	s.segment, s.scanner = i, logfile.NewScanner(s.file, all[i].Size, all[i].First)
	s.marks = append(s.marks[:0], bookmark{next: all[i].First})
	return nil
}

// checkEnd compares a segment that was read to its end with its seal.
func (s *Seeker) checkEnd() error {
	sc := s.scanner
	if damage := s.r.s.CheckEnd(s.segment, &logfile.Scanned{Last: sc.Next - 1, End: sc.Off, Chain: sc.Chain}); damage != nil {
		return s.r.changedOr(damage)
	}
	return nil
}
