package model

import (
	"encoding/binary"
	"slices"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// A letter gets a serial of its own, as if Kafka had a second record with the same name. So the
// oracle's rules for records hold for letters too: none twice, none lost, none refused and kept.

// letterKey names a letter by its entry, and its record.
type letterKey struct {
	index, term uint64
	id          record.RecordID
}

// sinkBatch names what a batch holds for one sink.
type sinkBatch struct {
	sink string
	seq  uint64
}

// letterState is the oracle's knowledge of letters.
type letterState struct {
	waiting map[uint64][]int32 // by entry: letters that no batch has yet
	carried map[sinkBatch][]int32
	parked  map[uint64]int32 // by the id of the parked record
	lastID  uint64
}

func newLetterState() letterState {
	return letterState{waiting: map[uint64][]int32{}, carried: map[sinkBatch][]int32{}, parked: map[uint64]int32{}}
}

// batchFor returns all that a batch holds for a sink.
func (t *oracle) batchFor(sink string, seq uint64) []int32 {
	return slices.Concat(t.batches[seq], t.carried[sinkBatch{sink, seq}])
}

func (w *World) idOf(serial int32) record.RecordID {
	r := &w.source.records[serial]
	return record.RecordID{Topic: r.partition.topic.name, Partition: r.partition.number, Offset: r.offset}
}

// original returns the record of Kafka that a serial stands for.
func (w *World) original(serial int32) int32 {
	if of, isLetter := w.originals[serial]; isLetter {
		return of
	}
	return serial
}

// named returns the one record of this name that a batch holds for a sink.
func (t *oracle) named(w *World, sink string, seq uint64, id record.RecordID) int32 {
	found := slices.DeleteFunc(t.batchFor(sink, seq), func(s int32) bool { return w.idOf(s) != id })
	if len(found) != 1 {
		w.fail("batch %d has the records %v under the name %v for sink %s", seq, found, id, sink)
	}
	return found[0]
}

// post turns a record into a letter of the last committed entry.
func (t *oracle) post(w *World, serial int32) {
	index := uint64(len(t.entries))
	key := letterKey{index, t.entries[index-1].term, w.idOf(serial)}
	letter, known := w.letters[key] // it may be known after a recovery from one disk
	if !known {
		letter = int32(len(w.source.records))
		twin := w.source.records[serial]
		twin.acked = false
		w.source.records = append(w.source.records, twin)
		w.letters[key], w.originals[letter] = letter, w.original(serial)
	}
	t.waiting[index] = append(t.waiting[index], letter)
}

// letterEntry follows an accepted entry as far as it concerns letters.
func (t *oracle) letterEntry(w *World, entry any) {
	switch e := entry.(type) {
	case state.Send:
		for _, l := range e.Letters {
			serial := t.named(w, e.Sink, e.Seq, l.RecordID)
			if t.refused[refusedBy{e.Sink, serial}] {
				w.fail("record %d of sink %s becomes a letter, and was refused before", serial, e.Sink)
			}
			t.post(w, serial)
		}
		t.refuse(w, asRefuse(e.Sink, e.Seq, e.Letters))
	case state.Park:
		t.refuse(w, asRefuse(e.Sink, e.Seq, e.Letters))
	case state.Redrive:
		for _, l := range e.Letters {
			serial, parked := t.parked[l.ID]
			if !parked {
				w.fail("parked record %d is redriven twice", l.ID)
			}
			delete(t.parked, l.ID)
			t.post(w, serial)
		}
	case state.Cut:
		layout, _ := t.ref.Layout(e.Seq)
		for _, p := range layout.Parcels {
			to := sinkBatch{p.To, e.Seq}
			t.carried[to] = append(t.carried[to], t.waiting[p.Index]...)
			for _, s := range t.waiting[p.Index] {
				t.named(w, p.To, e.Seq, w.idOf(s))
			}
			delete(t.waiting, p.Index)
		}
	}
	for _, ref := range t.ref.ParkedAfter(t.lastID, state.MaxLetters) {
		t.parked[ref.ID], t.lastID = t.named(w, ref.Sink, ref.Batch.Seq, ref.Record), ref.ID
	}
}

func asRefuse(sink string, seq uint64, letters []state.RefusedLetter) state.Refuse {
	e := state.Refuse{Sink: sink, Seq: seq}
	for _, l := range letters {
		e.Refusals = append(e.Refusals, state.RefusedRecord{Refusal: record.Refusal{RecordID: l.RecordID}})
	}
	return e
}

// readLetters reads a batch's letters for a sink from this node's log. It checks that they are
// those of the cut, with the content of their records.
func (n *node) readLetters(sink string, seq uint64) (items []item) {
	w := n.w
	layout, _ := n.st.Layout(seq)
	for _, p := range layout.Parcels {
		if p.To != sink {
			continue
		}
		letters, err := p.Letters(n.fetch)
		if err == nil {
			err = p.Read(n.fetch, new(record.Decoder), 0, func(r *record.Record) error {
				id := record.RecordID{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset}
				serial := w.letters[letterKey{p.Index, n.log[p.Index-n.first].term, id}]
				if value := int32(binary.BigEndian.Uint32(r.Value)); value != w.original(serial) {
					w.fail("letter %d holds record %d, not %d", serial, value, w.original(serial))
				}
				letter := &letters[slices.IndexFunc(letters, func(l state.Letter) bool { return l.RecordID == id })]
				items = append(items, item{id: id, serial: serial, letter: letter})
				return nil
			})
		}
		if err != nil {
			w.fail("node %d cannot read batch %d: its letters: %v", n.at, seq, err)
		}
	}
	// Letters from one block are read in the block's order. The oracle lists them in the order of
	// their entry.
	want := w.oracle.carried[sinkBatch{sink, seq}]
	slices.SortStableFunc(items, func(a, b item) int { return slices.Index(want, a.serial) - slices.Index(want, b.serial) })
	var got []int32
	for _, i := range items {
		got = append(got, i.serial)
	}
	if !slices.Equal(got, want) {
		w.fail("batch %d on node %d has the letters %v for sink %s, and had %v when it was cut", seq, n.at, got, sink, want)
	}
	return items
}

// refusalEntry returns the entry that records an attempt's refusals. In a world with letters it
// often sends them to another sink. That sink is always later in the list, so letters never form a
// cycle.
func (n *node) refusalEntry(e state.Refuse, items []item) any {
	w := n.w
	if !w.withLetters || e.Drop {
		return e
	}
	var letters []state.RefusedLetter
	ordinary := true
	for _, i := range items {
		if !slices.ContainsFunc(e.Refusals, func(r state.RefusedRecord) bool { return r.RecordID == i.id }) {
			continue
		}
		l := state.Letter{RecordID: i.id, Indexes: []uint64{i.index}, Bytes: 4}
		if i.letter != nil {
			l, ordinary = *i.letter, false
		}
		letters = append(letters, state.RefusedLetter{Letter: l, Reason: "no"})
	}
	later := w.sinks[slices.Index(w.sinks, w.sinkNamed(e.Sink))+1:]
	to := later[w.rng.IntN(len(later))].name
	if w.chance(2) {
		if _, known := n.st.Sink(to); known {
			return state.Send{Sink: e.Sink, To: to, Term: e.Term, Seq: e.Seq, Letters: letters, At: e.At}
		}
	}
	if ordinary {
		return e
	}
	return state.Park{Sink: e.Sink, Term: e.Term, Seq: e.Seq, Letters: letters, At: e.At}
}

// redrive gives some parked records to their sink again.
func (n *node) redrive() {
	ids := slices.DeleteFunc(n.st.ParkedIDs(""), func(uint64) bool { return n.w.chance(2) })
	if e, _ := n.st.NextRedrive(ids, n.clock()); len(e.Letters) > 0 {
		n.propose(state.Encode(e), nil, nil)
	}
}

// finalLetters checks that every letter has reached a batch, and that all nodes can read those of
// the kept batches.
func (w *World) finalLetters() {
	if len(w.oracle.waiting) > 0 {
		w.fail("letters are in no batch: %v", w.oracle.waiting)
	}
	for _, n := range w.nodes {
		for _, b := range n.st.Batches(0, 1000) {
			for _, s := range w.sinks {
				n.readLetters(s.name, b.ID.Seq)
			}
		}
	}
}

// neverRepeated names the entries that are not proposed once more. The state accepts a stale one,
// so it relies on their proposers to wait for the outcome:
//
//   - A refusal for a restored sink. After the set-back it could fit the running batch.
//   - Epochs. It could replace a later epoch that has no records yet, and cause a needless rewind.
//   - A rewind. The partition may have reached the same offset again.
func (w *World) neverRepeated(data []byte) bool {
	switch e, _ := state.Decode(data); e := e.(type) {
	case state.Epochs, state.Rewind:
		return true
	case state.Refuse:
		return w.sinkNamed(e.Sink).restored
	case state.Send:
		return w.sinkNamed(e.Sink).restored
	case state.Park:
		return w.sinkNamed(e.Sink).restored
	}
	return false
}
