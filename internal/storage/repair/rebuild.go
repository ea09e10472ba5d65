package repair

import (
	"context"
	"maps"
	"os"
	"slices"

	"forebay/internal/storage/logfile"
)

// policy holds the three decisions in which Patch and Mend differ. rebuild calls the methods in
// this order, each at most once per segment. None of them changes the log.
type policy interface {
	// bound decides which entries the segment must hold, and pads the draft to them.
	bound(d *draft) error
	// fill puts missing entries in. It returns false if the segment is to stay as it is.
	fill(d *draft) (bool, error)
	// accept takes note of a complete draft, and reports whether it must replace the file.
	accept(d *draft) bool
}

// rebuilder is the mechanism of Patch and Mend. It rebuilds each damaged segment from the
// segment's whole frames and the frames of exports, and stages the result.
type rebuilder struct {
	staging
	out Mended
}

// wantedSegment is one segment as it should be.
type wantedSegment struct {
	first, last uint64
	tail        bool             // it is the last segment
	found       *logfile.Segment // nil if the file is missing
	seal        *logfile.Seal    // nil if the manifest has none
}

// wanted lists the segments that the log should have. These are the files that exist, and the
// missing ones that the manifest, a seal or the mark names.
func (r *rebuilder) wanted() []wantedSegment {
	s := r.s
	found := map[uint64]*logfile.Segment{}
	names := slices.AppendSeq([]uint64{s.Manifest.First}, maps.Keys(s.Seals))
	for i, sv := range s.Segments {
		found[sv.First] = &s.Segments[i]
		names = append(names, sv.First)
		if sv.Seal != nil {
			names = append(names, sv.Seal.Last+1)
		}
	}
	if s.Mark.Segment > 0 {
		names = append(names, s.Mark.Segment)
	}
	slices.Sort(names)
	names = slices.DeleteFunc(slices.Compact(names), func(first uint64) bool {
		return first > max(s.Synced, s.Manifest.First) && found[first] == nil
	})
	var list []wantedSegment
	for i, first := range names {
		want := wantedSegment{
			first: first, last: max(s.Synced, first-1), tail: i == len(names)-1, found: found[first],
		}
		if sl, ok := s.Seals[first]; ok {
			want.seal, want.last = &sl, sl.Last
		} else if !want.tail {
			want.last = names[i+1] - 1
		}
		list = append(list, want)
	}
	return list
}

// open returns an empty draft of a segment. The caller closes it.
func (r *rebuilder) open(want wantedSegment) (d *draft, err error) {
	d = &draft{wantedSegment: want, mark: r.s.Mark, synced: want.last, headers: map[uint64]frameRef{}}
	if want.found != nil {
		d.file, err = r.h.files.Open(r.h.p.Segment(want.first), os.O_RDONLY)
	}
	return d, err
}

// rebuild completes one draft, and stages it if the policy wants the file replaced.
func (r *rebuilder) rebuild(ctx context.Context, d *draft, p policy) error {
	if err := d.scan(); err != nil {
		return err
	}
	if err := p.bound(d); err != nil {
		return err
	}
	if len(d.lacking(d.frames)) == 0 && d.check(d.frames) != nil {
		clear(d.frames) // each frame is whole, but they are not the frames that were written here
	}
	if len(d.lacking(d.frames)) > 0 {
		if filled, err := p.fill(d); err != nil || !filled {
			return err
		}
	}
	if !p.accept(d) {
		return nil
	}
	r.out.Entries += d.imported()
	r.out.Segments = append(r.out.Segments, d.first)
	return r.put(logfile.RelSegment(d.first), func(f logfile.File) error { return d.writeTo(ctx, f) })
}
