package model

import (
	"forebay/internal/record"
	"forebay/replicate/state"
)

// gather reports whether a delivery waits for more batches, or for the entry of its run. Chance
// stands for the settings, which may change at any time.
func (n *node) gather(d *delivery, cursor uint64) bool {
	w, name := n.w, d.sink.name
	if !w.withRuns || w.faultFree || (!d.untouched && w.mistake != GathersAtOnce) || cursor <= d.sink.reached {
		return false
	}
	plan := record.RunPlan{MaxBytes: 4}
	for _, info := range n.st.Batches(cursor, int(plan.MaxBytes)) {
		part := record.RunPart{Seq: info.ID.Seq, Bytes: 1, Ranges: info.Ranges}
		for _, i := range n.readLetters(name, part.Seq) {
			part.Letters = append(part.Letters, i.id)
		}
		plan.Add(part)
	}
	if _, last := n.st.RunOf(name, cursor); last > cursor || w.chance(8) {
		return false
	}
	if plan.Last == cursor {
		return !plan.Full
	}
	d.stage, d.untouched = settlingStage, false
	run := state.Run{Sink: name, Term: d.term, First: cursor, Last: plan.Last}
	n.propose(state.Encode(run), nil, func(state.Outcome) { d.stage = idleStage })
	return true
}

// run checks that no two records of a run have one name.
func (t *oracle) run(w *World, e state.Run) {
	t.runs[sinkBatch{e.Sink, e.Last}] = e.First
	batchOf := map[record.RecordID]uint64{}
	for seq := e.First; seq <= e.Last; seq++ {
		for _, s := range t.batchFor(e.Sink, seq) {
			if other, seen := batchOf[w.idOf(s)]; seen && other != seq {
				w.fail("the run %d to %d of sink %s has the name %v twice", e.First, e.Last, e.Sink, w.idOf(s))
			}
			batchOf[w.idOf(s)] = seq
		}
	}
}

// runFor lists the records that a sink gets under a number.
func (t *oracle) runFor(sink string, last uint64) (all []int32) {
	first, gathered := t.runs[sinkBatch{sink, last}]
	if !gathered {
		first = last
	}
	for seq := first; seq <= last; seq++ {
		all = append(all, t.batchFor(sink, seq)...)
	}
	return all
}

// loseRuns follows a recovery from one disk. If the bounds of a run are lost, a sink that knows
// only names may get its records again, and those after it.
func (t *oracle) loseRuns(w *World, before map[sinkBatch]uint64) {
	for _, s := range w.sinks {
		for run, first := range before {
			if run.sink != s.name || t.runs[run] == first {
				continue
			}
			for seq, records := range s.batches {
				if seq < first {
					continue
				}
				t.doubtful[seq] = true
				for _, r := range records {
					t.lost[r] = true
				}
			}
		}
	}
}
