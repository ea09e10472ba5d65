package recordview

import (
	"errors"
	"slices"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// search finds the places at which one lane has a record.
type search struct {
	*lane
	wanted record.RecordID
	// found gets each of them, in any order. The record is valid during the call.
	found func(sighting, *record.Record) error
	// reached says that the log has an offset of the partition that is not above the wanted one.
	reached bool
}

// sighting is one place of the record.
type sighting struct {
	// seq is 0 for a letter that no batch has taken. cutAt is 0 before the cut.
	seq   uint64
	cutAt int64
	// parcel is nil unless the record is a letter here. note is a dead letter's newest.
	parcel *state.Parcel
	note   state.Note
}

// sides says on which sides of the wanted offset a batch has offsets. Both include that offset.
type sides struct{ below, above bool }

// compare notes a range of offsets, and reports whether it covers the wanted one.
func (s *search) compare(r record.Range, has *sides) bool {
	if r.Topic != s.wanted.Topic || r.Partition != s.wanted.Partition {
		return false
	}
	below, above := r.First <= s.wanted.Offset, r.Last >= s.wanted.Offset
	has.below, has.above, s.reached = has.below || below, has.above || above, s.reached || below
	return below && above
}

// inBlocks searches all batches. The state has the ranges of the newer ones. Those of the older
// ones are only in their blocks.
func (s *search) inBlocks() error {
	open, repeats := s.LastSeq()+1, s.MayRepeat(s.wanted)
	var ranged sides
	var forgotten uint64 // the newest batch without ranges
	for info := range s.cutFrom(0) {
		open = max(open, info.ID.Seq+1)
		if len(info.Ranges) == 0 && info.Records > 0 {
			forgotten = info.ID.Seq
		}
		if slices.ContainsFunc(info.Ranges, func(r record.Range) bool { return s.compare(r, &ranged) }) {
			if _, err := s.inBatch(info); err != nil {
				return err
			}
		}
	}
	if repeats || !ranged.above {
		if _, err := s.inBatch(record.BatchInfo{ID: s.id(open)}); err != nil {
			return err
		}
	}
	switch {
	case repeats:
		_, _, err := s.scan(0, forgotten, func(sides) bool { return false })
		return err
	case s.reached:
		return nil
	}
	return s.bisect(s.FirstSeq(), forgotten)
}

// bisect searches batches in which the partition's offsets ascend. Some may lack the partition.
func (s *search) bisect(first, last uint64) error {
	for first <= last {
		middle := first + (last-first)/2
		seq, has, err := s.scan(middle, last, func(has sides) bool { return has.below || has.above })
		switch {
		case err != nil || (has.below && has.above):
			return err
		case has.below:
			first = seq + 1
		default:
			last = middle - 1
		}
	}
	return nil
}

// scan searches one batch after the other, and returns the one at which it was told to stop.
func (s *search) scan(first, last uint64, stop func(sides) bool) (uint64, sides, error) {
	for info := range s.cutFrom(first) {
		if info.ID.Seq > last {
			break
		}
		if has, err := s.inBatch(info); err != nil || stop(has) {
			return info.ID.Seq, has, err
		}
	}
	return 0, sides{}, nil
}

// inBatch reads a batch's summaries, and decodes only a block that covers the offset.
func (s *search) inBatch(info record.BatchInfo) (has sides, err error) {
	layout, _, there := s.layoutOf(info.ID.Seq)
	if !there {
		return has, nil
	}
	err = s.blocks(layout, 0, func(b block) error {
		for _, span := range b.Spans {
			if s.compare(record.Range{Topic: span.Topic, Partition: span.Partition, First: span.First, Last: span.Last}, &has) {
				return s.records(b, nil, s.picker(sighting{seq: info.ID.Seq, cutAt: info.CutAt}))
			}
		}
		return nil
	})
	return has, s.unlessReleased(info.ID.Seq, err)
}

// unlessReleased drops the error of a read that retention has overtaken.
func (s *search) unlessReleased(seq uint64, err error) error {
	if seq < s.FirstSeq() && !errors.Is(err, errEnough) {
		return nil
	}
	return err
}

func (s *search) picker(at sighting) func(*record.Record) error {
	return func(rec *record.Record) error {
		if s.wanted != (record.RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset}) {
			return nil
		}
		return s.found(at, rec)
	}
}

// inLetters searches the dead letters and redriven records of the batches from a number on, and
// those that wait for a batch.
func (s *search) inLetters(from uint64) error {
	waiting := s.WaitingWith(s.wanted) // first, because a cut may take them meanwhile
	for info := range s.cutFrom(from) {
		layout, _ := s.Layout(info.ID.Seq)
		for _, p := range layout.Parcels {
			waiting = slices.DeleteFunc(waiting, func(w state.Parcel) bool { return w.Index == p.Index })
			err := s.inParcel(sighting{seq: info.ID.Seq, cutAt: info.CutAt, parcel: &p})
			if err := s.unlessReleased(info.ID.Seq, err); err != nil {
				return err
			}
		}
	}
	for _, p := range waiting {
		if err := s.inParcel(sighting{parcel: &p}); err != nil {
			return err
		}
	}
	return nil
}

func (s *search) inParcel(at sighting) error {
	letters, err := at.parcel.Letters(s.fetch)
	i := slices.IndexFunc(letters, func(l state.Letter) bool { return l.RecordID == s.wanted })
	if i < 0 {
		return err
	}
	notes := letters[i].Notes
	if at.parcel.From != "" {
		at.note = notes[len(notes)-1]
	}
	return s.letters(*at.parcel, s.picker(at))
}
