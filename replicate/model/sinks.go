package model

import (
	"slices"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// kind is how a sink treats a batch that it already has.
type kind int

const (
	// fenced is like a database. It remembers its newest term and its batches.
	fenced kind = iota
	// named is like files. It knows a batch only by its number, so the first writer wins.
	named
	// repeating accepts every batch, however often it comes.
	repeating
)

// sink is a destination. It survives whatever happens to the cluster.
type sink struct {
	name    string
	kind    kind
	term    uint64
	batches map[uint64][]int32
	has     map[int32]bool
	// gone are the records that it lost by being restored.
	gone     map[int32]bool
	restored bool
	// reached is the highest cursor that was set back.
	reached uint64
}

// stage is the progress of a delivery.
type stage int

const (
	idleStage stage = iota
	settlingStage
	settledStage // the sink may write
	writtenStage
	doneStage // waits for its done entry
)

// delivery is one attempt of a leader to deliver a batch.
type delivery struct {
	node    *node
	term    uint64
	sink    *sink
	stage   stage
	seq     uint64
	records []int32
	// refused is set by the mistake RefusedLate: these refusals are recorded after the write.
	refused *state.Refuse
	// untouched says that the sink has written the last attempt, so a run may follow.
	untouched bool
}

// writeLate lets the write of a deposed leader arrive.
func (w *World) writeLate() {
	if len(w.late) == 0 {
		return
	}
	i := w.rng.IntN(len(w.late))
	d := w.late[i]
	w.late = slices.Delete(w.late, i, i+1)
	w.note("late, of term %d", d.term)
	w.write(d)
}

func (w *World) forgetLate(n *node) {
	w.late = slices.DeleteFunc(w.late, func(d *delivery) bool { return d.node == n })
}

// claim opens a sink for a term. It returns false if a newer term has the sink.
func (w *World) claim(s *sink, term uint64) bool {
	if s.kind != fenced || w.mistake == NoFence {
		return true
	}
	if term < s.term {
		return false
	}
	s.term = term
	return true
}

// write makes a batch durable in a sink. It returns false if the writer is fenced off.
func (w *World) write(d *delivery) bool {
	s := d.sink
	if !w.claim(s, d.term) {
		w.note("%s refuses term %d", s.name, d.term)
		return false
	}
	if s.kind != repeating && w.mistake != NoFence {
		if _, there := s.batches[d.seq]; there {
			return true
		}
	}
	w.note("%s gets batch %d: %v", s.name, d.seq, d.records)
	if s.batches == nil {
		s.batches, s.has = map[uint64][]int32{}, map[int32]bool{}
	}
	if old, there := s.batches[d.seq]; there && s.kind == repeating {
		w.oracle.sameBatch(w, s, d.seq, old)
	}
	s.batches[d.seq] = d.records
	for _, r := range d.records {
		w.oracle.delivered(w, s, r)
		s.has[r] = true
		delete(s.gone, r)
	}
	return true
}

// deliver advances one sink's delivery by one stage.
func (n *node) deliver() {
	l := n.lead
	if n.w.withLetters && !n.w.faultFree && l.open && n.w.chance(4) {
		n.redrive()
	}
	at := n.w.rng.IntN(len(n.w.sinks))
	s := n.w.sinks[at]
	d := l.deliveries[at]
	if d == nil {
		d = &delivery{node: n, term: l.term, sink: s}
		l.deliveries[at] = d
	}
	switch d.stage {
	case idleStage:
		if l.open || n.w.mistake == NoBarrier {
			n.attempt(d)
		}
	case settledStage:
		if n.w.chance(2) {
			return // the sink is slow
		}
		if n.w.mistake == DoneFirst {
			d.stage = writtenStage
			break
		}
		if n.write(d) {
			d.stage, d.untouched = writtenStage, true
		}
	case writtenStage:
		n.done(d)
	}
}

func (n *node) write(d *delivery) bool {
	if n.w.write(d) {
		return true
	}
	d.stage = idleStage
	return false
}

// attempt reads the batch at a sink's cursor, and records the sink's refusals.
func (n *node) attempt(d *delivery) {
	k, known := n.st.Sink(d.sink.name)
	if !known || k.Paused || k.Behind == 0 || !n.verify() || !n.w.claim(d.sink, d.term) {
		return
	}
	if !n.compare(d.sink) || n.gather(d, k.Cursor) {
		return
	}
	_, d.seq = n.st.RunOf(d.sink.name, k.Cursor)
	d.untouched = false
	var batches [][]item
	for seq := k.Cursor; seq <= d.seq; seq++ {
		batches = append(batches, append(n.read(seq), n.readLetters(d.sink.name, seq)...))
	}
	if have, there := d.sink.batches[d.seq]; there && d.sink.kind != repeating {
		n.w.oracle.sameBatch(n.w, d.sink, d.seq, have)
		d.stage = writtenStage
		return
	}
	d.records = nil
	n.settle(d, k.Cursor, batches)
}

// settle records the refusals of the batches from seq on, one batch after the other.
func (n *node) settle(d *delivery, seq uint64, batches [][]item) {
	if len(batches) == 0 {
		d.stage = settledStage
		return
	}
	items := batches[0]
	excluded := map[record.RecordID]bool{}
	for _, id := range n.st.Excluded(d.sink.name, seq) {
		excluded[id] = true
	}
	refuse := state.Refuse{Sink: d.sink.name, Term: d.term, Seq: seq, Drop: n.w.chance(3), At: n.clock()}
	for _, i := range items {
		switch {
		case excluded[i.id]:
		case n.w.refuses(d.sink, i.serial):
			refuse.Refusals = append(refuse.Refusals, state.RefusedRecord{
				Refusal: record.Refusal{RecordID: i.id, Reason: "no"}, Indexes: []uint64{i.index}, Bytes: 4,
			})
		default:
			d.records = append(d.records, i.serial)
		}
	}
	if len(refuse.Refusals) == 0 || n.w.mistake == RefusedLate {
		d.refused = nil
		if len(refuse.Refusals) > 0 {
			d.refused = &refuse
		}
		n.settle(d, seq+1, batches[1:])
		return
	}
	d.stage = settlingStage
	n.propose(state.Encode(n.refusalEntry(refuse, items)), nil, func(out state.Outcome) {
		d.stage = idleStage
		if ok(out) && n.verify() {
			n.settle(d, seq+1, batches[1:])
		}
	})
}

// refuses reports whether a sink refuses a record. A database may answer differently each time.
// Files never do.
func (w *World) refuses(s *sink, serial int32) bool {
	if w.withLetters {
		return (s.kind == fenced && w.chance(3)) || (s.kind == named && serial%3 == 1)
	}
	return (s.kind == fenced && w.chance(12)) || (s.kind == named && serial%13 == 5)
}

// done moves the cursor.
func (n *node) done(d *delivery) {
	if d.refused != nil {
		n.propose(state.Encode(*d.refused), nil, nil)
		d.refused = nil
	}
	d.stage = doneStage
	done := record.Done{Sink: d.sink.name, Seq: d.seq, Attempts: 1, StartedAt: n.clock(), DoneAt: n.clock()}
	k, _ := n.st.Sink(d.sink.name)
	keeps := n.w.mistake != ForgetsRefused || k.Delivered == 0
	n.propose(state.Encode(state.Done{Term: d.term, Done: done, Keeps: keeps}), nil, func(out state.Outcome) {
		d.stage, d.untouched = idleStage, d.untouched && ok(out)
		if n.w.mistake == DoneFirst {
			n.w.write(&delivery{node: n, term: d.term, sink: d.sink, seq: d.seq, records: d.records})
		}
	})
}
