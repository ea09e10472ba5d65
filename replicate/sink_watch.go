package replicate

import (
	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// SinkChanged returns a channel that is closed when a batch is cut, or when the sink's state
// changes. Unlike [views.Changed], it ignores blocks and the progress of other sinks, so hundreds of
// waiting sinks cost nothing between two cuts. Call it before reading the state.
func (v views) SinkChanged(sink string) <-chan struct{} {
	v.m.mu.Lock()
	defer v.m.mu.Unlock()
	return v.m.sinkWatches.add(v.m.st, sink)
}

// OpenBatchHas is [state.State.OpenBatchHas].
func (v views) OpenBatchHas(want func(topic string) bool) bool {
	return query(v, func(st *state.State) bool { return st.OpenBatchHas(want) })
}

// sinkWatches has a watch for each sink on which somebody waits. The machine's lock guards it.
type sinkWatches map[string]sinkWatch

type sinkWatch struct {
	seen    sinkOutlook
	changed chan struct{}
}

// sinkOutlook is everything that a waiting sink reacts to.
type sinkOutlook struct {
	sink    record.SinkState
	lastSeq uint64
}

func outlookOf(st *state.State, name string) sinkOutlook {
	sink, _ := st.Sink(name)
	return sinkOutlook{sink, st.LastSeq()}
}

func (all sinkWatches) add(st *state.State, sink string) <-chan struct{} {
	watch, exists := all[sink]
	if !exists {
		watch = sinkWatch{outlookOf(st, sink), make(chan struct{})}
		all[sink] = watch
	}
	return watch.changed
}

// notify ends the watches whose outlook has changed.
func (all sinkWatches) notify(st *state.State) {
	for sink, watch := range all {
		if outlookOf(st, sink) != watch.seen {
			close(watch.changed)
			delete(all, sink)
		}
	}
}

// mayConcernSinks is false for the most frequent entries: blocks, their parts, and Raft's own.
func mayConcernSinks(l *raft.Log) bool {
	if l.Type != raft.LogCommand || len(l.Data) == 0 {
		return false
	}
	return l.Data[0] != record.TagBlock && l.Data[0] != record.TagPart
}
