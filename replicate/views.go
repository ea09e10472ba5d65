package replicate

import (
	"forebay/internal/record"
	"forebay/replicate/state"
)

// views has the read-only methods of Lane and Term. They show this node's state at the moment of
// the call. All results are safe to keep.
type views struct{ m *machine }

func query[T any](v views, fn func(*state.State) T) T {
	v.m.mu.RLock()
	defer v.m.mu.RUnlock()
	return fn(v.m.st)
}

func query2[T, U any](v views, fn func(*state.State) (T, U)) (T, U) {
	v.m.mu.RLock()
	defer v.m.mu.RUnlock()
	return fn(v.m.st)
}

// Changed returns a channel that is closed when the next entries are applied. To miss no change,
// call Changed, then read the state, then wait.
func (v views) Changed() <-chan struct{} { return v.m.wait() }

// Identity returns the lane's Form entry, or false if the lane is not formed yet.
func (v views) Identity() (state.Form, bool) { return query2(v, (*state.State).Identity) }

// After is the number of the first kept batch after seq, or LastSeq+1 if there is none.
func (v views) After(seq uint64) uint64 {
	return query(v, func(st *state.State) uint64 { return st.After(seq) })
}

// Kept counts the kept batches up to seq.
func (v views) Kept(seq uint64) uint64 {
	return query(v, func(st *state.State) uint64 { return st.Kept(seq) })
}

// AppliedIndex is the index of the last applied entry.
func (v views) AppliedIndex() uint64 { return query(v, (*state.State).AppliedIndex) }

// Floor is the first entry of the log that anything still needs.
func (v views) Floor() uint64 {
	v.m.mu.Lock()
	defer v.m.mu.Unlock()
	return v.m.st.Floor()
}

// Position returns a partition's next offset, or false if the partition has no base yet.
func (v views) Position(topic string, partition int32) (record.Position, bool) {
	return query2(v, func(st *state.State) (record.Position, bool) { return st.Position(topic, partition) })
}

// Positions lists all partitions, by topic and partition.
func (v views) Positions() []state.PartitionPosition { return query(v, (*state.State).Positions) }

// TopicID returns the id of the topic's incarnation in the log.
func (v views) TopicID(topic string) (record.TopicID, bool) {
	return query2(v, func(st *state.State) (record.TopicID, bool) { return st.TopicID(topic) })
}

// Topics lists the topics that have positions, sorted.
func (v views) Topics() []string { return query(v, (*state.State).Topics) }

// Open describes the open batch: the blocks accepted since the last cut.
func (v views) Open() record.OpenBatch { return query(v, (*state.State).Open) }

// LastSeq is the last batch number that was used or given up. It is 0 at first.
func (v views) LastSeq() uint64 { return query(v, (*state.State).LastSeq) }

// FirstSeq is the oldest kept batch, or LastSeq+1 if none is kept.
func (v views) FirstSeq() uint64 { return query(v, (*state.State).FirstSeq) }

// Released is the number before the oldest kept batch, or LastSeq if none is kept.
func (v views) Released() uint64 { return query(v, (*state.State).Released) }

// Batch describes a batch that was cut and not released.
func (v views) Batch(seq uint64) (record.BatchInfo, bool) {
	return query2(v, func(st *state.State) (record.BatchInfo, bool) { return st.Batch(seq) })
}

// Batches describes up to limit kept batches from number from on, oldest first.
func (v views) Batches(from uint64, limit int) []record.BatchInfo {
	return query(v, func(st *state.State) []record.BatchInfo { return st.Batches(from, limit) })
}

// BatchesBefore describes up to limit of the newest kept batches below before, oldest first.
func (v views) BatchesBefore(before uint64, limit int) []record.BatchInfo {
	return query(v, func(st *state.State) []record.BatchInfo { return st.BatchesBefore(before, limit) })
}

// Layout returns the entries that make up a kept batch.
func (v views) Layout(seq uint64) (state.Layout, bool) {
	return query2(v, func(st *state.State) (state.Layout, bool) { return st.Layout(seq) })
}

// Growing returns the entries that the open batch has so far, starting at the index from.
func (v views) Growing(seq, from uint64) (state.Layout, bool) {
	return query2(v, func(st *state.State) (state.Layout, bool) { return st.Growing(seq, from) })
}

// Sinks lists the sinks, by name.
func (v views) Sinks() []record.SinkState { return query(v, (*state.State).Sinks) }

// Sink returns the state of one sink.
func (v views) Sink(name string) (record.SinkState, bool) {
	return query2(v, func(st *state.State) (record.SinkState, bool) { return st.Sink(name) })
}

// Dones lists the deliveries of a kept batch, by sink.
func (v views) Dones(seq uint64) []record.Done {
	return query(v, func(st *state.State) []record.Done { return st.Dones(seq) })
}

// DoneOf returns the delivery of a kept batch to one sink, or false if there is none.
func (v views) DoneOf(sink string, seq uint64) (record.Done, bool) {
	return query2(v, func(st *state.State) (record.Done, bool) { return st.DoneOf(sink, seq) })
}

// Excluded lists the records that a sink has refused in a batch from its cursor on.
func (v views) Excluded(sink string, seq uint64) []record.RecordID {
	return query(v, func(st *state.State) []record.RecordID { return st.Excluded(sink, seq) })
}

// Parked lists the parked records, by ID.
func (v views) Parked() []state.ParkedRef { return query(v, (*state.State).Parked) }

// ParkedRecord returns a parked record and its place in the log.
func (v views) ParkedRecord(id uint64) (state.ParkedRef, bool) {
	return query2(v, func(st *state.State) (state.ParkedRef, bool) { return st.ParkedRecord(id) })
}

// ParkedBytes is the size of the parked records, as parked.maxBytes counts it.
func (v views) ParkedBytes() int64 { return query(v, (*state.State).ParkedBytes) }

// Gaps lists the newest gaps, oldest first.
func (v views) Gaps() []record.Gap { return query(v, (*state.State).Gaps) }

// GapsForgotten counts the gaps that were too many to keep.
func (v views) GapsForgotten() uint64 { return query(v, (*state.State).GapsForgotten) }

// TopicChanges lists the newest topic changes, oldest first.
func (v views) TopicChanges() []state.TopicReplaced { return query(v, (*state.State).TopicChanges) }

// Retired lists the old topic ids of TopicChanges. Kafka never uses one of them again.
func (v views) Retired() []record.TopicID {
	changes := v.TopicChanges()
	ids := make([]record.TopicID, 0, len(changes))
	for _, c := range changes {
		ids = append(ids, c.Old)
	}
	return ids
}

// Dropped lists the newest dropped records, oldest first.
func (v views) Dropped() []state.DroppedRecord { return query(v, (*state.State).Dropped) }

// SpareValues returns how many more administrative values the lane can store.
func (v views) SpareValues() int { return query(v, (*state.State).SpareValues) }

// Value returns an administrative value.
func (v views) Value(key string) (string, bool) {
	return query2(v, func(st *state.State) (string, bool) { return st.Value(key) })
}

// ClusterVersion is the newest version that all nodes know, as lane 0 has recorded it.
func (v views) ClusterVersion() state.Version { return query(v, (*state.State).ClusterVersion) }

// Epochs lists the newest known leader epochs of a partition, oldest first.
func (v views) Epochs(topic string, partition int32) []record.Epoch {
	return query(v, func(st *state.State) []record.Epoch { return st.Epochs(topic, partition) })
}

// ParkedAfter lists up to limit parked records whose IDs are above id, by ID.
func (v views) ParkedAfter(id uint64, limit int) []state.ParkedRef {
	return query(v, func(st *state.State) []state.ParkedRef { return st.ParkedAfter(id, limit) })
}

// GapsAfter lists up to limit kept gaps, skipping the lane's first n. It also returns the number
// of gaps before the first one listed.
func (v views) GapsAfter(n uint64, limit int) ([]record.Gap, uint64) {
	return query2(v, func(st *state.State) ([]record.Gap, uint64) { return st.GapsAfter(n, limit) })
}

// RewoundAfter lists up to limit of the kept rewinds, oldest first, without the first n.
func (v views) RewoundAfter(n uint64, limit int) []record.Rewound {
	return query(v, func(st *state.State) []record.Rewound { return st.RewoundAfter(n, limit) })
}
