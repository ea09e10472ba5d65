package state

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"forebay/internal/record"
)

func same(rt *rapid.T, what string, want, got any) {
	if d := cmp.Diff(want, got); d != "" {
		rt.Fatalf("%s (-model +state)\n%s", what, d)
	}
}

// check compares the state with the model, and with its twin.
func (x *machine) check(rt *rapid.T) {
	s, m := x.log.s, x.m
	if !bytes.Equal(s.Marshal(nil), x.twin.Marshal(nil)) {
		rt.Fatal("a state that was restarted differs from one that was not")
	}
	positions := map[topicPartition]record.Position{}
	for _, p := range s.Positions() {
		positions[topicPartition{p.Topic, p.Partition}] = p.Position
	}
	if len(positions) != len(m.positions) {
		rt.Fatalf("%d positions, want %d", len(positions), len(m.positions))
	}
	for p, want := range m.positions {
		same(rt, fmt.Sprint("position of ", p), want, positions[p])
	}
	same(rt, "open batch", record.OpenBatch{Seq: m.lastSeq + 1, Records: int64(len(m.open)), Bytes: sum(m.open), LastCutAt: m.clockCut}, s.Open())
	same(rt, "last, first and term", []uint64{m.lastSeq, m.after(0), m.term}, []uint64{s.LastSeq(), s.FirstSeq(), s.Term()})
	same(rt, "gaps", m.gaps, s.Gaps())
	x.checkHistory(rt)
	x.checkSinks(rt)
	x.checkParked(rt)
	batches := s.Batches(1, 1000)
	for _, b := range batches {
		x.checkBatch(rt, b)
	}
	x.checkNumbers(rt, batches)
	if len(batches) > 0 {
		x.readBatch(rt, rapid.SampledFrom(batches).Draw(rt, "read").ID.Seq)
	}
	if floor := s.Floor(); floor < x.floor || floor > s.AppliedIndex()+1 {
		rt.Fatalf("the floor went from %d to %d, at %d", x.floor, floor, s.AppliedIndex())
	}
	x.floor = s.Floor()
	x.checkFloor(rt)
}

// checkNumbers checks that each way of listing the kept batches agrees with the model.
func (x *machine) checkNumbers(rt *rapid.T, batches []record.BatchInfo) {
	s, seq := x.log.s, uint64(0)
	want := slices.Sorted(maps.Keys(x.m.batches)) // nil when there are none
	for i, b := range batches {
		if seq = s.After(seq); seq != b.ID.Seq || s.Kept(seq) != uint64(i+1) || i >= len(want) || want[i] != seq {
			rt.Fatalf("batch %d of %v is %d, the model has %v", i, batches, seq, want)
		}
	}
	if s.After(seq) != s.LastSeq()+1 || len(batches) != len(want) {
		rt.Fatalf("the kept batches are %v, the model has %v", batches, want)
	}
	n := rapid.IntRange(1, 3).Draw(rt, "newest")
	same(rt, "newest batches", append([]uint64(nil), want[max(0, len(want)-n):]...), seqs(s.BatchesBefore(math.MaxUint64, n)))
}

func seqs(batches []record.BatchInfo) []uint64 {
	var out []uint64
	for _, b := range batches {
		out = append(out, b.ID.Seq)
	}
	return out
}

func sum(recs []rec) (n int64) {
	for _, r := range recs {
		n += r.bytes
	}
	return n
}

func (x *machine) checkSinks(rt *rapid.T) {
	sinks := x.log.s.Sinks()
	if len(sinks) != len(x.m.sinks) {
		rt.Fatalf("sinks %v", sinks)
	}
	for _, k := range sinks {
		want := x.m.sinks[k.Name]
		behind := uint64(0)
		for seq := range x.m.batches {
			if seq >= want.cursor {
				behind++
			}
		}
		same(rt, "sink", record.SinkState{
			Name: k.Name, Cursor: want.cursor, Behind: behind, Paused: want.paused, Parked: want.parked, Dropped: want.dropped,
			Destination: want.destination, Generation: want.generation, Delivered: want.delivered,
		}, k)
		excluded := slices.SortedFunc(slices.Values(want.excluded[k.Cursor]), func(a, b record.RecordID) int {
			return strings.Compare(fmt.Sprintf("%s %03d %09d", a.Topic, a.Partition, a.Offset), fmt.Sprintf("%s %03d %09d", b.Topic, b.Partition, b.Offset))
		})
		same(rt, "excluded of "+k.Name, excluded, x.log.s.Excluded(k.Name, k.Cursor))
		for seq := x.log.s.FirstSeq(); seq <= x.log.s.LastSeq(); seq = x.log.s.After(seq) {
			done := slices.ContainsFunc(x.log.s.Dones(seq), func(d record.Done) bool { return d.Sink == k.Name })
			if done && seq >= k.Cursor {
				rt.Fatalf("batch %d is done for sink %s, which needs %d", seq, k.Name, k.Cursor)
			}
		}
	}
}

func (x *machine) checkParked(rt *rapid.T) {
	refs := x.log.s.Parked()
	if len(refs) != len(x.m.parked) {
		rt.Fatalf("parked %v", refs)
	}
	var size int64
	for _, r := range refs {
		want := x.m.parked[r.ID]
		if want == nil || want.record != r.Record || r.Copied != (want.seq == 0) {
			rt.Fatalf("parked %v, want %v", r, want)
		}
		size += r.Bytes + ParkedOverhead
	}
	if size != x.log.s.ParkedBytes() {
		rt.Fatalf("parked records take %d bytes, not %d", size, x.log.s.ParkedBytes())
	}
	if len(refs) == 0 {
		return
	}
	r := refs[rapid.IntRange(0, len(refs)-1).Draw(rt, "parked record")]
	b, err := r.Block(x.log.fetch)
	if err != nil {
		rt.Fatalf("parked record %v: %v", r, err)
	}
	if name := fmt.Sprintf("%s/%d@%d", r.Record.Topic, r.Record.Partition, r.Record.Offset); !slices.Contains(records(x.tb, b), name) {
		rt.Fatalf("the block of parked record %v does not hold it", r)
	}
}

func (x *machine) checkBatch(rt *rapid.T, b record.BatchInfo) {
	recs := x.m.batches[b.ID.Seq]
	if b.Records != int64(len(recs)) || b.Bytes != sum(recs) || b.CutAt != x.m.cutAt[b.ID.Seq] {
		rt.Fatalf("batch %+v, want %d records of %d bytes", b, len(recs), sum(recs))
	}
	for _, r := range recs {
		if !slices.ContainsFunc(b.Ranges, func(g record.Range) bool {
			return g.Topic == r.id.Topic && g.Partition == r.id.Partition && g.First <= r.id.Offset && r.id.Offset <= g.Last
		}) {
			rt.Fatalf("record %v of batch %d is in none of its ranges %v", r.id, b.ID.Seq, b.Ranges)
		}
	}
	for _, g := range b.Ranges {
		for _, end := range []int64{g.First, g.Last} {
			id := record.RecordID{Topic: g.Topic, Partition: g.Partition, Offset: end}
			if !slices.ContainsFunc(recs, func(r rec) bool { return r.id == id }) {
				rt.Fatalf("range %v of batch %d ends at no record of it", g, b.ID.Seq)
			}
		}
	}
}

// readBatch reads a batch from the remaining log. Every read must give the records that the model
// had at the cut, in the same order.
func (x *machine) readBatch(rt *rapid.T, seq uint64) {
	layout, ok := x.log.s.Layout(seq)
	if !ok {
		rt.Fatalf("batch %d is gone", seq)
	}
	var want []string
	for _, r := range x.m.batches[seq] {
		want = append(want, fmt.Sprintf("%s/%d@%d", r.id.Topic, r.id.Partition, r.id.Offset))
	}
	var at [][]uint64
	whole := x.blocks(rt, layout, func(indexes []uint64) { at = append(at, slices.Clone(indexes)) })
	same(rt, fmt.Sprintf("records of batch %d", seq), want, whole)
	for _, r := range x.m.batches[seq] {
		if !slices.ContainsFunc(at, func(indexes []uint64) bool { return slices.Equal(indexes, r.indexes) }) {
			rt.Fatalf("record %v of batch %d came from none of the entries %v", r, seq, at)
		}
	}
	// A Void can give the open batch's number to an empty batch.
	if f := x.followed[seq]; f != nil && len(want) > 0 {
		rest := x.blocks(rt, layout.From(f.next), func([]uint64) {})
		same(rt, fmt.Sprintf("records of batch %d, of which %d were read while it was open", seq, len(f.records)), want, append(slices.Clone(f.records), rest...))
	}
}

func (x *machine) blocks(rt *rapid.T, layout Layout, at func(indexes []uint64)) (got []string) {
	err := layout.Blocks(x.log.fetch, func(indexes []uint64, block []byte) error {
		at(indexes)
		got = append(got, records(x.tb, block)...)
		return nil
	})
	if err != nil {
		rt.Fatalf("reading %+v: %v", layout, err)
	}
	return got
}

type followed struct {
	next    uint64
	part    bool // reading stopped at a part of a large block
	records []string
}

// follow reads the blocks that the open batch has gained since the last call.
func (x *machine) follow(rt *rapid.T) {
	seq := x.log.s.LastSeq() + 1
	f := x.followed[seq]
	if f == nil {
		f = &followed{}
		x.followed[seq] = f
	}
	layout, open := x.log.s.Growing(seq, f.next)
	if _, other := x.log.s.Growing(seq+1, 0); !open || other {
		rt.Fatalf("batch %d is open: %t, the one after it: %t", seq, open, other)
	}
	if f.part || layout.FirstIndex > layout.LastIndex {
		return
	}
	var err error
	f.next, f.part, err = layout.WholeBlocks(x.log.fetch, func(block []byte) error {
		f.records = append(f.records, records(x.tb, block)...)
		return nil
	})
	if err != nil {
		rt.Fatalf("reading the open batch: %v", err)
	}
}

// checkFloor: nothing that is still needed lies below the floor.
func (x *machine) checkFloor(rt *rapid.T) {
	need := func(what string, recs []rec) {
		for _, r := range recs {
			if r.indexes[0] < x.floor {
				rt.Fatalf("the floor is %d, but %s has a record in %d", x.floor, what, r.indexes)
			}
		}
	}
	need("the open batch", x.m.open)
	for seq, recs := range x.m.batches {
		need(fmt.Sprint("batch ", seq), recs)
	}
	for _, b := range x.m.unfinished {
		if b.have[0] < x.floor {
			rt.Fatalf("the floor is %d, but a large block began at %d", x.floor, b.have[0])
		}
	}
}
