package validate

import (
	"context"
	"maps"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/hiding"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/base/preflight"
	"forebay/internal/notice"
	"forebay/replicate"
)

// rulesTimeout bounds [RuleWarnings], for which a reload waits.
const rulesTimeout = 8 * time.Second

// checkRules compares the rules that hide fields with the sink's existing tables.
func (s sinkCheck) checkRules(ctx context.Context, c hiding.Comparison, topics []string, report preflight.Report) {
	sink, err := s.build(ctx)
	if err != nil { // checkMapping reports the error
		return
	}
	s.pools.Join(sink)
	defer func() { _ = sink.Close() }() // it has written nothing
	about := report.About("hidden fields")
	tables, _, err := preflight.Outlines(ctx, sink.Diagnostics.Checker, topics)
	if err != nil {
		about.Uncheckedf("the rules could not be compared with the existing tables: %v", err)
		return
	}
	c.Written = append(c.Written, c.Infer(tables)...)
	found := c.With(tables)
	for _, text := range notice.Texts(slices.Concat(found.Splits, found.Misfits)) {
		about.Warnf("%s", text)
	}
}

// warnOfLeaks warns about the hidden values that the sink would store from keys and headers.
func (s sinkCheck) warnOfLeaks(ctx context.Context, tried sample, report preflight.Report) {
	var found notice.Set
	hiding.FindLeaks(ctx, new(s.file.Sinks[s.name]), tried.records, &found)
	for _, text := range notice.Texts(found.List()) {
		report.About("hidden fields").Warnf("%s", text)
	}
}

// RuleWarnings compares the rules that hide fields in a reloaded file with the existing tables.
// nameInLog returns the name that a sink had before the reload.
func RuleWarnings(ctx context.Context, next *config.File, lanes []*replicate.Lane, pools *sinkbuild.Pools, nameInLog func(string) string) (warnings []string) {
	all := newChecks(ctx, rulesTimeout)
	for _, name := range slices.Sorted(maps.Keys(next.Sinks)) {
		all.start("sinks."+name, "hidden fields", func(ctx context.Context, report preflight.Report) {
			if c, topics := destinations.CompareRules(lanes, &next.Config, name, nameInLog(name)); c.IsNeeded() {
				sinkCheck{file: next, name: name, pools: pools}.checkRules(ctx, c, topics, report)
			}
		})
	}
	for _, f := range all.wait(config.Scrubber(next)) {
		warnings = append(warnings, f.Key+": "+f.Subject+": "+f.Message)
	}
	return warnings
}
