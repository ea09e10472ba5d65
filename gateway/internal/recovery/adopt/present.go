package adopt

import (
	"fmt"
	"math"
	"slices"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/record"
	"forebay/internal/storage/datadir"
	"forebay/replicate/state"
	"forebay/sinks"
)

// presentLog is the log that the data directory has before the adoption: a backup, a drained or
// damaged log, or one that a start on the empty directory has formed.
type presentLog struct {
	exists bool
	id     string
	lanes  []*state.State
	// damaged says that a lane cannot be read, and is not in lanes.
	damaged bool
}

func readPresentLog(dir string) (presentLog, error) {
	numbers, err := datadir.LanesIn(dir)
	p := presentLog{exists: len(numbers) > 0}
	for _, k := range numbers {
		lane, err := waltool.OpenLane(datadir.LanePath(dir, k))
		var st *state.State
		if err == nil {
			st, err = lane.State()
		}
		if err != nil {
			p.damaged = true
			continue
		}
		if form, formed := st.Identity(); formed {
			p.id, p.lanes = form.LogID.String(), append(p.lanes, st)
		}
	}
	return p, err
}

// undeliveredPosts lists, for each lane, the first batch that may hold posted records which a
// destination lacks. Kafka cannot bring those again.
func (p *presentLog) undeliveredPosts(d *destination) (first []string) {
	some := false
	for _, st := range p.lanes {
		sink, known := st.Sink(d.name)
		if !known {
			continue
		}
		form, _ := st.Identity()
		next := sink.Needs()
		if mark, ok := d.markOf(form.Lane); ok && d.claim.LogID == p.id {
			next = max(next, mark.Next)
		}
		if lacksPosts(st, sink) {
			next = st.FirstSeq()
		}
		some = some || hasPosts(st, next, d.gets)
		first = append(first, fmt.Sprintf("%d-%d", form.Lane, min(next, st.LastSeq()+1)))
	}
	if !some {
		return nil
	}
	return first
}

// lacksPosts tells whether the log has posts beyond a detached sink, which nobody has given up.
func lacksPosts(st *state.State, sink record.SinkState) bool {
	progress, _ := backfill.Of(sink) // without it, all posts count
	return sink.Detached && !progress.WithoutPosts && slices.ContainsFunc(st.Positions(), func(end state.PartitionPosition) bool {
		return end.TopicID == record.PostedTopicID() && progress.At[positions.Partition{Topic: end.Topic, Number: end.Partition}].Next < end.Next
	})
}

// hasPosts tells whether batch seq or a later one may hold posted records of the given topics.
func hasPosts(st *state.State, seq uint64, gets func(topic string) bool) bool {
	posted := func(topic string) bool {
		id, _ := st.TopicID(topic)
		return id == record.PostedTopicID() && gets(topic)
	}
	if seq > st.LastSeq()+1 || !slices.ContainsFunc(st.Topics(), posted) {
		return false
	}
	for _, b := range st.Batches(seq, math.MaxInt) {
		forgotten := len(b.Ranges) == 0 && b.Records > 0
		if forgotten || slices.ContainsFunc(b.Ranges, func(r record.Range) bool { return posted(r.Topic) }) {
			return true
		}
	}
	uncut, _ := st.Uncut()
	return slices.ContainsFunc(uncut, func(at state.PartitionPosition) bool {
		end, _ := st.Position(at.Topic, at.Partition)
		return posted(at.Topic) && at.Next < end.Next
	})
}

// current returns the state of a lane if it is at least as new as a destination's mark.
func (p *presentLog) current(d *destination, mark sinks.Mark) *state.State {
	for _, st := range p.lanes {
		form, _ := st.Identity()
		sink, _ := st.Sink(d.name)
		if form.Lane == mark.Lane && d.claim.LogID == p.id && sink.Cursor == mark.Next {
			return st
		}
	}
	return nil
}

func (p *presentLog) rewindWaits(sink string) bool {
	return slices.ContainsFunc(p.lanes, func(st *state.State) bool {
		known, there := st.Sink(sink)
		return there && destinations.ModeOf(st, known) == destinations.Rewound
	})
}

// presentIsUsable tells whether the gateway could simply be started on the present log: the log is
// whole, and has every batch that a destination has and every offset that the group has committed.
func (p *planner) presentIsUsable() bool {
	return p.present.id == p.LogID && !p.present.damaged && !slices.ContainsFunc(p.present.lanes, p.lacksRecords)
}

// presentIsNewest tells whether the present log is usable, and has also recorded every delivery.
func (p *planner) presentIsNewest() bool {
	return p.presentIsUsable() && !slices.ContainsFunc(p.present.lanes, p.lacksDeliveries)
}

func (p *planner) lacksRecords(st *state.State) bool {
	form, _ := st.Identity()
	if len(p.present.lanes) < int(form.Lanes) {
		return true
	}
	for _, d := range p.destinations {
		if mark, _ := d.markOf(form.Lane); mark.Next > st.LastSeq()+1 {
			return true
		}
	}
	return slices.ContainsFunc(st.Positions(), func(at state.PartitionPosition) bool {
		return p.read[positions.Partition{Topic: at.Topic, Number: at.Partition}].Committed > at.Next
	})
}

func (p *planner) lacksDeliveries(st *state.State) bool {
	form, _ := st.Identity()
	return slices.ContainsFunc(p.destinations, func(d *destination) bool {
		mark, _ := d.markOf(form.Lane)
		sink, _ := st.Sink(d.name)
		return mark.Next > sink.Cursor
	})
}
