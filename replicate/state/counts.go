package state

// GapsEver counts the gaps, also those that are no longer kept.
func (s *State) GapsEver() uint64 { return s.gapsForgotten + uint64(len(s.gaps)) }

// ParkedBySink counts the records that are parked now.
func (s *State) ParkedBySink() map[string]int64 {
	counts := map[string]int64{}
	for i := range s.parked.refs {
		counts[s.parked.refs[i].Sink]++
	}
	return counts
}
