package state

import "forebay/internal/record"

// RefusedBefore returns the test for the records that a sink has refused in a batch before its
// cursor, or nil if there are none. The test is valid until the state changes. known is false if
// the batch's refusals may have been forgotten.
func (s *State) RefusedBefore(sink string, seq uint64) (refused func(record.RecordID) bool, known bool) {
	if at, found := s.left.find(seq, sink); found {
		return s.left.batches[at].has, true
	}
	k, err := s.sink(sink)
	// Pruning leaves the list nearly full, and takes only its oldest batches.
	pruned := s.left.runs > maxLeftOut/2 && seq <= s.left.batches[0].seq
	return nil, err == nil && (k.parked+k.dropped+k.sent == 0 || !pruned)
}
