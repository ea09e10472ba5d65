package repair

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
)

// Progress says how far Verify is.
type Progress struct {
	// Bytes of Total were read so far. Entries were found whole.
	Bytes, Total int64
	Entries      uint64
}

// Report is the result of Verify.
type Report struct {
	// First and Last are the first and last whole entry, 0 if there is none.
	First, Last uint64
	// Entries counts the whole entries, and Bytes the bytes that were read.
	Entries  uint64
	Bytes    int64
	Segments int
	// Torn is a tail that was never acknowledged, or nil. It is not damage.
	Torn *logfile.Torn
	// Damage lists everything else that is wrong, in the order of the log.
	Damage []*logfile.CorruptError
	// Runs are the ranges of whole entries, ascending.
	Runs []Run
}

// Run is a range of entries, both ends included.
type Run struct{ First, Last uint64 }

// extend adds an index to ascending runs.
func extend(runs []Run, index uint64) []Run {
	if n := len(runs); n > 0 && runs[n-1].Last+1 == index {
		runs[n-1].Last = index
		return runs
	}
	return append(runs, Run{index, index})
}

// maxDamage bounds Report.Damage.
const maxDamage = 1000

// Verify reads and checks the whole log. After damage it continues with the next whole frame.
// progress, if not nil, is called after each segment. Its error ends Verify and is returned as it
// is.
func (r *Reader) Verify(progress func(Progress) error) (*Report, error) {
	return r.VerifyEntries(nil, progress)
}

// VerifyEntries is Verify, and also passes each whole entry to visit, if that is not nil. After
// damage there may be gaps, and the entries may differ from those that were acknowledged.
func (r *Reader) VerifyEntries(visit func(*Entry), progress func(Progress) error) (*Report, error) {
	rep := &Report{Segments: len(r.s.Segments)}
	v := &verifier{r: r, rep: rep, visit: visit}
	rep.Damage = append(rep.Damage, r.s.Damage...)
	p := Progress{}
	for _, sv := range r.s.Segments {
		p.Total += sv.Size
	}
	for i, sv := range r.s.Segments {
		if err := v.segment(i, sv); err != nil {
			return nil, err
		}
		p.Bytes += sv.Size
		p.Entries = rep.Entries
		if progress != nil {
			if err := progress(p); err != nil {
				return nil, err
			}
		}
	}
	rep.Bytes = p.Bytes
	return rep, nil
}

func (rep *Report) add(err error) error {
	var damage *logfile.CorruptError
	var torn *logfile.Torn
	switch {
	case errors.As(err, &damage):
		known := slices.ContainsFunc(rep.Damage,
			func(d *logfile.CorruptError) bool { return d.Index > 0 && d.Index == damage.Index })
		if !known && len(rep.Damage) < maxDamage {
			rep.Damage = append(rep.Damage, damage)
		}
	case errors.As(err, &torn):
		rep.Torn = torn
	default:
		return err
	}
	return nil
}

// verifier is the state of one call of Verify.
type verifier struct {
	r     *Reader
	rep   *Report
	visit func(*Entry)
	entry Entry
	term  uint64 // of the last entry in a run
	buf   []byte
}

func (v *verifier) segment(i int, sv logfile.Segment) error {
	r, rep := v.r, v.rep
	f, err := r.open(sv)
	if err != nil {
		return rep.add(err)
	}
	if f == nil {
		return nil
	}
	defer f.Close()
	sc := logfile.NewScanner(f, sv.Size, sv.First)
	sc.Buf = v.buf[:0]
	defer func() { v.buf = sc.Buf }()
	before := slices.Clone(rep.Runs)
	whole := true
	for !sc.Done() {
		at := sc.Off
		h, body, bad := sc.Frame()
		if bad == nil {
			if err := v.frame(i, sv, at, sc.Off, &h, body); err != nil {
				return err
			}
			continue
		}
		whole = false
		off, next, term := sc.Off, sc.Next, sc.Term
		if err := rep.add(r.classify(sc, bad, i)); err != nil {
			return err
		}
		if rep.Torn != nil {
			break
		}
		// classify may have looked ahead, so go back to the bad frame.
		sc.Off, sc.Next, sc.Term = off, next, term
		if _, _, ok := sc.Resync(); !ok {
			break
		}
	}
	if sc.SystemErr != nil {
		return r.s.Paths.ReadError(logfile.RelSegment(sv.First), sc.Off, sc.Next, sc.SystemErr)
	}
	end := &logfile.Scanned{Last: sc.Next - 1, End: sc.Off, Chain: sc.Chain, Torn: rep.Torn}
	if !whole && rep.Torn == nil {
		return nil // the damage is reported; checking the end would repeat it
	}
	damage := r.s.CheckEnd(i, end)
	if damage == nil {
		return nil
	}
	if damage.Offset < 0 {
		rep.Runs = before // each entry is whole, but the seal describes others
	}
	return rep.add(r.changedOr(damage))
}

// frame records a whole frame.
func (v *verifier) frame(i int, sv logfile.Segment, at, end int64, h *logfile.Header, body []byte) error {
	rep := v.rep
	rep.Entries++
	rep.Last = h.Index
	if rep.First == 0 {
		rep.First = h.Index
	}
	if err := v.r.checkMark(sv, end, h); err != nil {
		return rep.add(v.r.changedOr(err))
	}
	if i+1 < len(v.r.s.Segments) && h.Index >= v.r.s.Segments[i+1].First {
		return nil // it belongs to the next segment; this one is reported as too long
	}
	if n := len(rep.Runs); n > 0 && rep.Runs[n-1].Last+1 == h.Index && h.Term >= v.term {
		rep.Runs[n-1].Last = h.Index
	} else {
		rep.Runs = append(rep.Runs, Run{h.Index, h.Index})
	}
	v.term = h.Term
	if v.visit != nil {
		var e raft.Log
		h.Entry(body, &e)
		v.entry = Entry{
			Index: e.Index, Term: e.Term, Type: e.Type, Data: e.Data, Extensions: e.Extensions,
			CRC: h.CRC, Segment: sv.First, Offset: at,
		}
		v.visit(&v.entry)
	}
	return nil
}

// checkMark compares an entry with the mark, if the mark names it.
func (r *Reader) checkMark(sv logfile.Segment, end int64, h *logfile.Header) *logfile.CorruptError {
	m := r.s.Mark
	if m.Segment != sv.First || m.Index != h.Index || (m.Offset == end && m.CRC == h.CRC) {
		return nil
	}
	return r.s.Corrupt(sv.First, end, h.Index,
		fmt.Sprintf("the synced entry that ends at byte %d with checksum %08x", m.Offset, m.CRC),
		fmt.Sprintf("an entry that ends at byte %d with checksum %08x", end, h.CRC), nil)
}
