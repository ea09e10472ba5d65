package destinations

import (
	"context"
	"fmt"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
)

// checkNeighbours refuses a change among sinks that share a destination, if two of them would
// write the same records into it. A destination that does not answer passes.
func (cl *claimer) checkNeighbours(ctx context.Context, name string, sink sinks.Sink) error {
	neighbours := cl.config.Sinks[name].Neighbours
	sharer, ok := sink.(sinks.Sharer)
	if !ok || neighbours == nil || len(neighbours.Apart) == 0 {
		return nil
	}
	inLog := name
	if _, known := cl.lane.Sink(name); !known {
		if was := cl.formerName(ctx, name, sink); was != "" {
			if other := cl.rival(ctx, was, neighbours.Apart); other != "" {
				return fmt.Errorf("either it or sink %s may be sink %s under a new name: rename that sink first, and add the other afterwards", other, was)
			}
			inLog = was
		}
	}
	for _, other := range neighbours.Apart {
		topic := cl.takenOver(name, inLog, other)
		if topic == "" {
			continue
		}
		if owners, _ := sharer.Owners(ctx); slices.Contains(owners, other) {
			return fmt.Errorf("it would write records of topic %q that sink %s writes into the same table. "+
				"Run `forebay drain` with the old topics, and then move the topic. A new sink also needs startFrom = \"newest\"", topic, other)
		}
	}
	return nil
}

// rival returns another new sink that would continue the sink was, or "".
func (cl *claimer) rival(ctx context.Context, was string, others []string) string {
	for _, other := range others {
		if _, known := cl.lane.Sink(other); known {
			continue
		}
		if built, err := cl.sinks.Build(other, cl.config.Sinks[other]); err == nil && cl.formerName(ctx, other, built) == was {
			return other
		}
	}
	return ""
}

// takenOver returns a topic that is new to a sink, and that another sink has in a batch which the
// first one still needs. It returns "" if there is none. inLog is the log's name for the sink.
func (cl *claimer) takenOver(name, inLog, other string) string {
	from, last := cl.next(inLog), cl.lane.LastSeq()
	if cl.lane.Open().Records > 0 {
		last++
	}
	has := func(topics []string, topic string) bool {
		return len(topics) == 0 || record.SelectTopics(topics)(topic)
	}
	own, theirs := routesOf(cl.lane, inLog), pruned(routesOf(cl.lane, other), from)
	for _, topic := range cl.lane.Topics() {
		gained := has(cl.topics(name), topic) && (len(own) == 0 || !has(own[len(own)-1].Topics, topic))
		if gained && from <= last && slices.ContainsFunc(theirs, func(r routing) bool { return has(r.Topics, topic) }) {
			return topic
		}
	}
	return ""
}
