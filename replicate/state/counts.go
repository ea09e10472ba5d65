package state

// GapsEver counts the gaps, also those that are no longer kept.
func (s *State) GapsEver() uint64 { return s.gapsForgotten + uint64(len(s.gaps)) }
