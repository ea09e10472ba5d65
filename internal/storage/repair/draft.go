package repair

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"

	"forebay/internal/storage/logfile"
)

// DifferentError refuses an entry that differs from the one that the log lost.
type DifferentError struct {
	Index uint64
	// Log and Copy describe the entry as the log knows it, and as it was offered.
	Log, Copy string
}

// Error says how the two differ.
func (e *DifferentError) Error() string {
	return fmt.Sprintf("entry %d does not match: the log expects %s, but the export has %s; "+
		"the export is from a different log, or from a different point in this log's history", e.Index, e.Log, e.Copy)
}

// different describes two versions of an entry by term and checksum.
func different(index uint64, own, offered frameRef) *DifferentError {
	const text = "term %d with checksum %08x"
	return &DifferentError{
		index, fmt.Sprintf(text, own.term, own.crc), fmt.Sprintf(text, offered.term, offered.crc),
	}
}

// frameRef says where the frame of an entry lies. The zero value is a missing entry.
type frameRef struct {
	off  int64
	size int // with the length prefix
	crc  uint32
	term uint64
	from *Export // nil if the frame lies in the segment's own file
}

func (r frameRef) missing() bool { return r.size == 0 }

// draft is a segment that is being rebuilt: one frameRef for each entry, from the first on.
type draft struct {
	wantedSegment
	mark   logfile.Mark
	file   logfile.File // nil if the file is missing
	frames []frameRef

	// headers has term and checksum of the entries whose header is whole and whose body is not.
	headers map[uint64]frameRef
	// synced is the last entry that is known to be synced. The marks in headers raise it.
	synced uint64
	// wholeEnd is the byte at which the last whole frame ends.
	wholeEnd int64
	// unreadableEnd is the byte at which the last unreadable page ends, or 0 if there is none.
	unreadableEnd int64
	// unchecked says that the seal and the mark no longer describe this segment.
	unchecked bool
}

func (d *draft) close() {
	if d.file != nil {
		_ = d.file.Close() // it was only read
	}
}

// scan collects the whole frames of the file, and the whole headers of the other frames.
func (d *draft) scan() error {
	if d.file == nil {
		return nil
	}
	sc := logfile.NewScanner(d.file, d.found.Size, d.first)
	for !sc.Done() {
		at := sc.Off
		h, _, bad := sc.Frame()
		if bad == nil {
			if !d.tail && h.Index > d.last {
				break // the file is too long: this entry belongs to the next segment
			}
			d.pad(h.Index)
			d.frames[h.Index-d.first] = frameRef{off: at, size: int(sc.Off - at), crc: h.CRC, term: h.Term}
			d.synced, d.wholeEnd = max(d.synced, h.Mark.Index), sc.Off
			continue
		}
		if h, err := sc.HeaderAt(at); err == nil && h.Index == sc.Next {
			d.headers[h.Index] = frameRef{crc: h.CRC, term: h.Term}
			d.synced = max(d.synced, h.Mark.Index)
		}
		if _, _, ok := sc.Resync(); !ok {
			break
		}
	}
	d.unreadableEnd = sc.UnreadableEnd
	return sc.SystemErr
}

// lastIndex is the last entry that the draft has a frameRef for.
func (d *draft) lastIndex() uint64 { return d.first + uint64(len(d.frames)) - 1 }

// pad adds missing entries until the draft reaches entry last.
func (d *draft) pad(last uint64) {
	for uint64(len(d.frames)) < last+1-d.first {
		d.frames = append(d.frames, frameRef{})
	}
}

// dropTorn ends the draft at the first hole above entry last. The entries after such a hole were
// never acknowledged.
func (d *draft) dropTorn(last uint64) {
	for i, ref := range d.frames {
		if ref.missing() && d.first+uint64(i) > last {
			d.frames = d.frames[:i]
			return
		}
	}
}

// endUnreadable reports whether the last segment has unreadable bytes beyond everything that is
// known: the synced entries, and the whole entries that follow them. Such bytes may have held
// acknowledged entries.
func (d *draft) endUnreadable() bool {
	known := int64(0)
	if d.mark.Segment == d.first {
		known = d.mark.Offset
	}
	for i, ref := range d.frames {
		if ref.missing() && d.first+uint64(i) > d.synced {
			break
		}
		known = max(known, ref.off+int64(ref.size))
	}
	return d.unreadableEnd > known
}

// lacking lists the missing entries in frames. That is either d.frames or a candidate to replace
// it.
func (d *draft) lacking(frames []frameRef) []Run {
	var runs []Run
	for i, ref := range frames {
		if ref.missing() {
			runs = extend(runs, d.first+uint64(i))
		}
	}
	return runs
}

// imported counts the frames that come from exports.
func (d *draft) imported() (n uint64) {
	for _, ref := range d.frames {
		if ref.from != nil {
			n++
		}
	}
	return n
}

// check compares complete frames with the seal and the mark, and requires that terms do not fall.
func (d *draft) check(frames []frameRef) error {
	if d.unchecked {
		return nil
	}
	var size int64
	var chain uint32
	var term uint64
	for i, ref := range frames {
		index := d.first + uint64(i)
		if ref.term < term {
			return &DifferentError{
				index, fmt.Sprintf("term %d or later", term), fmt.Sprintf("term %d", ref.term),
			}
		}
		size, chain, term = size+int64(ref.size), logfile.Chain(chain, ref.crc), ref.term
		m := d.mark
		if m.Segment == d.first && m.Index == index && (m.CRC != ref.crc || m.Offset != size) {
			const text = "an entry that ends at byte %d with checksum %08x"
			return &DifferentError{
				index, fmt.Sprintf(text, m.Offset, m.CRC), fmt.Sprintf(text, size, ref.crc),
			}
		}
	}
	last := d.first + uint64(len(frames)) - 1
	if sl := d.seal; sl != nil && (sl.Size != size || sl.Chain != chain || sl.Last != last) {
		const text = "the end of a segment of %d bytes with checksum chain %08x"
		return &DifferentError{
			sl.Last, fmt.Sprintf(text, sl.Size, sl.Chain), fmt.Sprintf(text, size, chain),
		}
	}
	return nil
}

// writeTo copies the frames into a new segment file.
func (d *draft) writeTo(ctx context.Context, out logfile.File) error {
	to := bufio.NewWriterSize(io.NewOffsetWriter(out, 0), logfile.ScanWindow)
	var buf []byte
	for i, ref := range d.frames {
		if err := ctx.Err(); err != nil {
			return err
		}
		from := d.file
		if ref.from != nil {
			from = ref.from.f
		}
		buf = slices.Grow(buf[:0], ref.size)[:ref.size]
		n, err := from.ReadAt(buf, ref.off)
		if n == ref.size {
			_, err = to.Write(buf)
		}
		if err != nil {
			return fmt.Errorf("copying entry %d: %w", d.first+uint64(i), err)
		}
	}
	return to.Flush()
}
