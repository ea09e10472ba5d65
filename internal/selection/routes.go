package selection

import "forebay/internal/record"

// Route names the topics that a sink gets from one batch on.
type Route struct {
	From uint64
	// Topics are selectors, as record.SelectTopics defines them. An empty list means all topics.
	Topics []string
}

// Routes say which topics a sink gets from each batch. The zero value selects all topics.
type Routes struct{ list []compiledRoute }

type compiledRoute struct {
	from   uint64
	topics func(topic string) bool
}

// NewRoutes compiles the routes that the log has recorded for a sink, which must be sorted by From.
// The first route also covers all earlier batches. If the log has recorded no route, the configured
// topics apply to every batch.
func NewRoutes(recorded []Route, configured []string) Routes {
	if len(recorded) == 0 {
		recorded = []Route{{Topics: configured}}
	}
	list := make([]compiledRoute, len(recorded))
	for i, r := range recorded {
		list[i] = compiledRoute{r.From, record.SelectTopics(r.Topics)}
	}
	return Routes{list}
}

// At returns the test for the sink's topics in a batch, or nil if the sink gets all topics.
func (r Routes) At(seq uint64) (topics func(topic string) bool) {
	for i, route := range r.list {
		if i == 0 || route.from <= seq {
			topics = route.topics
		}
	}
	return topics
}
