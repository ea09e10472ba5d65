package rewind

import (
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/logpoint"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate"
)

// WithBatches adds to the history of the configuration where each change began, and the mappings
// that changed without a reload. Both lists are newest first. lanes holds all lanes, in order.
func WithBatches(events []api.ConfigEvent, lanes []*replicate.Lane) []api.ConfigEvent {
	events = slices.Clone(events)
	addFirstCuts(events, lanes)
	for _, sink := range lanes[0].Sinks() {
		used, cursors := make([][]destinations.Mapped, len(lanes)), make([]uint64, len(lanes))
		for k, l := range lanes {
			known, _ := l.Sink(sink.Name)
			used[k], cursors[k] = destinations.MappingsOf(l, sink.Name), known.Cursor
		}
		for _, c := range joinLanes(used, cursors) {
			first := batchList(len(lanes), func(k int) uint64 { return c.from[k] })
			events = addMapping(events, c.at, api.MappingChange{Sink: sink.Name, FirstBatches: first})
		}
	}
	return events
}

// logFrom hides the batches below a number, so that many searches walk the log only once.
type logFrom struct {
	logpoint.Log
	floor uint64
}

func (l logFrom) Batches(from uint64, limit int) []record.BatchInfo {
	return l.Log.Batches(max(from, l.floor), limit)
}

// addFirstCuts leaves out reloads that change a mapping. A mapping applies from its sink's cursor,
// so a rewind to the first cut could miss wrong rows.
func addFirstCuts(events []api.ConfigEvent, lanes []*replicate.Lane) {
	first := make([]uint64, len(lanes))
	for i, e := range slices.Backward(events) {
		if e.Kind != api.EventReload || slices.ContainsFunc(lanes[0].Sinks(), func(s record.SinkState) bool { return remaps(e, s.Name) }) {
			continue
		}
		for k, l := range lanes {
			first[k], _ = logpoint.Point{Time: e.At}.First(logFrom{l, first[k]}) // 0 if released
		}
		if !slices.Contains(first, 0) {
			events[i].FirstBatches = batchList(len(lanes), func(k int) uint64 { return first[k] })
		}
	}
}

// remaps tells whether a reload has changed a sink's mapping, or the rules of its totals.
func remaps(e api.ConfigEvent, sink string) bool {
	return slices.ContainsFunc(e.Changes, func(c api.KeyChange) bool {
		key, ofSink := strings.CutPrefix(c.Key, "sinks."+sink+".")
		return ofSink && (strings.HasPrefix(key, "mapping") || strings.Contains(key, ".update"))
	})
}

// remapping is one change of a sink's mapping, with its first batch in each lane.
type remapping struct {
	at   int64
	from []uint64
}

// joinLanes matches the lanes' lists of mappings, oldest first. A lane that has not used a mapping
// gets the first batch of its next one, or else its cursor. joinLanes consumes used.
func joinLanes(used [][]destinations.Mapped, cursors []uint64) (all []remapping) {
	for k := range used {
		used[k] = slices.DeleteFunc(used[k], func(m destinations.Mapped) bool { return m.At == 0 })
	}
	for {
		var next destinations.Mapped
		for _, list := range used {
			if len(list) > 0 && (next.At == 0 || list[0].At < next.At) {
				next = list[0]
			}
		}
		if next.At == 0 {
			return all
		}
		c := remapping{next.At, slices.Clone(cursors)}
		for k, list := range used {
			if len(list) == 0 {
				continue
			}
			c.from[k] = list[0].From
			if list[0].Checksum == next.Checksum {
				used[k] = list[1:]
			}
		}
		all = append(all, c)
	}
}

// addMapping gives a change to the last reload of that mapping. If that has its change already,
// the change gets an entry of its own.
func addMapping(events []api.ConfigEvent, at int64, change api.MappingChange) []api.ConfigEvent {
	own := api.ConfigEvent{Kind: api.EventMapping, At: time.UnixMilli(at).UTC(), Mappings: []api.MappingChange{change}}
	before := slices.IndexFunc(events, func(e api.ConfigEvent) bool { return e.At.UnixMilli() <= at })
	if before < 0 {
		return append(events, own)
	}
	for i := before; i < len(events); i++ {
		e := &events[i]
		if slices.ContainsFunc(e.Mappings, func(m api.MappingChange) bool { return m.Sink == change.Sink }) {
			break
		}
		if remaps(*e, change.Sink) {
			e.Mappings = append(e.Mappings, change)
			return events
		}
	}
	own.Revision = events[before].Revision
	return slices.Insert(events, before, own)
}
