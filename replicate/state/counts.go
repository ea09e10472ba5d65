package state

// GapsEver counts the gaps, also those that are no longer kept.
func (s *State) GapsEver() uint64 { return s.gapsForgotten + uint64(len(s.gaps)) }

// ParkedBySink counts the records that are parked now.
func (s *State) ParkedBySink() map[string]int64 {
	counts := map[string]int64{}
	for sink, ids := range s.parked.index.bySink {
		counts[sink] = int64(len(ids))
	}
	return counts
}

// ParkedTotal sums up the records that one sink has parked now.
type ParkedTotal struct {
	Records int64
	// Bytes is the sink's share of [State.ParkedBytes].
	Bytes int64
	// FirstSeq is the batch of the record that was parked first.
	FirstSeq uint64
}

// ParkedTotals has an entry for each sink that has parked records. It does not scan the records.
func (s *State) ParkedTotals() map[string]ParkedTotal {
	totals := map[string]ParkedTotal{}
	for sink, ids := range s.parked.index.bySink {
		totals[sink] = ParkedTotal{int64(len(ids)), s.parked.index.sinkBytes[sink], s.parked.find(ids[0]).Batch.Seq}
	}
	return totals
}
