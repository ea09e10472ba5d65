package replicate

import "forebay/replicate/state"

// RefusedBetween counts a sink's refused records in the batches from `from` on and below `to`.
func (v views) RefusedBetween(sink string, from, to uint64) int64 {
	return query(v, func(st *state.State) int64 { return st.RefusedBetween(sink, from, to) })
}
