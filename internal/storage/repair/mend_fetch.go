package repair

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"forebay/internal/base/dirs"
	"forebay/internal/storage/logfile"
)

// ask fetches the lacking entries from source n, and puts those into frames that fit the log.
func (m *segmentMender) ask(d *draft, frames []frameRef, n int) error {
	lost := m.lost(d, frames)
	x, err := m.fetch(n, lost)
	if x == nil {
		return err
	}
	m.exports[x] = n
	for _, run := range lost {
		first := run.First
		if first < d.first || !frames[first-d.first].missing() { // the log has the first entry
			first++
			if !m.previousAgrees(d, frames, x, first) {
				continue
			}
		}
		for i := first; i <= run.Last; i++ {
			if offered, ok := x.index[i]; ok && m.matchesHeader(d, i, offered) {
				// Nodes that form a cluster at the same time may each write their own entry 1.
				d.unchecked = d.unchecked || i == 1
				frames[i-d.first] = offered
			}
		}
	}
	return nil
}

// previousAgrees reports whether a source and this log agree on the entry before index. If not,
// entry index must not be put in, because Raft would assume that all earlier entries match.
func (m *segmentMender) previousAgrees(d *draft, frames []frameRef, x *Export, index uint64) bool {
	own := m.previous(d, frames, index)
	offered, ok := x.index[index-1]
	switch {
	case ok && offered.term == own.term && offered.crc == own.crc:
		m.agreed[index] = true
	case ok:
		m.noteDifference(index-1, own, offered, index)
	default:
		m.unproven = true
	}
	return m.agreed[index]
}

// previous returns this log's entry before index.
func (m *segmentMender) previous(d *draft, frames []frameRef, index uint64) frameRef {
	if index > d.first {
		return frames[index-1-d.first]
	}
	return m.last
}

// matchesHeader reports whether an offered entry agrees with the damaged entry's header, if that
// has survived.
func (m *segmentMender) matchesHeader(d *draft, index uint64, offered frameRef) bool {
	own, known := d.headers[index]
	if !known || (own.term == offered.term && (own.crc == offered.crc || index == 1)) {
		return true
	}
	m.noteDifference(index, own, offered, index)
	return false
}

// noteDifference records that the log and a source differ in entry index. If the terms differ, the
// log's entries from void on were never committed.
func (m *segmentMender) noteDifference(index uint64, own, offered frameRef, void uint64) {
	m.differs = different(index, own, offered)
	if own.term != offered.term && (m.conflict == 0 || void < m.conflict) {
		m.conflict = void
	}
}

// lost describes the lacking entries for a source.
func (m *segmentMender) lost(d *draft, frames []frameRef) []Lost {
	runs := d.lacking(frames)
	_, uncovered := m.trimToFit(d, frames)
	lost := make([]Lost, len(runs))
	for i, run := range runs {
		lost[i].Run = run
		if !d.unchecked {
			lost[i].Known, lost[i].KnownCRC = m.nextKnown(d, run.Last)
		}
		if run.Last > m.required {
			lost[i].Bytes, lost[i].Sure = uncovered, m.required
		}
		if run.First-1 > max(m.cfg.SnapshotIndex, m.s.Manifest.First-1) {
			lost[i].First--
			if lost[i].Bytes > 0 {
				lost[i].Bytes += int64(m.previous(d, frames, run.First).size)
			}
		}
	}
	return lost
}

// nextKnown returns an entry from index on whose checksum the log still knows, or zeros.
func (m *mender) nextKnown(d *draft, index uint64) (uint64, uint32) {
	if h, ok := d.headers[index]; ok {
		return index, h.crc
	}
	for i := index + 1 - d.first; i < uint64(len(d.frames)); i++ {
		if ref := d.frames[i]; !ref.missing() {
			return d.first + i, ref.crc
		}
	}
	for _, sv := range m.s.Segments {
		if sv.First <= index || sv.Size == 0 {
			continue
		}
		if h, ok := m.firstHeader(sv); ok {
			return h.Index, h.CRC
		}
	}
	if mark := m.s.Mark; mark.Index >= index {
		return mark.Index, mark.CRC
	}
	return 0, 0
}

// firstHeader reads the header of a segment's first entry.
func (m *mender) firstHeader(sv logfile.Segment) (logfile.Header, bool) {
	f, err := m.h.files.Open(m.h.p.Segment(sv.First), os.O_RDONLY)
	if err != nil {
		if !dirs.Unreadable(err) {
			m.systemErr = err
		}
		return logfile.Header{}, false
	}
	defer f.Close()
	sc := logfile.NewScanner(f, sv.Size, sv.First)
	h, err := sc.HeaderAt(0)
	m.systemErr = cmp.Or(m.systemErr, sc.SystemErr)
	return h, err == nil && h.Index == sv.First
}

// fetch stores the answer of source n in a file and checks it. It returns nil, nil if the source
// failed or its answer is not whole. An error is a problem of this node.
func (m *mender) fetch(n int, lost []Lost) (*Export, error) {
	if err := m.prepare(); err != nil {
		return nil, err
	}
	path := m.h.abs(filepath.Join(m.place, fmt.Sprintf("fetched-%d", len(m.fetched))))
	f, err := m.h.files.Open(path, os.O_CREATE|os.O_RDWR|os.O_TRUNC)
	if err != nil {
		return nil, err
	}
	m.fetched = append(m.fetched, path)
	out := &fetchWriter{f: f}
	if err = m.cfg.Fetch(m.ctx, n, lost, out); err == nil && out.err == nil {
		x := &Export{f: f, index: map[uint64]frameRef{}}
		if err = x.read(path); err == nil {
			return x, nil
		}
		var newer *logfile.VersionError
		if !errors.Is(err, ErrExport) && !errors.As(err, &newer) { // the answer may be whole
			return nil, errors.Join(err, f.Close())
		}
	}
	return nil, errors.Join(out.err, m.ctx.Err(), f.Close())
}

// fetchWriter appends a source's answer to a file, up to the size of the largest segment.
// It keeps its own error, so that fetch can tell it from the source's.
type fetchWriter struct {
	f   logfile.File
	at  int64
	err error
}

func (w *fetchWriter) Write(b []byte) (int, error) {
	const most = logfile.MaxSegmentSize
	if w.err == nil && w.at+int64(len(b)) > most {
		w.err = fmt.Errorf("%w: more than %d MiB of consecutive entries are missing", ErrNotWhole, most>>20)
	}
	if w.err != nil {
		return 0, w.err
	}
	n, err := w.f.WriteAt(b, w.at)
	w.at, w.err = w.at+int64(n), err
	return n, err
}
