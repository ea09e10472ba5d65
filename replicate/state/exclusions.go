package state

import (
	"cmp"
	"slices"

	"forebay/internal/record"
)

// exclusions is a set of records, stored as runs of offsets. So a sink that refuses a whole batch
// costs about as little as one that refuses a single record.
type exclusions struct {
	partitions []exclusion // by topic and partition
	records    int
}

type exclusion struct {
	topic     string
	partition int32
	runs      []offsetRange // ascending, never adjacent
}

func (x *exclusions) find(topic string, partition int32) (int, bool) {
	return slices.BinarySearchFunc(x.partitions, topic, func(e exclusion, topic string) int {
		return cmp.Or(cmp.Compare(e.topic, topic), cmp.Compare(e.partition, partition))
	})
}

// add puts a record into the set. It returns false if the record was already there.
func (x *exclusions) add(id record.RecordID) bool {
	i, found := x.find(id.Topic, id.Partition)
	if !found {
		x.partitions = slices.Insert(x.partitions, i, exclusion{topic: id.Topic, partition: id.Partition})
	}
	e := &x.partitions[i]
	// at is the first run that ends at the offset or after it.
	at, _ := slices.BinarySearchFunc(e.runs, id.Offset, func(r offsetRange, offset int64) int { return cmp.Compare(r.last, offset) })
	if at < len(e.runs) && e.runs[at].first <= id.Offset {
		return false
	}
	left := at > 0 && e.runs[at-1].last == id.Offset-1
	right := at < len(e.runs) && e.runs[at].first == id.Offset+1
	switch {
	case left && right:
		e.runs[at-1].last = e.runs[at].last
		e.runs = slices.Delete(e.runs, at, at+1)
	case left:
		e.runs[at-1].last++
	case right:
		e.runs[at].first--
	default:
		e.runs = slices.Insert(e.runs, at, offsetRange{id.Offset, id.Offset})
	}
	x.records++
	return true
}

// locate returns the partition and the run that hold a record, or false.
func (x *exclusions) locate(id record.RecordID) (partition, at int, found bool) {
	if partition, found = x.find(id.Topic, id.Partition); !found {
		return 0, 0, false
	}
	runs := x.partitions[partition].runs
	at, _ = slices.BinarySearchFunc(runs, id.Offset, func(r offsetRange, offset int64) int { return cmp.Compare(r.last, offset) })
	return partition, at, at < len(runs) && runs[at].first <= id.Offset && id.Offset <= runs[at].last
}

func (x *exclusions) has(id record.RecordID) bool {
	_, _, found := x.locate(id)
	return found
}

// remove takes a record out of the set, if it is there.
func (x *exclusions) remove(id record.RecordID) {
	i, at, found := x.locate(id)
	if !found {
		return
	}
	e := &x.partitions[i]
	rest := []offsetRange{{e.runs[at].first, id.Offset - 1}, {id.Offset + 1, e.runs[at].last}}
	e.runs = slices.Replace(e.runs, at, at+1, slices.DeleteFunc(rest, func(r offsetRange) bool { return r.first > r.last })...)
	if len(e.runs) == 0 {
		x.partitions = slices.Delete(x.partitions, i, i+1)
	}
	x.records--
}

// runs counts the runs of offsets.
func (x *exclusions) runs() (n int) {
	for i := range x.partitions {
		n += len(x.partitions[i].runs)
	}
	return n
}

// list returns the records in order.
func (x *exclusions) list() []record.RecordID {
	if x.records == 0 {
		return nil
	}
	out := make([]record.RecordID, 0, x.records)
	for _, e := range x.partitions {
		for _, r := range e.runs {
			for offset := r.first; offset <= r.last; offset++ {
				out = append(out, record.RecordID{Topic: e.topic, Partition: e.partition, Offset: offset})
			}
		}
	}
	return out
}
