package model

import (
	"encoding/binary"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// posts are the clients of an HTTP receiver. They repeat their keys at any leader.
type posts struct {
	// partition is not Kafka's, so the source does not list it.
	partition *partition
	keys      int
}

func newPosts() *posts {
	t := &topic{name: record.LogTopic("web", "events"), id: record.PostedTopicID()}
	return &posts{partition: &partition{topic: t, id: t.id}}
}

// post proposes the records of a new key or of a recent one. Half of the repeats are proposed
// although the leader knows the key, so the state machine alone must count them once.
func (n *node) post() {
	w, p := n.w, n.w.posts.partition
	pos, known := n.st.Position(p.topic.name, p.number)
	if !known {
		n.propose(state.Encode(state.Bases{At: n.clock(), Bases: []record.Base{{Topic: p.topic.name, TopicID: p.id}}}), nil, nil)
		return
	}
	if w.chance(2) {
		w.posts.keys++
	}
	receipt := record.Receipt{First: pos.Next}
	binary.BigEndian.PutUint64(receipt.Key[:], uint64(max(0, w.posts.keys-w.rng.IntN(4))))
	posted := &record.Posted{Receiver: "web", Clock: int64(w.step), Window: 2 * runSteps, Receipts: []record.Receipt{receipt}}
	if found, repeat := n.st.Receipt(posted, receipt.Key); repeat && w.chance(2) {
		if found != w.oracle.receipts[receipt.Key] {
			w.fail("node %d answers a repeat with %v, and the log has %v", n.at, found, w.oracle.receipts[receipt.Key])
		}
		return
	}
	var run record.Buffer
	var serials []int32
	run.Reset(p.topic.name, p.id, p.number, pos.Next)
	for i := range int64(1 + w.rng.IntN(2)) {
		serial := int32(len(w.source.records))
		serials = append(serials, serial)
		w.source.records = append(w.source.records, rec{partition: p, id: p.id, offset: pos.Next + i, before: -1})
		r := record.Record{Offset: pos.Next + i, Timestamp: 1, Value: binary.BigEndian.AppendUint32(nil, uint32(serial))}
		if err := run.Append(&r); err != nil {
			w.fail("post: %v", err)
		}
	}
	n.propose(w.sealer.Seal([]*record.Buffer{&run}, posted), serials, nil)
}

// posted checks that the log takes each key once.
func (t *oracle) posted(w *World, e entry) {
	sum, _ := record.ParseSummary(e.data)
	for _, r := range sum.Posted.Receipts {
		if _, twice := t.receipts[r.Key]; twice {
			w.fail("the records of key %x enter the log twice", r.Key)
		}
		t.receipts[r.Key] = r
	}
	t.accepted = append(t.accepted, e.serials...)
	t.open = append(t.open, e.serials...)
}
