package deletions

import (
	"cmp"
	"slices"
	"sync"

	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/record"
)

// List has the deleted records of one sink in one lane. A nil List is empty. A List never changes, so
// it is safe for concurrent use.
type List struct {
	byPartition map[positions.Partition][]entry
}

type entry struct {
	Record
	id string
}

// ListOf returns nil if the sink has no deleted records in the lane.
func ListOf(log sinkstate.Log, sink string) (*List, error) {
	stored, err := Read(log, sink)
	if err != nil {
		return nil, err
	}
	return stored.list()
}

func (s *Stored) list() (*List, error) {
	l := &List{byPartition: map[positions.Partition][]entry{}}
	for _, d := range slices.Concat(s.pieces...) {
		for _, part := range d.Partitions {
			records, err := Unpack(part)
			if err != nil {
				return nil, errUnreadable(s.sink, err)
			}
			p := PartitionOf(part)
			for _, r := range records {
				l.byPartition[p] = append(l.byPartition[p], entry{r, d.ID})
			}
		}
	}
	for _, entries := range l.byPartition {
		slices.SortFunc(entries, func(a, b entry) int { return a.compare(b.Record) })
	}
	if len(l.byPartition) == 0 {
		l = nil
	}
	return l, nil
}

// Has reports whether the rows of a record were deleted on purpose.
func (l *List) Has(rec *record.Record) bool { return l.DeletionOf(rec) != "" }

// DeletionOf returns the ID of a deletion that lists the record, or "".
func (l *List) DeletionOf(rec *record.Record) string {
	if l == nil {
		return ""
	}
	entries := l.byPartition[positions.Partition{Topic: rec.Topic, Number: rec.Partition}]
	i, _ := slices.BinarySearchFunc(entries, rec.Offset, func(e entry, offset int64) int { return cmp.Compare(e.Offset, offset) })
	for ; i < len(entries) && entries[i].Offset == rec.Offset; i++ {
		if NewHasher(entries[i].id).Of(rec) == entries[i].Hash {
			return entries[i].id
		}
	}
	return ""
}

// Follower parses a sink's list again only after it has changed. It is safe for concurrent use.
type Follower struct {
	Log  sinkstate.Log
	Sink string

	mu    sync.Mutex
	texts []string
	list  *List
}

// List is [ListOf] for the present moment.
func (f *Follower) List() (*List, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	texts := sinkstate.Deletions.Pieces(f.Log, f.Sink)
	if slices.Equal(texts, f.texts) {
		return f.list, nil
	}
	stored, err := parse(f.Sink, texts)
	if err != nil {
		return nil, err
	}
	list, err := stored.list()
	if err == nil {
		f.texts, f.list = texts, list
	}
	return list, err
}
