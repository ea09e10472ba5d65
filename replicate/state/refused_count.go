package state

// RefusedBetween counts the records that stay out when a sink gets the batches from `from` on and
// below `to` again.
func (s *State) RefusedBetween(sink string, from, to uint64) (records int64) {
	if k, err := s.sink(sink); err == nil && from <= k.cursor && k.cursor < to {
		records = int64(k.excluded.records)
	}
	for _, b := range s.left.batches {
		if b.sink == sink && from <= b.seq && b.seq < to {
			records += int64(b.records)
		}
	}
	return records
}
