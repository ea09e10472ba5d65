package state

import (
	"slices"

	"forebay/internal/record"
)

func (s *State) applyReadmit(e Readmit) error {
	if err := checkTime(e.At); err != nil {
		return err
	}
	k, err := s.atCursor(e.Sink, e.Term, e.Seq)
	if err != nil {
		return err
	}
	excluded, giveBack := s.exclusionsOf(k, e.Seq)
	defer giveBack()
	var taken exclusions
	for _, id := range e.Records {
		if excluded.has(id) {
			excluded.remove(id)
			taken.add(id)
		}
	}
	s.parked.remove(s.LeftOutParked(k.name, e.Seq, taken.has))
	s.dropped = slices.DeleteFunc(s.dropped, func(d DroppedRecord) bool {
		return d.Sink == k.name && d.Batch.Seq == e.Seq && taken.has(d.Record)
	})
	s.advanceClock(e.At)
	return nil
}

// Refusals is [State.Excluded] for any kept batch, also one before the sink's cursor.
func (s *State) Refusals(sink string, seq uint64) []record.RecordID {
	if at, found := s.left.find(seq, sink); found {
		return s.left.batches[at].list()
	}
	return s.Excluded(sink, seq)
}

// RedrivesTo lists the parcels of records that were redriven to a sink, delivered or not.
func (s *State) RedrivesTo(sink string) (parcels []OpenParcel) {
	add := func(p Parcel, seq uint64) {
		if p.To == sink && p.From == "" {
			parcels = append(parcels, OpenParcel{p, seq})
		}
	}
	for i := range s.batches {
		for _, p := range s.batches[i].parcels {
			add(p, s.batches[i].seq)
		}
	}
	for i := range s.waiting {
		add(s.waiting[i].Parcel, 0)
	}
	return parcels
}
