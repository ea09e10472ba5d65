package repair

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
)

// Reader reads a log without owning it. It takes no lock, changes nothing and needs no closing. It
// is not safe for concurrent use.
//
// A node may run on the log. The Reader then sees what was synced at Inspect, and a torn tail may
// be a write in progress. If the node cuts or empties its log, reading ends with ErrChanged.
type Reader struct {
	s *logfile.Survey
}

// SegmentInfo is one segment as its name and the manifest describe it.
type SegmentInfo struct {
	// Name is the file's name, First the first entry in it.
	Name  string
	First uint64
	// Last is its last entry, or 0 if only reading the segment would tell.
	Last uint64
	// Bytes is its size.
	Bytes int64
	// Sealed says that it is finished and has a seal in the manifest.
	Sealed bool
}

// Entry is one entry and its position. Data and Extensions are valid until the next entry is read.
type Entry struct {
	Index, Term      uint64
	Type             raft.LogType
	Data, Extensions []byte
	// CRC is the CRC-32C of the replicated fields. It is equal on all replicas.
	CRC uint32
	// Segment names the segment by its first entry. Offset is the byte at which the entry begins.
	Segment uint64
	Offset  int64
}

// Inspect returns a Reader of the log in dir. Damage to names, sizes, manifest or mark does not
// stop it: see Reader.Damage. It returns a *logfile.VersionError, fs.ErrNotExist if there is no
// log, or an error of the system.
func Inspect(dir string) (*Reader, error) {
	if err := logfile.CheckNoSwap(logfile.OS{}, logfile.PathsOf(dir)); err != nil {
		return nil, fmt.Errorf("inspecting the log in %s: %w", dir, err)
	}
	s, err := logfile.TakeSurvey(logfile.OS{}, logfile.PathsOf(dir))
	// A running node may trim during a survey. So damage counts only if it shows twice with the
	// same manifest.
	for tries := 0; err == nil && len(s.Damage) > 0 && tries < 10; tries++ {
		seq := s.Manifest.Seq
		if s, err = logfile.TakeSurvey(logfile.OS{}, logfile.PathsOf(dir)); err == nil && s.Manifest.Seq == seq {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("inspecting the log in %s: %w", dir, err)
	}
	if s.Fresh {
		return nil, fmt.Errorf("no log found in %s: %w", dir, fs.ErrNotExist)
	}
	return &Reader{s: s}, nil
}

// First is the first entry of the first segment. A running node may have compacted beyond it, but
// the entries can still be read.
func (r *Reader) First() uint64 { return r.s.Manifest.First }

// Synced is the last entry that is known to be synced. Everything up to it must be there.
func (r *Reader) Synced() uint64 { return r.s.Synced }

// Damage lists the damage to names, sizes, manifest and mark.
func (r *Reader) Damage() []*logfile.CorruptError { return r.s.Damage }

// Segments lists the segments, ascending.
func (r *Reader) Segments() []SegmentInfo {
	infos := make([]SegmentInfo, 0, len(r.s.Segments))
	for i, sv := range r.s.Segments {
		info := SegmentInfo{Name: logfile.SegmentName(sv.First), First: sv.First, Bytes: sv.Size}
		if sv.Seal != nil {
			info.Last, info.Sealed = sv.Seal.Last, true
		} else if i+1 < len(r.s.Segments) {
			info.Last = r.s.Segments[i+1].First - 1
		}
		infos = append(infos, info)
	}
	return infos
}

// Entries reads and checks the entries from an index on. It skips earlier segments. It ends after
// the first error: a *logfile.CorruptError, a *logfile.Torn, ErrChanged, or an error of the
// system.
func (r *Reader) Entries(from uint64) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for i, sv := range r.s.Segments {
			if i+1 < len(r.s.Segments) && r.s.Segments[i+1].First <= from {
				continue
			}
			if !r.entriesOf(i, sv, from, yield) {
				return
			}
		}
	}
}

// entriesOf yields the entries of one segment, and reports whether to go on.
func (r *Reader) entriesOf(i int, sv logfile.Segment, from uint64, yield func(Entry, error) bool) bool {
	f, err := r.open(sv)
	if err != nil {
		yield(Entry{}, err)
		return false
	}
	if f == nil {
		return true
	}
	defer f.Close()
	sc := logfile.NewScanner(f, sv.Size, sv.First)
	for !sc.Done() {
		at := sc.Off
		h, body, bad := sc.Frame()
		if bad != nil {
			yield(Entry{}, r.classify(sc, bad, i))
			return false
		}
		if h.Index < from {
			continue
		}
		var e raft.Log
		h.Entry(body, &e)
		if !yield(Entry{
			Index: e.Index, Term: e.Term, Type: e.Type, Data: e.Data, Extensions: e.Extensions,
			CRC: h.CRC, Segment: sv.First, Offset: at,
		}, nil) {
			return false
		}
	}
	if damage := r.s.CheckEnd(i, &logfile.Scanned{Last: sc.Next - 1, End: sc.Off, Chain: sc.Chain}); damage != nil {
		yield(Entry{}, r.changedOr(damage))
		return false
	}
	return true
}

// open opens a segment. It returns nil, nil if a running node has trimmed it.
func (r *Reader) open(sv logfile.Segment) (logfile.File, error) {
	f, err := r.s.Files.Open(r.s.Paths.Segment(sv.First), os.O_RDONLY)
	if err == nil {
		return f, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, r.s.Paths.ReadError(logfile.RelSegment(sv.First), -1, sv.First, err)
	}
	now, again := logfile.TakeSurvey(r.s.Files, r.s.Paths)
	switch {
	case again != nil:
		return nil, again
	case now.Manifest.Epoch != r.s.Manifest.Epoch:
		return nil, ErrChanged
	case now.Manifest.First > sv.First:
		return nil, nil
	}
	return nil, r.s.Corrupt(sv.First, -1, sv.First, "a segment that existed a moment ago", err.Error(), err)
}

// classify returns the error for a bad frame: a torn tail, damage, or ErrChanged.
func (r *Reader) classify(sc *logfile.Scanner, bad *logfile.BadFrame, i int) error {
	torn, damage, err := r.s.Classify(sc, bad, r.s.Segments[i], i == len(r.s.Segments)-1)
	switch {
	case err != nil:
		return err
	case torn != nil:
		return torn
	}
	return r.changedOr(damage)
}

// changedOr returns the error of Unchanged if there is one, and otherwise the damage.
func (r *Reader) changedOr(damage *logfile.CorruptError) error {
	if err := r.Unchanged(); err != nil {
		return err
	}
	return damage
}

// ErrChanged says that the log was cut or reset while a Reader read it. Inspect it again.
var ErrChanged = errors.New("the log changed while it was being read")
