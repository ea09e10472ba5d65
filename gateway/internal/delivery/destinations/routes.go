package destinations

import (
	"context"
	"encoding/json"
	"slices"

	"forebay/batcher"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/selection"
)

// routing gives a sink's topics from one batch on. The value topics/<sink> is a list of these. It
// ensures that records taken in for a sink are delivered, even after its topics have changed.
type routing struct {
	From uint64 `json:"from"`
	// Topics is empty for all topics.
	Topics []string `json:"topics,omitempty"`
}

const (
	// maxRoutes bounds the list. The oldest items are merged.
	maxRoutes = 64
	// maxRoutesText is the most that a value of the log may take, in bytes.
	maxRoutesText = 60 << 10
)

// routesOf reads a sink's routings. It returns nil if none are recorded.
func routesOf(l positions.Values, sink string) []routing {
	var known []routing
	text, _ := sinkstate.Topics.Of(l, sink)
	if json.Unmarshal([]byte(text), &known) != nil {
		return nil
	}
	return known
}

// SelectionRules returns the rules by which a sink's records are selected from a lane's batches.
// configured are the sink's topics in the configuration, which apply if the log has recorded none.
func SelectionRules(l positions.Values, sink string, configured []string) (selection.Rules, error) {
	adopted, err := positions.AdoptedBy(l, sink)
	if err != nil {
		return selection.Rules{}, err
	}
	return selection.Rules{Sink: sink, Routes: RoutesOf(l, sink, configured), Adopted: adopted.Omits}, nil
}

// RoutesOf is the part of [SelectionRules] that concerns topics.
func RoutesOf(l positions.Values, sink string, configured []string) selection.Routes {
	var recorded []selection.Route
	for _, r := range routesOf(l, sink) {
		recorded = append(recorded, selection.Route(r))
	}
	return selection.NewRoutes(recorded, configured)
}

// union joins two lists of topics. An empty list means all topics.
func union(a, b []string) []string {
	if len(a) == 0 || len(b) == 0 {
		return nil
	}
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

// reroute returns the routing after a sink's topics have changed. next is the first batch that has
// no record yet. From there on, only the new topics apply. Earlier undelivered batches, from
// cursor on, get both the old and the new topics. first is the oldest batch in the log.
func reroute(known []routing, topics []string, first, cursor, next uint64) []routing {
	topics = slices.Clone(topics)
	slices.Sort(topics)
	if len(known) == 0 {
		return []routing{{From: cursor, Topics: topics}}
	}
	routes := slices.Clone(known)
	if last := routes[len(routes)-1].Topics; !slices.Equal(last, topics) {
		// Drop routings that never had a record.
		routes = slices.DeleteFunc(routes, func(r routing) bool { return r.From >= next && r.From > known[0].From })
		last = routes[len(routes)-1].Topics
		if at := slices.IndexFunc(routes, func(r routing) bool { return r.From >= cursor }); at < 0 && cursor < next {
			routes = append(routes, routing{From: cursor, Topics: last})
		} else if at > 0 && routes[at].From > cursor {
			routes = slices.Insert(routes, at, routing{From: cursor, Topics: routes[at-1].Topics})
		}
		for i := range routes {
			if routes[i].From >= cursor {
				routes[i].Topics = union(routes[i].Topics, topics)
			}
		}
		routes = append(routes, routing{From: next, Topics: topics})
	}
	return pruned(routes, first)
}

// pruned drops repetitions, and the routings of released batches.
func pruned(routes []routing, first uint64) []routing {
	for len(routes) > 1 && routes[1].From <= first {
		routes = routes[1:]
	}
	for len(routes) > maxRoutes {
		routes[1] = routing{From: routes[0].From, Topics: union(routes[0].Topics, routes[1].Topics)}
		routes = routes[1:]
	}
	return slices.CompactFunc(routes, func(a, b routing) bool { return slices.Equal(a.Topics, b.Topics) })
}

// route records a change of a sink's topics, and returns the topics by batch.
func (cl *claimer) route(ctx context.Context, name string) ([]batcher.Route, error) {
	known := routesOf(cl.lane, name)
	sink, _ := cl.lane.Sink(name)
	open := cl.lane.Open()
	next := open.Seq
	if open.Records > 0 {
		next++
	}
	undelivered := max(sink.Cursor, cl.narrowingAt(name, sink.Cursor).Until) // earlier batches omit a new topic
	routes := reroute(known, cl.topics(name), cl.firstRouted(name), undelivered, next)
	now, err := json.Marshal(routes)
	if err != nil {
		return nil, err
	}
	if len(now) > maxRoutesText {
		cl.logger.Warn("the sink has too many topics to record in the log, so its currently configured topics also apply to undelivered batches",
			"sink", name, "bytes", len(now))
		// An outdated value would tell the audit and a rewind other topics than the batcher delivers.
		return nil, sinkstate.Topics.Remove(ctx, cl.term, name)
	}
	if text, _ := sinkstate.Topics.Of(cl.lane, name); string(now) != text {
		if err := cl.term.Set(ctx, sinkstate.Topics.Key(name), string(now)); err != nil {
			return nil, err
		}
	}
	all := make([]batcher.Route, len(routes))
	for i, r := range routes {
		all[i] = batcher.Route(r)
	}
	return all, nil
}
