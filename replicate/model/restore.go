package model

import (
	"maps"
	"slices"

	"forebay/replicate/state"
)

// restore resets a destination to an earlier copy. Nobody writes to it meanwhile, and its writers
// open it again afterwards.
func (w *World) restore() {
	at := w.rng.IntN(len(w.sinks))
	s := w.sinks[at]
	k, known := w.oracle.ref.Sink(s.name)
	if s.kind == repeating || !known || k.Delivered == 0 || len(s.batches) < 2 {
		return
	}
	for _, n := range w.nodes {
		if n.lead != nil && n.lead.deliveries[at] != nil && n.lead.deliveries[at].stage == settlingStage {
			return // a delivery always waits for the outcome of its refusals
		}
	}
	numbers := slices.Sorted(maps.Keys(s.batches))
	newest := numbers[w.rng.IntN(len(numbers)-1)]
	for _, seq := range numbers {
		if seq > newest {
			for _, r := range s.batches[seq] {
				s.gone[r] = true
				delete(s.has, r)
			}
			delete(s.batches, seq)
		}
	}
	for _, n := range w.nodes {
		if n.lead != nil {
			n.lead.deliveries[at] = nil
		}
	}
	w.late = slices.DeleteFunc(w.late, func(d *delivery) bool { return d.sink == s })
	s.restored = true
	w.note("%s is put back to batch %d", s.name, newest)
}

// compare looks for batches that a destination has lost. It returns false if the cursor must go
// back first.
func (n *node) compare(s *sink) bool {
	k, _ := n.st.Sink(s.name)
	newest := uint64(0)
	for seq := range s.batches {
		newest = max(newest, seq)
	}
	if s.kind == repeating || newest >= k.Delivered {
		return true
	}
	to := n.st.After(newest)
	if to < k.Cursor {
		s.reached = max(s.reached, k.Cursor)
		back := state.SinkBack{Name: s.name, Term: n.lead.term, Cursor: k.Cursor, To: to, At: n.clock()}
		n.propose(state.Encode(back), nil, nil)
	}
	// An operator gives up the batches that the log no longer has.
	for seq := range n.w.oracle.batches {
		if seq > newest && seq < min(to, k.Cursor) {
			for _, r := range n.w.oracle.batchFor(s.name, seq) {
				n.w.oracle.forgotten[refusedBy{s.name, r}] = true
			}
		}
	}
	return to >= k.Cursor
}
