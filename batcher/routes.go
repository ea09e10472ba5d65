package batcher

import "forebay/internal/record"

// routes say which topics of each batch a sink gets. They are sorted by from, and never empty.
// The receiver chooses which topics enter the log: see receiver/topics.go.
type routes []route

// route is a Route in the form that a BatchReader takes.
type route struct {
	from uint64
	want func(topic string) bool // nil accepts all
}

func newRoutes(cfg *SinkConfig) routes {
	if len(cfg.Routes) == 0 {
		return routes{{want: record.SelectTopics(cfg.Topics)}}
	}
	var all routes
	for _, r := range cfg.Routes {
		all = append(all, route{r.From, record.SelectTopics(r.Topics)})
	}
	return all
}

// at returns the filter for batch seq.
func (rs routes) at(seq uint64) func(topic string) bool {
	want := rs[0].want
	for _, r := range rs {
		if r.from <= seq {
			want = r.want
		}
	}
	return want
}
