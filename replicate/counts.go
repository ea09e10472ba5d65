package replicate

import "forebay/replicate/state"

// MaxBatches is how many batches a lane keeps at most, unless Config.MaxBatches says otherwise.
const MaxBatches = defaultMaxBatches

// KeptBatches counts the batches that the lane keeps.
func (v views) KeptBatches() uint64 {
	return query(v, func(st *state.State) uint64 { return st.Kept(st.LastSeq()) })
}

// GapsEver counts the lane's gaps, also those that it no longer lists.
func (v views) GapsEver() uint64 { return query(v, (*state.State).GapsEver) }

// ParkedBySink counts the records that are parked now.
func (v views) ParkedBySink() map[string]int64 { return query(v, (*state.State).ParkedBySink) }

// ParkedTotals has an entry for each sink that has parked records.
func (v views) ParkedTotals() map[string]state.ParkedTotal {
	return query(v, (*state.State).ParkedTotals)
}
