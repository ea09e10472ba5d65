package state

import (
	"cmp"
	"slices"
)

// parkedIndex finds parked records without reading all of them, because deliveries, scrapes and
// releases look for them while the state is locked. It follows from the records, so snapshots leave
// it out. Every list of ids ascends, and none is empty.
type parkedIndex struct {
	bySink  idLists[string]
	byBatch idLists[sinkBatch]
	// sinkBytes is each sink's share of ParkedBytes. It has no entry for a share of 0.
	sinkBytes map[string]int64
	// uncopied lists the batches that have records without a copy, oldest first.
	uncopied []uncopiedBatch
	// copies lists the other records, by the first index of their copies.
	copies []parkedCopy
}

type sinkBatch struct {
	sink string
	seq  uint64
}

type uncopiedBatch struct {
	seq   uint64
	ids   []uint64
	bytes int64
}

type parkedCopy struct {
	index, id uint64
	bytes     int64
}

// copyBytes is the room that a copy of the record needs.
func (r *ParkedRef) copyBytes() int64 { return r.Bytes + ParkedOverhead }

func (r *ParkedRef) sinkBatch() sinkBatch { return sinkBatch{r.Sink, r.Batch.Seq} }

func (r *ParkedRef) asCopy() parkedCopy { return parkedCopy{r.Indexes[0], r.ID, r.copyBytes()} }

func compareCopies(a, b parkedCopy) int {
	return cmp.Or(cmp.Compare(a.index, b.index), cmp.Compare(a.id, b.id))
}

// indexParked builds the index of records that are sorted by id.
func indexParked(refs []ParkedRef) (x parkedIndex) {
	for i := range refs {
		x.add(&refs[i])
	}
	slices.SortFunc(x.copies, compareCopies)
	return x
}

// add indexes a record whose id is higher than all others. The caller must sort copies afterward if
// the record has a copy.
func (x *parkedIndex) add(r *ParkedRef) {
	x.bySink.add(r.Sink, r.ID)
	x.byBatch.add(r.sinkBatch(), r.ID)
	x.addBytes(r.Sink, r.size())
	if r.Copied {
		x.copies = append(x.copies, r.asCopy())
		return
	}
	at, found := x.uncopiedAt(r.Batch.Seq)
	if !found {
		x.uncopied = slices.Insert(x.uncopied, at, uncopiedBatch{seq: r.Batch.Seq})
	}
	b := &x.uncopied[at]
	b.ids, b.bytes = append(b.ids, r.ID), b.bytes+r.copyBytes()
}

func (x *parkedIndex) addBytes(sink string, bytes int64) {
	if x.sinkBytes == nil {
		x.sinkBytes = map[string]int64{}
	}
	x.sinkBytes[sink] += bytes
	if x.sinkBytes[sink] == 0 {
		delete(x.sinkBytes, sink)
	}
}

func (x *parkedIndex) uncopiedAt(seq uint64) (int, bool) {
	return slices.BinarySearchFunc(x.uncopied, seq, func(b uncopiedBatch, seq uint64) int { return cmp.Compare(b.seq, seq) })
}

// addCopy indexes the new place of a record, after removePlaces has removed the previous one.
func (x *parkedIndex) addCopy(r *ParkedRef) {
	at, _ := slices.BinarySearchFunc(x.copies, r.asCopy(), compareCopies)
	x.copies = slices.Insert(x.copies, at, r.asCopy())
}

// remove forgets records that are sorted by id.
func (x *parkedIndex) remove(refs []*ParkedRef) {
	var bySink idLists[string]
	var byBatch idLists[sinkBatch]
	for _, r := range refs {
		bySink.add(r.Sink, r.ID)
		byBatch.add(r.sinkBatch(), r.ID)
		x.addBytes(r.Sink, -r.size())
	}
	x.bySink.remove(bySink)
	x.byBatch.remove(byBatch)
	x.removePlaces(refs...)
}

// removePlaces removes records that are sorted by id from uncopied and copies.
func (x *parkedIndex) removePlaces(refs ...*ParkedRef) {
	var copies, emptied []int
	var uncopied idLists[int] // by position in x.uncopied
	for _, r := range refs {
		if r.Copied {
			at, _ := slices.BinarySearchFunc(x.copies, r.asCopy(), compareCopies)
			copies = append(copies, at)
			continue
		}
		at, _ := x.uncopiedAt(r.Batch.Seq)
		x.uncopied[at].bytes -= r.copyBytes()
		uncopied.add(at, r.ID)
	}
	for at, ids := range uncopied {
		b := &x.uncopied[at]
		b.ids = deleteIDs(b.ids, ids)
		if len(b.ids) == 0 {
			emptied = append(emptied, at)
		}
	}
	slices.Sort(copies)
	slices.Sort(emptied)
	x.copies, x.uncopied = deleteAt(x.copies, copies), deleteAt(x.uncopied, emptied)
}

// due returns the batches up to seq that have records without a copy, and the copies below an index.
func (x *parkedIndex) due(seq, below uint64) ([]uncopiedBatch, []parkedCopy) {
	batches, found := x.uncopiedAt(seq)
	if found {
		batches++
	}
	copies, _ := slices.BinarySearchFunc(x.copies, parkedCopy{index: below}, compareCopies)
	return x.uncopied[:batches], x.copies[:copies]
}

// idLists holds ascending ids by a key. The zero value is ready for use.
type idLists[K comparable] map[K][]uint64

func (l *idLists[K]) add(key K, id uint64) {
	if *l == nil {
		*l = idLists[K]{}
	}
	(*l)[key] = append((*l)[key], id)
}

func (l *idLists[K]) remove(gone idLists[K]) {
	for key, ids := range gone {
		if rest := deleteIDs((*l)[key], ids); len(rest) > 0 {
			(*l)[key] = rest
		} else {
			delete(*l, key)
		}
	}
}

// deleteIDs removes some of the ids of a list. Both lists ascend.
func deleteIDs(list, ids []uint64) []uint64 {
	positions := make([]int, len(ids))
	for i, id := range ids {
		positions[i], _ = slices.BinarySearch(list, id)
	}
	return deleteAt(list, positions)
}
