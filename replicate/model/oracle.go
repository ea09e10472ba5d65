package model

import (
	"errors"
	"slices"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// oracle holds the committed log, and checks the invariants against it.
type oracle struct {
	entries  []entry // entries[i] is entry i+1
	outcomes []state.Outcome
	ref      *state.State
	conf     uint64 // the newest committed configuration's index
	// taken lists, per incarnation of a partition, the records that the log holds or has skipped
	// with a gap. They follow the history of Kafka that the log follows.
	taken    map[incarnation][]int32
	accepted []int32
	open     []int32
	batches  map[uint64][]int32
	refused  map[refusedBy]bool
	runs     map[sinkBatch]uint64 // the first batch, by the last
	starts   map[string]uint64
	// lost are records whose batches were lost with all disks but one. Sinks may get them twice.
	lost map[int32]bool
	// forgotten are refusals that were lost in the same way. If the sink has the batch, nobody has
	// the record.
	forgotten map[refusedBy]bool
	// doubtful are batches that only the surviving disk had cut. Sinks may hold other batches
	// under their numbers (see internal/storage/repair/DESIGN.md). unproven is true while
	// such entries are being applied.
	doubtful map[uint64]bool
	unproven bool
	// receipts holds the idempotency keys of the accepted posts.
	receipts map[record.PostKey]record.Receipt
	letterState
}

type incarnation struct {
	partition *partition
	id        record.TopicID
}

type refusedBy struct {
	sink   string
	serial int32
}

func (t *oracle) reset() {
	*t = oracle{
		ref: state.New(), taken: map[incarnation][]int32{}, batches: map[uint64][]int32{},
		refused: map[refusedBy]bool{}, letterState: newLetterState(), receipts: map[record.PostKey]record.Receipt{},
		runs:   map[sinkBatch]uint64{},
		starts: map[string]uint64{}, lost: t.lost, forgotten: t.forgotten, doubtful: t.doubtful,
	}
	if t.lost == nil {
		t.lost, t.forgotten, t.doubtful = map[int32]bool{}, map[refusedBy]bool{}, map[uint64]bool{}
	}
}

// commit records the entries that a leader has committed.
func (t *oracle) commit(n *node, index uint64) {
	for i := uint64(len(t.entries)) + 1; i <= index; i++ {
		t.take(n.w, i, n.log[i-n.first])
	}
}

func (t *oracle) take(w *World, index uint64, e entry) {
	t.entries = append(t.entries, e)
	if e.conf != nil {
		t.conf = index
	}
	out := state.Outcome{}
	if e.data != nil {
		out = t.ref.Apply(index, e.data)
		if _, ok := errors.AsType[*state.FatalError](out.Err); ok {
			w.fail("%v", out.Err)
		}
		if w.tracing {
			kind, detail := state.Describe(e.data)
			w.note("committed %d: %s: %s %v: %v", index, kind, detail, e.serials, out.Err)
		}
	}
	t.outcomes = append(t.outcomes, out)
	if e.data == nil || !ok(out) {
		return
	}
	if record.IsPosted(e.data) {
		t.posted(w, e)
		return
	}
	if e.serials != nil {
		t.block(w, e.serials)
		return
	}
	decoded, _ := state.Decode(e.data)
	switch d := decoded.(type) {
	case state.Advance:
		t.advance(w, d, w.passed[string(e.data)])
	case state.Rewind:
		t.goBack(w, d)
	case state.Cut:
		t.batches[out.Seq], t.open = t.open, nil
		t.unique(w, out.Seq)
		if t.unproven {
			t.doubtful[out.Seq] = true
		}
	case state.SinkAdd:
		k, _ := t.ref.Sink(d.Name)
		t.starts[d.Name] = k.Cursor
	case state.Refuse:
		t.refuse(w, d)
	case state.Run:
		t.run(w, d)
	case state.Done:
		t.done(w, d)
	}
	if w.withLetters {
		t.letterEntry(w, decoded)
	}
}

// block checks invariants 2 and 3: each record comes once, in Kafka's order, and none is skipped.
func (t *oracle) block(w *World, serials []int32) {
	for _, s := range serials {
		r := &w.source.records[s]
		at := incarnation{r.partition, r.id}
		before := int32(-1)
		if n := len(t.taken[at]); n > 0 {
			before = t.taken[at][n-1]
		}
		if before != r.before {
			w.fail("record %d (offset %d) enters the log behind record %d, and comes behind %d", s, r.offset,
				before, r.before)
		}
		t.taken[at] = append(t.taken[at], s)
		t.accepted = append(t.accepted, s)
	}
	t.open = append(t.open, serials...)
}

// advance checks that no record is skipped silently, and no acknowledged record at all. records
// are those that Kafka had when the entry was proposed.
func (t *oracle) advance(w *World, e state.Advance, records []int32) {
	at := incarnation{w.source.partition(e.Topic, e.Partition), e.TopicID}
	for _, s := range records[min(len(t.taken[at]), len(records)):] {
		r := &w.source.records[s]
		if r.offset >= e.Next {
			return
		}
		if e.Reason == record.AdvanceControl {
			w.fail("record %d is passed over in silence", s)
		}
		if r.acked {
			w.fail("record %d was acknowledged, and is not in the log", s)
		}
		t.taken[at] = append(t.taken[at], s)
	}
}

func (t *oracle) refuse(w *World, e state.Refuse) {
	sink := w.sinkNamed(e.Sink)
	for _, r := range e.Refusals {
		for _, s := range t.batchFor(e.Sink, e.Seq) {
			if in := &w.source.records[s]; in.offset == r.Offset && in.partition.number == r.Partition &&
				in.partition.topic.name == r.Topic {
				t.refused[refusedBy{e.Sink, s}] = true
				if sink.has[s] && !t.lost[s] && !t.unproven {
					w.fail("record %d is recorded as refused, and sink %s has it", s, e.Sink)
				}
			}
		}
	}
}

// done checks that the sink really has the batch.
func (t *oracle) done(w *World, e state.Done) {
	sink := w.sinkNamed(e.Sink)
	for _, s := range t.runFor(e.Sink, e.Seq) {
		if !sink.has[s] && !sink.gone[s] && !t.leftOut(e.Sink, s) {
			w.fail("batch %d is done for sink %s, which has not got record %d", e.Seq, e.Sink, s)
		}
	}
}

func (w *World) sinkNamed(name string) *sink {
	return w.sinks[slices.IndexFunc(w.sinks, func(s *sink) bool { return s.name == name })]
}

// compare checks an applied entry against the committed one.
func (t *oracle) compare(n *node, index uint64, e *entry, out state.Outcome) {
	if index > uint64(len(t.entries)) {
		n.w.fail("node %d applies entry %d, which was not committed", n.at, index)
	}
	if want := t.outcomes[index-1]; t.entries[index-1].term != e.term || ok(want) != ok(out) || want.Seq != out.Seq {
		n.w.fail("entry %d of term %d came to %v on node %d; it is of term %d, and came to %v", index, e.term,
			out, n.at, t.entries[index-1].term, want)
	}
}

// same checks invariant 4: a batch never changes.
func (t *oracle) same(n *node, seq uint64, items []item) {
	want := t.batches[seq]
	for i, it := range items {
		if i >= len(want) || it.serial != want[i] {
			n.w.fail("batch %d on node %d is %v, and was %v when it was cut", seq, n.at, items, want)
		}
	}
	if len(items) != len(want) {
		n.w.fail("batch %d on node %d has %d records, and had %d when it was cut", seq, n.at, len(items), len(want))
	}
}

// delivered checks invariant 7 for a record that a sink makes durable.
func (t *oracle) delivered(w *World, s *sink, serial int32) {
	if s.kind == repeating || t.lost[serial] {
		return
	}
	if s.has[serial] {
		w.fail("sink %s has record %d twice", s.name, serial)
	}
	if t.refused[refusedBy{s.name, serial}] {
		w.fail("sink %s gets record %d, which is recorded as refused", s.name, serial)
	}
}

// leftOut reports whether a sink may lack a record.
func (t *oracle) leftOut(sink string, serial int32) bool {
	by := refusedBy{sink, serial}
	return t.refused[by] || t.forgotten[by]
}

// sameBatch checks that a sink holds exactly this batch under its number, apart from refusals.
func (t *oracle) sameBatch(w *World, s *sink, seq uint64, have []int32) {
	want := slices.DeleteFunc(t.runFor(s.name, seq), func(r int32) bool { return t.leftOut(s.name, r) })
	have = slices.DeleteFunc(slices.Clone(have), func(r int32) bool { return t.leftOut(s.name, r) })
	if t.doubtful[seq] {
		for _, r := range want {
			if !s.has[r] {
				t.forgotten[refusedBy{s.name, r}] = true
			}
		}
		return
	}
	if !slices.Equal(want, have) {
		w.fail("sink %s has %v as batch %d, which is %v", s.name, have, seq, want)
	}
}

// rewind resets the oracle to the log of one disk.
func (t *oracle) rewind(w *World, n *node) {
	keep := min(uint64(len(t.entries)), n.last())
	for keep >= n.first && t.entries[keep-1].term != n.log[keep-n.first].term {
		keep--
	}
	before, refused, entries := t.accepted, t.refused, t.entries[:keep]
	for by := range refused {
		t.forgotten[by] = true
	}
	defer t.loseRuns(w, t.runs)
	t.reset()
	for i, e := range entries {
		t.take(w, uint64(i)+1, e)
	}
	t.unproven = true
	t.commit(n, n.last()) // including entries that were never committed
	t.unproven = false
	kept := map[int32]bool{}
	for _, s := range t.accepted {
		kept[s] = true
	}
	for _, s := range before {
		if !kept[s] {
			t.lost[s] = true
			w.source.records[s].acked = false
		}
	}
	for by := range t.refused {
		delete(t.forgotten, by)
	}
	for _, s := range w.sinks {
		for seq, records := range s.batches {
			if _, kept := t.batches[seq]; !kept {
				for _, r := range records {
					t.lost[r] = true
				}
			}
		}
	}
}
