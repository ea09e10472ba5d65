package mend

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/internal/storage/repair"
)

// DifferentError says that an entry is whole on all nodes, but not the same.
type DifferentError struct {
	Lane  uint32
	Index uint64
	// Nodes lists the nodes that differ from the majority. It is empty if there is no majority.
	Nodes []string
	// Sums are the checksums of the entry, by node.
	Sums map[string]uint32
}

// Error names lane, entry and nodes.
func (e *DifferentError) Error() string {
	var sums []string
	for _, node := range slices.Sorted(maps.Keys(e.Sums)) {
		sums = append(sums, fmt.Sprintf("%s has %08x", node, e.Sums[node]))
	}
	who := "no majority agrees on its content"
	if len(e.Nodes) > 0 {
		who = strings.Join(e.Nodes, ", ") + " disagrees with the majority"
	}
	return fmt.Sprintf("entry %d of lane %d differs between nodes: %s (%s)", e.Index, e.Lane, who,
		strings.Join(sums, ", "))
}

// compare compares scrubbed segments with the copies of the other nodes.
//
// Entry 1 is left out. It is the first configuration, which each node writes for itself when a
// cluster forms. If two formations race, the copies may name different incarnations, and Raft
// still takes them for equal.
func (s *scrubber) compare(ctx context.Context, lane uint32, r *repair.Reader, read []repair.Scrubbed, t *tally) {
	var runs []wireRange
	var own []uint32
	for _, got := range read {
		if first := max(got.First, 2); first <= got.Last {
			runs, own = append(runs, wireRange{First: first, Last: got.Last}), append(own, got.Chain)
		}
	}
	if len(runs) == 0 {
		return
	}
	for _, node := range s.cfg.Peers() {
		theirs, ok := s.chains(ctx, lane, node, runs)
		if !ok {
			continue // the node is away or busy; the next round tries again
		}
		for i, c := range theirs {
			size := runs[i].Last + 1 - runs[i].First
			if c.Entries != size {
				continue // trimmed, uncommitted or damaged there; its own scrub finds damage
			}
			t.compared += size
			if c.Chain == own[i] {
				continue
			}
			if index := s.locate(ctx, lane, node, r, runs[i]); index > 0 {
				t.found++
				s.judge(ctx, lane, r, index)
				return // the lane may have been closed and repaired
			}
		}
	}
}

// chains asks a node for the chain of each run.
func (s *scrubber) chains(ctx context.Context, lane uint32, node string, runs []wireRange) ([]chain, bool) {
	var answers []chain
	err := ask(ctx, s.cfg.Hub, node, chainsKind, request{Lane: lane, Runs: runs}, &answers)
	return answers, err == nil && len(answers) == len(runs)
}

// parts is the number of pieces into which locate divides a run at each step.
const parts = 64

// locate returns the first entry of a run that differs, or 0 if it finds none.
func (s *scrubber) locate(ctx context.Context, lane uint32, node string, r *repair.Reader, in wireRange) uint64 {
	for {
		size := in.Last + 1 - in.First
		step := max((size+parts-1)/parts, 1)
		var runs []wireRange
		for first := in.First; first <= in.Last; first += step {
			runs = append(runs, wireRange{First: first, Last: min(first+step-1, in.Last)})
		}
		theirs, ok := s.chains(ctx, lane, node, runs)
		if !ok {
			return 0
		}
		at := -1
		for i := range runs {
			own, entries, err := r.Chain(repair.Run{First: runs[i].First, Last: runs[i].Last})
			if size := runs[i].Last + 1 - runs[i].First; err != nil || entries != size || theirs[i].Entries != size {
				return 0 // trimmed meanwhile
			}
			if own != theirs[i].Chain {
				at = i
				break
			}
		}
		if at < 0 {
			return 0
		}
		if in = runs[at]; in.First == in.Last {
			return in.First
		}
	}
}

// judge asks all nodes for one entry, and reports those that differ from the majority.
func (s *scrubber) judge(ctx context.Context, lane uint32, r *repair.Reader, index uint64) {
	own, entries, err := r.Chain(repair.Run{First: index, Last: index})
	if err != nil || entries != 1 {
		return
	}
	e := &DifferentError{Lane: lane, Index: index, Sums: map[string]uint32{s.cfg.Node: own}}
	for _, node := range s.cfg.Peers() {
		if c, ok := s.chains(ctx, lane, node, []wireRange{{First: index, Last: index}}); ok && c[0].Entries == 1 {
			e.Sums[node] = c[0].Chain
		}
	}
	e.Nodes = oddOnes(e.Sums)
	if slices.Contains(e.Nodes, s.cfg.Node) {
		s.found(lane, "differs", e)
		return
	}
	s.metrics.found.WithLabelValues("elsewhere").Inc()
	s.cfg.Logger.Error("copies of a lane differ between nodes", "lane", lane, "index", index, "nodes", e.Nodes, "error", e)
}

// oddOnes returns the nodes whose sum differs from the majority's, or nil without a majority.
func oddOnes(sums map[string]uint32) []string {
	votes := map[uint32]int{}
	for _, sum := range sums {
		votes[sum]++
	}
	for sum, n := range votes {
		if 2*n <= len(sums) {
			continue
		}
		var odd []string
		for _, node := range slices.Sorted(maps.Keys(sums)) {
			if sums[node] != sum {
				odd = append(odd, node)
			}
		}
		return odd
	}
	return nil
}
