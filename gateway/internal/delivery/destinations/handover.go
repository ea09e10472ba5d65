package destinations

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/replicate"
	"forebay/sinks"
)

// handovers is the log's side of moving topics between gateways, for one opening of one sink.
type handovers struct {
	*claimer
	sink  string
	lanes uint32
	// atOpening are the sink's adopted offsets before it was opened. The positions that the opening
	// stores in the destination include them.
	atOpening positions.Adopted
}

// laneTopics returns [sinks.Identity.Topics].
func (cl *claimer) laneTopics(name string) *sinks.LaneTopics {
	if cl.config.Sinks[name].Neighbours == nil {
		return nil
	}
	identity, _ := cl.lane.Identity()
	h := &handovers{claimer: cl, sink: name, lanes: identity.Lanes}
	h.atOpening, _ = positions.AdoptedBy(cl.lane, name) // enroll has reported an unreadable value
	return &sinks.LaneTopics{Lanes: identity.Lanes, List: h.list, Finished: h.finished, Continue: h.continueAt}
}

// plainName returns the name that [sinks.LaneTopics] uses for a topic of the log.
func plainName(logged string) string {
	_, topic := record.SplitTopic(logged)
	return strings.ToLower(topic)
}

// firstRouted returns the oldest batch whose routing the log keeps for a sink. A sink that can
// release topics keeps that of one more batch, so that it notices a topic that was dropped exactly
// at the start of the log, as happens in an idle lane.
func (cl *claimer) firstRouted(name string) uint64 {
	first := cl.lane.FirstSeq()
	if cl.config.Sinks[name].Neighbours != nil && first > 0 {
		return first - 1
	}
	return first
}

// sinkTopic is a topic of the log that the sink receives or has received.
type sinkTopic struct {
	id record.TopicID
	// dropped is true if the sink's own topics no longer include it, from the batch droppedAt on.
	dropped   bool
	droppedAt uint64
}

// sinkTopics includes the topics that only other lanes have, because every lane must release a topic.
func (h *handovers) sinkTopics() map[string]sinkTopic {
	all := h.sinkTopicsIn(h.led)
	for l := range h.node.OpenLanes() {
		if l == h.led {
			continue
		}
		for topic, t := range h.sinkTopicsIn(l) {
			if _, has := h.led.TopicID(topic); !has {
				all[topic] = t
			}
		}
	}
	return all
}

func (h *handovers) sinkTopicsIn(l *replicate.Lane) map[string]sinkTopic {
	all, topics, routes := map[string]sinkTopic{}, l.Topics(), routesOf(l, h.sink)
	if len(routes) == 0 {
		routes = []routing{{Topics: h.topics(h.sink)}}
	}
	for i, r := range routes {
		var t sinkTopic
		if t.dropped = i+1 < len(routes); t.dropped {
			t.droppedAt = routes[i+1].From
		}
		selects := record.SelectTopics(r.Topics)
		for _, topic := range topics {
			if selects == nil || selects(topic) {
				t.id, _ = l.TopicID(topic)
				all[topic] = t
			}
		}
	}
	return all
}

func (h *handovers) list() (current, former []string) {
	var consumes func(string) bool
	if h.consuming != nil {
		consumes = h.consuming()
	}
	isCurrent := map[string]bool{}
	for topic, t := range h.sinkTopics() {
		// Records from HTTP have no offsets at which another gateway could continue.
		arrives := t.id == record.PostedTopicID() || (!t.dropped && (consumes == nil || consumes(topic)))
		isCurrent[plainName(topic)] = isCurrent[plainName(topic)] || arrives
	}
	for _, topic := range slices.Sorted(maps.Keys(isCurrent)) {
		if isCurrent[topic] {
			current = append(current, topic)
		} else {
			former = append(former, topic)
		}
	}
	return current, former
}

func (h *handovers) finished(ctx context.Context, name string) (sinks.TopicEnds, bool) {
	known, there := h.lane.Sink(h.sink)
	if !there || known.Detached || h.hasRefusedRecords(name) {
		return nil, false
	}
	ends := sinks.TopicEnds{}
	for topic, t := range h.sinkTopics() {
		if _, hasPartitions := h.led.TopicID(topic); !hasPartitions || plainName(topic) != name {
			continue
		}
		offsets, err := h.endOf(ctx, topic, t, known.Cursor)
		if err != nil { // a delivery reports a log that cannot be read
			return nil, false
		}
		for p, at := range offsets {
			ends.Raise(hex.EncodeToString(at.TopicID[:]), p.Number, at.Next)
		}
	}
	return ends, true
}

// hasRefusedRecords tells whether a redrive may yet bring the sink a record of a topic.
func (h *handovers) hasRefusedRecords(name string) bool {
	for _, parcel := range h.led.OpenParcels() {
		if parcel.To == h.sink {
			return true
		}
	}
	count, _ := h.led.ParkedOf(h.sink, 0)
	_, parked := h.led.ParkedOf(h.sink, int(count))
	return slices.ContainsFunc(parked, func(id record.RecordID) bool { return plainName(id.Topic) == name })
}

var errUndelivered = errors.New("the sink has yet to receive records of the topic")

// endOf returns the first offsets that the sink has not received of a former topic, in this lane.
func (h *handovers) endOf(ctx context.Context, topic string, t sinkTopic, cursor uint64) (positions.Offsets, error) {
	ofOthers := func(p positions.Partition, _ record.Position) bool { return p.Topic != topic }
	if !t.dropped {
		stored, err := h.positions.Before(ctx, h.sink, cursor, h.narrowingAt(h.sink, cursor))
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(stored.Offsets, ofOthers)
		for _, end := range h.led.Positions() {
			if at := stored.Offsets[positions.Partition{Topic: topic, Number: end.Partition}]; end.Topic == topic && at.Next < end.Next {
				return nil, errUndelivered
			}
		}
		return stored.Offsets, nil
	}
	// The receiver may have consumed more of the topic, which the sink will never receive.
	switch {
	case cursor < t.droppedAt:
		return nil, errUndelivered
	case t.droppedAt < h.lane.FirstSeq():
		return nil, record.ErrReleased
	}
	offsets, err := positions.Before(ctx, h.led, t.droppedAt)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(offsets, ofOthers)
	adopted, err := positions.AdoptedBy(h.lane, h.sink)
	adopted.Raise(offsets)
	return offsets, err
}

// offsetsOf translates the ends into the partitions of this log, whose receivers may have other names.
func (h *handovers) offsetsOf(handover sinks.Handover) positions.Offsets {
	offsets := positions.Offsets{}
	for topic, t := range h.sinkTopics() {
		if plainName(topic) != handover.Topic {
			continue
		}
		for partition, next := range handover.Ends[hex.EncodeToString(t.id[:])] {
			offsets[positions.Partition{Topic: topic, Number: partition}] = record.Position{TopicID: t.id, Next: next}
		}
	}
	return offsets
}

func (h *handovers) ofLane(offsets positions.Offsets, lane uint32) positions.Offsets {
	own := maps.Clone(offsets)
	maps.DeleteFunc(own, func(p positions.Partition, _ record.Position) bool { return !p.InLane(lane, h.lanes) })
	return own
}

func (h *handovers) continueAt(ctx context.Context, handover sinks.Handover) (left sinks.TopicEnds, err error) {
	offsets := h.offsetsOf(handover)
	if handover.Begins && len(offsets) == 0 {
		return nil, fmt.Errorf("topic %q has a different topic ID in this gateway, so it was recreated or belongs to another Kafka cluster, "+
			"and the other gateway's offsets do not apply to it", handover.Topic)
	}
	if err := h.checkContinuous(ctx, handover, offsets); err != nil {
		return nil, err
	}
	if own := h.atOpening.Lacking(h.ofLane(offsets, h.number)); len(own) > 0 {
		if err := positions.Adopt(ctx, h.term, h.sink, own); err != nil {
			return nil, err
		}
		h.logger.Info("taking over a topic from another gateway; the records that it has delivered are omitted", "sink", h.sink, "lane", h.number, "topic", handover.Topic)
		return nil, sinks.Reopen(fmt.Errorf("topic %q was handed over by another gateway; reopening the sink", handover.Topic))
	}
	h.holes.clear(h.sink)
	left = sinks.TopicEnds{}
	for p, at := range offsets {
		if !p.InLane(h.number, h.lanes) {
			left.Raise(hex.EncodeToString(at.TopicID[:]), p.Number, at.Next)
		}
	}
	return left, nil
}

// checkContinuous fails if the sink would miss or repeat records. Before the table changes its
// owner, it checks this node's copies of the other lanes too, because the other gateway can then
// still deliver what is missing.
func (h *handovers) checkContinuous(ctx context.Context, handover sinks.Handover, offsets positions.Offsets) error {
	// The lane's own holes come alone, so that an operator's consent outlasts the other lanes' progress.
	holes, err := h.holesIn(ctx, h.led, h.LaneState, h.ofLane(offsets, h.number))
	for l, s := range h.node.OpenLanes() {
		if identity, _ := l.Identity(); handover.Begins && l != h.led && len(holes) == 0 && err == nil {
			holes, err = h.holesIn(ctx, l, s, h.ofLane(offsets, identity.Lane))
		}
	}
	if len(holes) == 0 || err != nil {
		return err
	}
	const maxListed = 5
	slices.Sort(holes)
	err = fmt.Errorf("records would be missing, because this gateway starts after the other one stopped (%s). "+
		"Add the topic to the other gateway again, and remove it when that gateway has caught up; or continue without those records by running `%s`",
		strings.Join(holes[:min(len(holes), maxListed)], ", "), sinks.Identity{Sink: h.sink}.AcceptCommand())
	if h.holes.accepted(h.sink, err) {
		return nil
	}
	return err
}

// holesIn describes the offsets between the other gateway's ends and the sink's positions in a lane.
func (h *handovers) holesIn(ctx context.Context, l *replicate.Lane, s *LaneState, ends positions.Offsets) (holes []string, err error) {
	adopted, err := positions.AdoptedBy(l, h.sink)
	known, there := l.Sink(h.sink)
	if ends = adopted.Lacking(ends); err != nil || len(ends) == 0 || !there {
		return nil, err
	}
	if known.Detached {
		return nil, errors.New("a backfill would duplicate the rows that the other gateway has delivered: use a sink that is not backfilling")
	}
	if why := positions.WhyNotAdoptable(l, ends); why != "" {
		return nil, fmt.Errorf("offsets do not show which records the other gateway has delivered, because %s", why)
	}
	stored, err := s.tracker(l).Before(ctx, h.sink, known.Cursor, RewindOf(l, h.sink).Narrowed)
	for p, end := range ends {
		if first := stored.Offsets[p].Next; first > end.Next {
			holes = append(holes, fmt.Sprintf("offsets %d to %d of %s", end.Next, first-1, p))
		}
	}
	return holes, err
}
