package model

import (
	"encoding/binary"
	"errors"
	"slices"

	"forebay/internal/base/checkpoint"
	"forebay/internal/record"
	"forebay/replicate/keep"
	"forebay/replicate/state"
)

// leaderState is a node's state while it leads. It is dropped with the leadership.
type leaderState struct {
	term  uint64
	noop  uint64
	match []uint64 // by node
	// open says that the term has begun and all earlier commits are applied. opening says that
	// this is under way.
	open, opening bool
	proposals     []proposal
	inFlight      int // blocks
	readers       []reader
	deliveries    []*delivery
	cutting       bool
	below         uint64 // parked records below this index are copied forward
	held          string
}

// proposal waits for the outcome of an entry.
type proposal struct {
	index uint64
	fn    func(state.Outcome)
}

// reader is a claim: the receiver's position in a partition.
type reader struct {
	at    int64
	valid bool
	// leader is the leader epoch that the reader is bound to, plus one. 0 means none.
	leader int32
}

func newLeaderState(n *node) *leaderState {
	return &leaderState{
		term: n.term, match: make([]uint64, len(n.w.nodes)),
		readers: make([]reader, len(n.w.source.partitions)), deliveries: make([]*delivery, len(n.w.sinks)),
	}
}

// clock returns the node's time. Each node is off by some seconds.
func (n *node) clock() int64 { return n.w.now + int64(n.at)*1700 - 2000 }

// propose appends an entry to this node's log. fn, if not nil, gets the outcome, unless the
// leadership is lost first.
func (n *node) propose(data []byte, serials []int32, fn func(state.Outcome)) {
	index := n.append(entry{term: n.term, data: data, serials: serials})
	if fn != nil {
		n.lead.proposals = append(n.lead.proposals, proposal{index, fn})
	}
	if len(n.w.pool) < 40 && n.w.chance(4) {
		n.w.pool = append(n.w.pool, entry{data: data, serials: serials})
	}
	n.advance()
}

// outcome passes the outcome of an entry of this term to its proposer.
func (l *leaderState) outcome(index, term uint64, out state.Outcome) {
	if term != l.term || len(l.proposals) == 0 || l.proposals[0].index != index {
		return
	}
	fn := l.proposals[0].fn
	l.proposals = l.proposals[1:]
	fn(out)
}

// proposeAgain repeats an entry that any leader has proposed earlier.
func (n *node) proposeAgain() {
	if len(n.w.pool) > 0 {
		i := n.w.rng.IntN(len(n.w.pool))
		if !n.w.neverRepeated(n.w.pool[i].data) {
			n.propose(n.w.pool[i].data, n.w.pool[i].serials, nil)
		}
		if n.w.chance(2) {
			n.w.pool[i] = n.w.pool[len(n.w.pool)-1]
			n.w.pool = n.w.pool[:len(n.w.pool)-1]
		}
	}
}

// verify asks a majority whether this node still leads.
func (n *node) verify() bool {
	if n.lead == nil {
		return false
	}
	all, yes := voters(n.conf()), 0
	for _, s := range all {
		f := n.w.of(s)
		if f == n || (f.named(s) && n.w.reaches(n, f) && f.term == n.term && n.w.reaches(f, n)) {
			yes++
		}
	}
	return yes > len(all)/2
}

// open begins the term in three steps: barrier, Form if needed, and Begin.
func (n *node) open() {
	l := n.lead
	if l.open || l.opening || n.applied < l.noop {
		return
	}
	then := func(next func()) func(state.Outcome) {
		return func(out state.Outcome) {
			l.opening = false
			if ok(out) {
				next()
			}
		}
	}
	l.opening = true
	if _, formed := n.st.Identity(); !formed {
		form := state.Form{
			LogID: state.LogID{7}, Gateway: "g", Lanes: 1, Node: n.who.Node,
			Incarnation: n.who.Incarnation, At: n.clock(),
		}
		n.propose(state.Encode(form), nil, then(func() {}))
		return
	}
	if n.st.Term() < l.term {
		n.propose(state.Encode(state.Begin{Term: l.term, Node: n.who.Node, At: n.clock()}), nil, then(func() {}))
		return
	}
	l.opening, l.open = false, true
}

// receive reads one partition, and proposes what it finds there.
func (n *node) receive() {
	l := n.lead
	if !l.open || l.held != "" {
		return
	}
	if n.w.posts != nil && !n.w.faultFree && n.w.chance(3) {
		n.post()
		return
	}
	p := n.w.source.partitions[n.w.rng.IntN(len(n.w.source.partitions))]
	pos, known := n.st.Position(p.topic.name, p.number)
	epochs := n.st.Epochs(p.topic.name, p.number)
	r := &l.readers[p.at]
	switch {
	case !known:
		if l.inFlight == 0 {
			n.propose(state.Encode(state.Bases{At: n.clock(), Bases: []record.Base{
				{Topic: p.topic.name, TopicID: p.id, Partition: p.number},
			}}), nil, nil)
		}
		return
	case pos.TopicID != p.id:
		n.replaceTopic(p, pos)
		return
	case n.w.mistake != OtherHistory && r.leader != p.epoch+1:
		n.follow(p, pos, epochs)
		return
	case !r.valid, l.inFlight == 0 && r.at != pos.Next && n.w.mistake != OwnOffsets:
		r.at, r.valid = pos.Next, true
	}
	records := p.from(n.w.source.records, max(r.at, p.start), 1+n.w.rng.IntN(3))
	advance := record.Advance{Topic: p.topic.name, TopicID: p.id, Partition: p.number, Base: pos.Next}
	switch {
	case r.at < p.start: // the records expired, or there were only markers
		advance.Next, advance.Reason = p.start, record.AdvanceExpired
	case len(records) == 0 && r.at < p.end:
		advance.Next, advance.Reason = p.end, record.AdvanceControl
	case len(records) == 0:
		return
	default:
		epoch := n.w.source.records[records[0]].epoch
		for i, s := range records {
			if n.w.source.records[s].epoch != epoch {
				records = records[:i]
				break
			}
		}
		if n.w.mistake == OtherHistory || n.recordEpoch(p, epochs, r.at, epoch) {
			n.sendBlock(p, r, records)
		}
		return
	}
	r.valid = false
	if l.inFlight == 0 && advance.Next > advance.Base &&
		(n.w.mistake == OtherHistory || n.recordEpoch(p, epochs, pos.Next, p.epochAt(advance.Next-1))) {
		data := state.Encode(state.Advance{Advance: advance, At: n.clock()})
		n.w.passed[string(data)] = slices.Clone(p.records)
		n.move(data)
	}
}

// move proposes an entry that moves a partition. It counts as in flight, like a block.
func (n *node) move(data []byte) {
	l := n.lead
	l.inFlight++
	n.propose(data, nil, func(state.Outcome) { l.inFlight-- })
}

// replaceTopic adopts a recreated topic, after a cut and with nothing in flight.
func (n *node) replaceTopic(p *partition, pos record.Position) {
	l := n.lead
	for i, q := range n.w.source.partitions {
		if q.topic == p.topic {
			l.readers[i].valid = false
		}
	}
	if l.inFlight > 0 || l.cutting {
		return
	}
	if n.st.Open().Records > 0 {
		n.cutBatch()
		return
	}
	change := record.TopicChange{Topic: p.topic.name, Old: pos.TopicID, New: p.id}
	n.propose(state.Encode(state.TopicChange{TopicChange: change, At: n.clock()}), nil, nil)
}

func (n *node) sendBlock(p *partition, r *reader, records []int32) {
	l := n.lead
	base := r.at
	data := n.w.block(records, base)
	r.at = n.w.source.records[records[len(records)-1]].offset + 1
	if n.w.mistake == EarlyAck {
		n.w.ack(p, records)
	}
	if !n.w.faultFree && n.w.chance(15) {
		return // this block is lost, and later ones may still arrive
	}
	l.inFlight++
	n.propose(data, records, func(out state.Outcome) {
		l.inFlight--
		if ok(out) {
			n.w.ack(p, records)
		} else if n.w.mistake != OwnOffsets {
			r.valid = false
		}
	})
}

// block seals records of one partition. Each record's value is its serial.
func (w *World) block(serials []int32, base int64) []byte {
	var run record.Buffer
	first := &w.source.records[serials[0]]
	run.Reset(first.partition.topic.name, first.id, first.partition.number, base)
	for _, s := range serials {
		r := record.Record{
			Offset: w.source.records[s].offset, Timestamp: 1,
			Value: binary.BigEndian.AppendUint32(nil, uint32(s)),
		}
		if err := run.Append(&r); err != nil {
			w.fail("block: %v", err)
		}
	}
	if base%4 != 0 { // a log may mix both versions
		return w.sealer.SealWithFingerprints([]*record.Buffer{&run})
	}
	return w.sealer.Seal([]*record.Buffer{&run}, nil)
}

// ack commits offsets to Kafka.
func (w *World) ack(p *partition, records []int32) {
	for _, s := range records {
		r := &w.source.records[s]
		r.acked = true
		if r.id == p.id {
			p.acked = max(p.acked, r.offset+1)
		}
	}
}

func (n *node) cutBatch() {
	l, o := n.lead, n.st.Open()
	if !l.open || l.cutting || o.Records == 0 {
		return
	}
	l.cutting = true
	cut := state.Cut{Term: l.term, Seq: o.Seq, At: max(n.clock(), o.LastCutAt+1)}
	n.propose(state.Encode(cut), nil, func(out state.Outcome) {
		l.cutting = false
		if out.Err != nil && !errors.Is(out.Err, record.ErrRefused) &&
			!errors.Is(out.Err, record.ErrNothingToCut) {
			n.w.fail("cut %d: %v", cut.Seq, out.Err)
		}
	})
}

// maxEntries is the size of the log at which intake is held. An entry counts as one byte.
const maxEntries = 120

// retain releases the batches that are due, copies parked records forward, and holds intake.
func (n *node) retain() {
	l := n.lead
	if !l.open {
		return
	}
	view := keep.View{First: n.st.FirstSeq(), Last: n.st.LastSeq(), Count: n.st.Kept, After: n.st.After}
	for i, k := range n.st.Sinks() {
		if i == 0 || k.Cursor-1 < view.Delivered {
			view.Delivered = k.Cursor - 1
		}
	}
	view.CutAt = func(seq uint64) int64 {
		for _, b := range n.st.BatchesBefore(seq+1, 1) {
			return b.CutAt
		}
		return 0
	}
	view.Freed = func(seq uint64) int64 {
		return max(0, int64(keep.Below(n.indexes(), n.st.Needed(seq)))-int64(n.first))
	}
	limits := keep.Limits{MaxBytes: maxEntries, MaxBatches: 40}
	usage := keep.Usage{Bytes: int64(len(n.log)), Batches: n.st.Kept(n.st.LastSeq())}
	due := max(keep.DueByRoom(view, limits, usage), keep.DueByTime(view, 20_000_000_000, n.clock()))
	l.held = keep.HeldBy(l.held, limits, usage.After(view, due))
	if n.w.withCheckpoints && n.w.chance(4) {
		n.propose(state.Encode(state.Set{Key: checkpoint.Key, Value: checkpoint.History{At: n.clock()}.String()}), nil, nil)
	}
	n.copyParked(due)
	if due > 0 {
		n.propose(state.Encode(state.Release{Term: l.term, Seq: due, At: n.clock()}), nil, nil)
	}
}

// copyParked appends again the parked records that keep the log from being trimmed.
func (n *node) copyParked(due uint64) {
	if n.w.chance(8) && len(n.st.ToCopy(0, n.lead.below, 1)) == 0 {
		n.lead.below = n.applied
	}
	pinning := min(n.st.NeededAfter(n.st.Released()), n.checkpoints().Newest())
	for _, ref := range n.st.ToCopy(due, max(n.lead.below, pinning), 3) {
		block, err := ref.Block(n.fetch)
		if err != nil {
			n.w.fail("node %d cannot read parked record %d: %v", n.at, ref.ID, err)
		}
		for _, i := range n.w.items(0, block) {
			if i.id == ref.Record {
				for _, e := range state.Copies(ref.ID, n.w.block([]int32{i.serial}, ref.Record.Offset)) {
					n.propose(e, nil, nil)
				}
			}
		}
	}
}

// administer adds, pauses and resumes sinks.
func (n *node) administer() {
	if !n.lead.open {
		return
	}
	s := n.w.sinks[n.w.rng.IntN(len(n.w.sinks))]
	if k, known := n.st.Sink(s.name); known && n.w.faultFree && !k.Paused {
		return
	} else if !known {
		n.propose(state.Encode(state.SinkAdd{Name: s.name, Destination: s.name, At: n.clock()}), nil, nil)
	} else {
		n.propose(state.Encode(state.SinkPause{Name: s.name, Paused: !n.w.faultFree && !k.Paused &&
			n.w.chance(3), At: n.clock()}), nil, nil)
	}
}
