package validate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/base/preflight"
	"forebay/internal/record"
	"forebay/replicate/state"
)

// changeTimeout bounds [Change.Plan], for which the dry run of a reload waits.
const changeTimeout = 8 * time.Second

// Change is a reload that has not been applied.
type Change struct {
	Now, Next *config.File
	// Keys lists the keys that differ.
	Keys []string
	// Positions has the next offsets in the log, and Pools the running node's connections.
	Positions []state.PartitionPosition
	Pools     *sinkbuild.Pools
}

// Plan is the plan of [Connect] for the changed receivers, and for the sinks that change or gain topics.
// The findings are the warnings and failures on the way to it.
func (c Change) Plan(ctx context.Context) ([]Finding, preflight.Plan) {
	all := newChecks(ctx, changeTimeout)
	plan := &planner{file: c.Next, positions: func() []state.PartitionPosition { return c.Positions }}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(c.Next.Sinks)), func(name string) bool { return !c.mayAffect(name) })
	var intakes intakes
	for _, from := range c.Next.Sources() {
		feedsAny := slices.ContainsFunc(names, func(name string) bool { return from.Feeds(c.Next.Sinks[name].Selectors()) })
		if feedsAny || c.changes(from.Table) {
			intakes = append(intakes, startReceiver(all, plan, from))
		}
	}
	for _, name := range names {
		all.start("sinks."+name, "plan", func(ctx context.Context, report preflight.Report) {
			if c.changes("sinks."+name) || len(c.newTopics(name, intakes.of(c.Next, name).logTopics)) > 0 {
				plan.addSink(ctx, sinkCheck{file: c.Next, name: name, intakes: intakes, pools: c.Pools}, report)
			}
		})
	}
	findings := slices.DeleteFunc(all.wait(config.Scrubber(c.Next)), func(f Finding) bool { return !f.Failed() && f.Status != preflight.Warning })
	result := plan.result()
	result.Receivers = slices.DeleteFunc(result.Receivers, func(r preflight.ReceiverPlan) bool {
		from, _ := c.Next.Source(r.Name)
		return !c.changes(from.Key("kafka"))
	})
	for i, sink := range result.Sinks {
		result.Sinks[i].NewTopics = c.newTopics(sink.Name, sink.Topics)
	}
	return findings, result
}

func (c Change) changes(table string) bool {
	return slices.ContainsFunc(c.Keys, func(key string) bool { return key == table || strings.HasPrefix(key, table+".") })
}

func (c Change) mayAffect(sink string) bool {
	return c.changes("sinks."+sink) || slices.ContainsFunc(c.Next.Sources(), func(from config.Source) bool {
		return c.changes(from.Table) && from.Feeds(c.Next.Sinks[sink].Selectors())
	})
}

// newTopics returns those of some topics of the log that an existing sink does not receive now.
func (c Change) newTopics(sink string, topics []string) []string {
	if _, exists := c.Now.Sinks[sink]; !exists {
		return nil
	}
	gets := c.Now.SinkGets(sink)
	return slices.DeleteFunc(slices.Clone(topics), func(inLog string) bool {
		_, topic := record.SplitTopic(inLog)
		return gets(inLog) && slices.ContainsFunc(c.Now.Sources(), func(from config.Source) bool {
			return record.LogTopic(from.Prefix(), topic) == inLog && from.MayGive(topic)
		})
	})
}

// UnlistedTopics warns about each sink that would write new topics into its only table, because it does not list
// its topics. It needs only Now and Next, and does not query Kafka.
func (c Change) UnlistedTopics() (warnings []string) {
	values := c.Next.Values()
	for _, name := range slices.Sorted(maps.Keys(c.Next.Sinks)) {
		sink := c.Next.Sinks[name]
		kind := "sinks." + name + "." + sink.Kind()
		table := values[kind+".table"].Shown + values[kind+".index"].Shown
		if _, exists := c.Now.Sinks[name]; !exists || len(sink.Topics) > 0 || table == "" || strings.Contains(table, "{") {
			continue
		}
		if added := c.addedSelection(name); len(added) > 0 {
			warnings = append(warnings, fmt.Sprintf("NEW TOPIC IN AN EXISTING TABLE: sink %s does not list its topics, so it also writes %s to %s. "+
				"If you do not intend that, set sinks.%[1]s.topics to the topics that belong there", name, preflight.List(added), table))
		}
	}
	return warnings
}

// addedSelection describes the topics and patterns that newly feed a sink.
func (c Change) addedSelection(sink string) (added []string) {
	gets := c.Next.SinkGets(sink)
	for _, from := range c.Next.Sources() {
		for _, topic := range from.NamedTopics() {
			if inLog := record.LogTopic(from.Prefix(), topic); gets(inLog) {
				added = append(added, c.newTopics(sink, []string{inLog})...)
			}
		}
		was, _ := c.Now.Source(from.Name)
		hasNewPattern := from.Kafka != nil && was.Kafka != nil && from.Kafka.TopicsPattern != "" && from.Kafka.TopicsPattern != was.Kafka.TopicsPattern
		if hasNewPattern && from.Feeds(c.Next.Sinks[sink].Selectors()) && !c.Next.LettersOnly(sink) {
			added = append(added, "all topics that match "+from.Kafka.TopicsPattern)
		}
	}
	return added
}
