package repair

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"forebay/internal/base/dirs"
	"forebay/internal/storage/logfile"
)

// Visit passes the whole entries of a run to fn, in order, and skips the others. It returns fn's
// error or a system error. On a running log the entries are valid only if Unchanged returns nil
// afterwards.
func (r *Reader) Visit(run Run, fn func(*Entry) error) error {
	return r.walk(run, false, func(h *logfile.Header, e *Entry) error { return fn(e) })
}

// errEnough ends a visit.
var errEnough = errors.New("enough")

// VisitLost is Visit for the entries that another log has lost. It stops once it has covered
// lost.Bytes.
func (r *Reader) VisitLost(lost Lost, fn func(*Entry) error) error {
	given := int64(0)
	err := r.Visit(lost.Run, func(e *Entry) error {
		if lost.Bytes > 0 && given >= lost.Bytes && e.Index > lost.Sure {
			return errEnough
		}
		given += logfile.DiskSize(len(e.Extensions) + len(e.Data))
		return fn(e)
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// Chain returns the running CRC over the checksums of a run's entries, as in a seal. It also
// counts the entries, so the caller sees if one is missing. It reads only headers, so it tells
// what was written and not whether that is still readable.
func (r *Reader) Chain(run Run) (chain uint32, entries uint64, err error) {
	for i := range r.s.Segments {
		if sl := r.s.Segments[i].Seal; sl != nil && sl.First == run.First && sl.Last == run.Last &&
			r.s.Segments[i].Size == sl.Size {
			return sl.Chain, sl.Last + 1 - sl.First, nil
		}
	}
	err = r.walk(run, true, func(h *logfile.Header, _ *Entry) error {
		chain, entries = logfile.Chain(chain, h.CRC), entries+1
		return nil
	})
	return chain, entries, err
}

// Unchanged returns ErrChanged if the log was cut or emptied since Inspect. A trim is no change.
func (r *Reader) Unchanged() error {
	now, err := logfile.TakeSurvey(r.s.Files, r.s.Paths)
	if err == nil && now.Manifest.Epoch != r.s.Manifest.Epoch {
		err = ErrChanged
	}
	return err
}

// walk passes the whole frames of a run to fn. With headersOnly it reads no bodies.
func (r *Reader) walk(run Run, headersOnly bool, fn func(*logfile.Header, *Entry) error) error {
	for i, sv := range r.s.Segments {
		if i+1 < len(r.s.Segments) && r.s.Segments[i+1].First <= run.First {
			continue
		}
		if sv.First > run.Last {
			break
		}
		f, err := r.s.Files.Open(r.s.Paths.Segment(sv.First), os.O_RDONLY)
		if errors.Is(err, fs.ErrNotExist) || dirs.Unreadable(err) {
			continue // trimmed or damaged: skip it
		}
		if err != nil {
			return r.s.Paths.ReadError(logfile.RelSegment(sv.First), -1, sv.First, err)
		}
		err = walkSegment(f, sv, run, headersOnly, fn)
		_ = f.Close() // it was only read
		if err != nil {
			return err
		}
	}
	return nil
}

func walkSegment(f logfile.File, sv logfile.Segment, run Run, headersOnly bool, fn func(*logfile.Header, *Entry) error) error {
	sc := logfile.NewScanner(f, sv.Size, sv.First)
	for !sc.Done() && sc.Next <= run.Last {
		sc.HeadersOnly = headersOnly || sc.Next < run.First
		at := sc.Off
		h, body, bad := sc.Frame()
		if bad != nil {
			if _, _, ok := sc.Resync(); !ok {
				return sc.SystemErr
			}
			continue
		}
		if h.Index < run.First || h.Index > run.Last {
			continue
		}
		e := Entry{Index: h.Index, Term: h.Term, Type: h.Type, CRC: h.CRC, Segment: sv.First, Offset: at}
		if !headersOnly {
			e.Extensions, e.Data = body[:h.ExtLen], body[h.ExtLen:]
		}
		if err := fn(&h, &e); err != nil {
			return err
		}
	}
	return nil
}

// Scrubbed describes a finished segment that Scrub found whole.
type Scrubbed struct {
	Run
	// Chain is the running CRC over the checksums of its entries, without entry 1.
	Chain uint32
	Bytes int64
}

// Scrub checks the finished segment that begins with entry first. It reads from the disk, and not
// from the page cache. pace is called with the size of each read, before the read.
//
// Scrub returns a *logfile.CorruptError for damage, and ErrChanged if the segment is gone or the
// log was cut. Other errors are those of pace or of the system.
func (r *Reader) Scrub(first uint64, pace func(bytes int) error) (Scrubbed, error) {
	i := 0
	for i < len(r.s.Segments) && r.s.Segments[i].First != first {
		i++
	}
	if i >= len(r.s.Segments)-1 {
		return Scrubbed{}, fmt.Errorf("segment %s is not finished: %w", logfile.SegmentName(first), ErrChanged)
	}
	sv := r.s.Segments[i]
	f, err := r.open(sv)
	if err != nil {
		return Scrubbed{}, err
	}
	if f == nil {
		return Scrubbed{}, ErrChanged
	}
	defer f.Close()
	logfile.Evict(f)
	defer logfile.Evict(f)
	in := &paced{r: f, pace: pace}
	sc := logfile.NewScanner(in, sv.Size, sv.First)
	out := Scrubbed{Run: Run{first, first - 1}, Bytes: sv.Size}
	for !sc.Done() {
		h, _, bad := sc.Frame()
		if in.stopped != nil {
			return Scrubbed{}, in.stopped
		}
		if bad != nil {
			return Scrubbed{}, r.classify(sc, bad, i)
		}
		out.Last = h.Index
		if h.Index > 1 {
			out.Chain = logfile.Chain(out.Chain, h.CRC)
		}
	}
	if damage := r.s.CheckEnd(i, &logfile.Scanned{Last: sc.Next - 1, End: sc.Off, Chain: sc.Chain}); damage != nil {
		return Scrubbed{}, r.changedOr(damage)
	}
	return out, nil
}

// scrubRead is how much a scrub reads at a time. Small reads do not delay an append's sync.
const scrubRead = 128 << 10

// paced splits reads into small ones, and calls pace before each.
type paced struct {
	r       io.ReaderAt
	pace    func(int) error
	stopped error
}

// ReadAt implements io.ReaderAt.
func (p *paced) ReadAt(b []byte, off int64) (int, error) {
	n := 0
	for n < len(b) && p.stopped == nil {
		part := b[n:min(n+scrubRead, len(b))]
		if p.stopped = p.pace(len(part)); p.stopped != nil {
			break
		}
		got, err := p.r.ReadAt(part, off+int64(n))
		n += got
		if err != nil {
			return n, err
		}
	}
	return n, p.stopped
}
