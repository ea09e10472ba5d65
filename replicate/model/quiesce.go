package model

import (
	"bytes"
	"slices"
)

// quiesceRounds is how long a lane without faults may take to replicate and deliver everything.
const quiesceRounds = 400

// quiesce ends all faults. The lane must then take in and deliver everything that Kafka has.
func (w *World) quiesce() {
	w.faultFree = true
	for a := range w.cut {
		clear(w.cut[a])
	}
	w.note("all faults end")
	rounds := quiesceRounds
	if w.withLetters {
		rounds *= 4 // many parked records hold the small log, and are copied only now and then
	}
	for range rounds {
		w.step++
		w.now += 100
		for _, n := range w.nodes {
			n.wanted = true
			n.start()
		}
		l := w.newestLeader()
		if l == nil {
			w.elect()
			continue
		}
		l.work()
		if w.quiescent(l) {
			w.final(l)
			return
		}
	}
	w.fail("no rest within %d rounds: %s", rounds, w.remainingWork(w.newestLeader()))
}

func (w *World) newestLeader() (l *node) {
	for _, n := range w.nodes {
		if n.lead != nil && (l == nil || n.term > l.term) {
			l = n
		}
	}
	return l
}

func (w *World) elect() {
	order := slices.Clone(w.nodes)
	slices.SortStableFunc(order, func(a, b *node) int {
		if a.lastTerm() != b.lastTerm() {
			return int(b.lastTerm()) - int(a.lastTerm())
		}
		return int(b.last()) - int(a.last())
	})
	for _, n := range order {
		for range 3 { // the first attempt may only teach it a later term
			n.campaign()
			if n.lead != nil {
				return
			}
		}
	}
}

// work runs every task of a leader a few times.
func (n *node) work() {
	w := n.w
	for range 3 {
		for _, s := range n.conf().Servers {
			if f := w.of(s); f != n && f.named(s) && n.lead != nil {
				n.replicate(f, 1000)
			}
		}
		n.advance()
		for _, m := range w.nodes {
			m.apply(1000)
		}
		for _, do := range []func(*node){
			(*node).open, (*node).receive, (*node).receive, (*node).receive, (*node).cutBatch,
			(*node).administer, (*node).reconcile,
			(*node).deliver, (*node).deliver, (*node).deliver, (*node).deliver, (*node).deliver, (*node).deliver,
		} {
			if n.lead == nil {
				return
			}
			do(n)
		}
	}
	n.retain()
	for _, m := range w.nodes {
		m.snapshot()
	}
}

func (w *World) quiescent(l *node) bool { return w.remainingWork(l) == "" }

// remainingWork says what is still to be done, or "" if nothing is.
func (w *World) remainingWork(l *node) string {
	switch {
	case l == nil || l.lead == nil || !l.lead.open:
		return "nobody leads"
	case l.applied < l.last():
		return "the leader has entries that are not applied"
	case l.st.Open().Records > 0:
		return "records are not cut"
	case len(voters(l.conf())) < len(w.nodes):
		return "not all nodes are voters"
	}
	for _, n := range w.nodes {
		if n.applied != l.applied {
			return "a node is behind"
		}
	}
	for _, p := range w.source.partitions {
		if pos, known := l.st.Position(p.topic.name, p.number); !known || pos.TopicID != p.id || pos.Next != p.end {
			return "a partition is not read to its end"
		}
	}
	for _, s := range w.sinks {
		if k, known := l.st.Sink(s.name); !known || k.Behind > 0 {
			return "sink " + s.name + " has not got everything"
		}
	}
	return ""
}

// final checks all states, batches and sinks once more.
func (w *World) final(l *node) {
	want := w.oracle.ref.Marshal(nil)
	for _, n := range w.nodes {
		if !bytes.Equal(n.st.Marshal(nil), want) {
			w.fail("the state of node %d differs", n.at)
		}
		for _, b := range n.st.Batches(0, 1000) {
			n.read(b.ID.Seq)
		}
		for _, ref := range n.st.Parked() {
			if _, err := ref.Block(n.fetch); err != nil {
				w.fail("node %d cannot read parked record %d: %v", n.at, ref.ID, err)
			}
		}
	}
	for _, s := range w.sinks {
		for seq := range w.oracle.batches {
			for _, r := range w.oracle.batchFor(s.name, seq) {
				if seq >= w.oracle.starts[s.name] && !s.has[r] && !w.oracle.leftOut(s.name, r) {
					w.fail("sink %s has never got record %d of batch %d", s.name, r, seq)
				}
			}
		}
	}
	w.finalLetters()
	accepted := map[int32]bool{}
	for _, r := range w.oracle.accepted {
		accepted[r] = true
	}
	for i, r := range w.source.records {
		if r.acked && !accepted[int32(i)] {
			w.fail("record %d was acknowledged, and is not in the log", i)
		}
	}
}
