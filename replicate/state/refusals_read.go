package state

import "forebay/internal/record"

// RefusedIn returns the test for the records that a sink has refused in a kept batch. The test may
// be nil if there are none, and is valid until the state changes. known is false if the batch's
// refusals may have been forgotten.
func (s *State) RefusedIn(sink string, seq uint64) (refused func(record.RecordID) bool, known bool) {
	k, err := s.sink(sink)
	if err != nil {
		return nil, false
	}
	if seq == k.cursor {
		return k.excluded.has, true
	}
	if at, found := s.left.find(seq, sink); found {
		return s.left.batches[at].has, true
	}
	// Version 0.2 kept no refusals, and left delivered at 0.
	return nil, k.parked+k.dropped+k.sent == 0 || (k.delivered > 0 && !s.mayBePruned(seq))
}

// HasRefused is RefusedIn for one record.
func (s *State) HasRefused(sink string, seq uint64, id record.RecordID) (refused, known bool) {
	has, known := s.RefusedIn(sink, seq)
	return has != nil && has(id), known
}

// mayBePruned tells whether a batch's refusals may have made room for newer ones. Pruning leaves
// no mark. But it takes the oldest batches, and the last that it took did not fit beside the rest.
func (s *State) mayBePruned(seq uint64) bool {
	ever, room := int64(0), int64(maxLeftOut-s.left.runs)
	for _, k := range s.sinks {
		ever += k.parked + k.dropped + k.sent
		room -= int64(k.excluded.runs()) // a rewind takes these out of the list
	}
	if ever <= maxLeftOut {
		return false
	}
	last := s.lastSeq
	if len(s.left.batches) > 0 {
		last = s.left.batches[0].seq
	}
	for i := s.batchIndex(seq); i < len(s.batches) && s.batches[i].seq <= last; i++ {
		most := s.batches[i].records
		for _, p := range s.batches[i].parcels {
			most += p.Records
		}
		if most > room {
			return true
		}
	}
	return false
}
