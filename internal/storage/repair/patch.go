package repair

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"forebay/internal/storage/logfile"
)

// Patched is the result of Patch.
type Patched struct {
	// Entries counts the entries that were put in. Segments names the segments that were replaced.
	Entries  uint64
	Segments []uint64
	// Lacking lists the damaged or missing entries that the export does not have.
	Lacking []Run
	// Quarantine is the directory that keeps the replaced files, relative to the log's directory.
	// It is "" if nothing was replaced.
	Quarantine string
}

// Patch replaces damaged and missing entries with those of an export. Each must have the index,
// term and checksum that the log still knows of it; otherwise Patch returns a *DifferentError and
// changes nothing. A segment that the export cannot complete stays as it is. Manifest and mark
// stay, too.
func (h *Held) Patch(x *Export, at time.Time) (*Patched, error) {
	s, err := h.survey()
	if err != nil {
		return nil, err
	}
	if s.Manifest.Epoch == 0 {
		return nil, fmt.Errorf("%w; an import can restore entries, but cannot recreate the manifest", s.Err())
	}
	p := &patcher{rebuilder{staging: staging{h: h, s: s, noun: "import", at: at}}, x}
	defer p.discard()
	for _, want := range p.wanted() {
		if err := p.segment(want); err != nil {
			return nil, fmt.Errorf("segment %s: %w", logfile.SegmentName(want.first), err)
		}
	}
	done := &Patched{Entries: p.out.Entries, Segments: p.out.Segments, Lacking: p.out.Lacking}
	if p.place == "" && len(s.Foreign) == 0 {
		return done, nil
	}
	if done.Quarantine, err = p.commit(nil, nil); done.Quarantine == "" {
		return nil, err
	}
	return done, err
}

// patcher is the policy of Patch. Its one source is an export, which may be of any age. So the log
// is always right where the two differ.
type patcher struct {
	rebuilder
	x *Export
}

func (p *patcher) segment(want wantedSegment) error {
	d, err := p.open(want)
	if err != nil {
		return err
	}
	defer d.close()
	return p.rebuild(context.Background(), d, p)
}

// bound implements policy.
func (p *patcher) bound(d *draft) error {
	switch {
	case !d.tail:
		d.pad(d.last)
	case d.endUnreadable():
		d.pad(d.synced)
		p.coverUnreadable(d)
	default:
		d.dropTorn(d.synced)
		d.pad(d.synced)
	}
	return nil
}

// coverUnreadable extends the draft until its entries cover the unreadable bytes. Nothing else
// tells how many entries were acknowledged there. It stops at an entry that the export lacks.
func (p *patcher) coverUnreadable(d *draft) {
	for index, covered := d.first, int64(0); covered < d.unreadableEnd; index++ {
		d.pad(index)
		size := cmp.Or(d.frames[index-d.first].size, p.x.index[index].size)
		if size == 0 {
			return
		}
		covered += int64(size)
	}
}

// fill implements policy.
func (p *patcher) fill(d *draft) (bool, error) {
	for i, own := range d.frames {
		index := d.first + uint64(i)
		offered, ok := p.x.index[index]
		if !ok || !own.missing() {
			continue
		}
		if h, ok := d.headers[index]; ok && (h.term != offered.term || h.crc != offered.crc) {
			return false, different(index, h, offered)
		}
		d.frames[i] = offered
	}
	if lacking := d.lacking(d.frames); len(lacking) > 0 {
		p.out.Lacking = append(p.out.Lacking, lacking...)
		return false, nil
	}
	return true, d.check(d.frames)
}

// accept implements policy. A finished segment is also replaced if extra bytes follow its frames.
func (p *patcher) accept(d *draft) bool {
	return d.imported() > 0 || (d.seal != nil && d.found != nil && d.found.Size != d.seal.Size)
}
