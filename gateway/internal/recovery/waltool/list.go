package waltool

import (
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/internal/storage/repair"
	"forebay/internal/storage/repair/stopped"
	"forebay/replicate/state"
)

// ListOptions asks List for more: the kept batches, and a count of entries by kind. Kinds reads
// the whole log.
type ListOptions struct{ Batches, Kinds bool }

// SegmentLine is one segment of a Listing. Last is 0 if only reading the segment would tell.
type SegmentLine struct {
	Name   string `json:"name"`
	First  uint64 `json:"first"`
	Last   uint64 `json:"last"`
	Bytes  int64  `json:"bytes"`
	Sealed bool   `json:"sealed"`
}

// Listing is the result of List. `wal ls -o json` prints it.
type Listing struct {
	Dir       string         `json:"dir"`
	Segments  []SegmentLine  `json:"segments"`
	Bytes     int64          `json:"bytes"`
	Synced    uint64         `json:"synced"`
	Snapshots []SnapshotLine `json:"snapshots"`
	State     *StateLine     `json:"state,omitempty"`
	Unknown   string         `json:"stateUnknown,omitempty"`
	Batches   []BatchLine    `json:"batches,omitempty"`
	Kinds     []KindLine     `json:"kinds,omitempty"`
}

// SnapshotLine is one snapshot of a Listing.
type SnapshotLine struct {
	File  string `json:"file"`
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Bytes int64  `json:"bytes"`
	Error string `json:"error,omitempty"`
}

// StateLine is the lane's state in a Listing.
type StateLine struct {
	LogID       string     `json:"logId"`
	Gateway     string     `json:"gateway"`
	Term        uint64     `json:"term"`
	Applied     uint64     `json:"applied"`
	Floor       uint64     `json:"floor"`
	FirstBatch  uint64     `json:"firstBatch"`
	LastBatch   uint64     `json:"lastBatch"`
	OpenRecords int64      `json:"openRecords"`
	Sinks       []SinkLine `json:"sinks"`
	Parked      int        `json:"parked"`
}

// SinkLine is a sink and the next batch that it needs.
type SinkLine struct {
	Name string `json:"name"`
	Next string `json:"next"`
	// Detached says that the sink gets its records from Kafka. Next then numbers a chunk.
	Detached bool `json:"detached,omitempty"`
}

// BatchLine is one kept batch of a Listing.
type BatchLine struct {
	ID         string    `json:"id"`
	CutAt      time.Time `json:"cutAt"`
	Records    int64     `json:"records"`
	Bytes      int64     `json:"bytes"`
	FirstIndex uint64    `json:"firstIndex"`
	LastIndex  uint64    `json:"lastIndex"`
}

// KindLine counts the entries of one kind.
type KindLine struct {
	Kind    string `json:"kind"`
	Entries uint64 `json:"entries"`
	Bytes   int64  `json:"bytes"`
}

// List describes a lane's segments, snapshots and state.
func List(lane *Lane, list ListOptions) (*Listing, error) {
	l := &Listing{Dir: lane.Dir, Segments: []SegmentLine{}, Synced: lane.Reader.Synced(), Snapshots: []SnapshotLine{}}
	for _, s := range lane.Reader.Segments() {
		l.Segments = append(l.Segments, SegmentLine(s))
		l.Bytes += s.Bytes
	}
	snapshots, err := stopped.SnapshotFiles(lane.Dir)
	if err != nil {
		return nil, err
	}
	for _, s := range snapshots {
		line := SnapshotLine{File: s.Name, Index: s.Index, Term: s.Term, Bytes: s.Bytes}
		if s.Err != nil {
			line.Error = s.Err.Error()
		}
		l.Snapshots = append(l.Snapshots, line)
	}
	st, err := lane.State()
	if err != nil {
		l.Unknown = err.Error()
	} else {
		l.state(st, list.Batches)
	}
	if list.Kinds {
		if l.Kinds, err = countKinds(lane.Reader); err != nil {
			return nil, err
		}
	}
	return l, nil
}

func (l *Listing) state(st *state.State, batches bool) {
	id, formed := st.Identity()
	if !formed {
		l.Unknown = "the lane has not been initialized"
		return
	}
	l.State = &StateLine{
		LogID: id.LogID.String(), Gateway: id.Gateway, Term: st.Term(), Applied: st.AppliedIndex(), Floor: st.Floor(),
		FirstBatch: st.FirstSeq(), LastBatch: st.LastSeq(), OpenRecords: st.Open().Records, Sinks: []SinkLine{}, Parked: len(st.Parked()),
	}
	for _, k := range st.Sinks() {
		next := batchID(id, k.Cursor)
		l.State.Sinks = append(l.State.Sinks, SinkLine{k.Name, next, k.Detached})
	}
	if !batches {
		return
	}
	for seq := st.FirstSeq(); seq <= st.LastSeq(); seq = st.After(seq) {
		b, _ := st.Batch(seq)
		l.Batches = append(l.Batches, BatchLine{
			b.ID.String(), time.UnixMilli(b.CutAt).UTC(), b.Records, b.Bytes, b.FirstIndex, b.LastIndex,
		})
	}
}

// countKinds reads the log and counts its entries by kind.
func countKinds(reader *repair.Reader) ([]KindLine, error) {
	kinds := map[string]KindLine{}
	for entry, err := range reader.Entries(0) {
		if err != nil {
			return nil, err
		}
		name, _ := Describe(&entry)
		k := kinds[name]
		kinds[name] = KindLine{name, k.Entries + 1, k.Bytes + int64(len(entry.Data))}
	}
	var list []KindLine
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		list = append(list, kinds[name])
	}
	return list, nil
}

// Describe returns the kind of an entry, and its content in words.
func Describe(entry *repair.Entry) (kind, detail string) {
	if entry.Type == raft.LogCommand {
		kind, detail = state.Describe(entry.Data)
		return kind, record.Reveal(detail) // no redaction: the reader has the files anyway
	}
	return "raft", entry.Type.String()
}
