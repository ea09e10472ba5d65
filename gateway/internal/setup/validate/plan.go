package validate

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"forebay/gateway/internal/config"
	"forebay/internal/base/preflight"
	"forebay/internal/record"
	"forebay/replicate/state"
	"forebay/sinks/mapping"
)

// planner collects a plan from checks that run side by side.
type planner struct {
	file *config.File
	// positions returns the next offsets in the log.
	positions func() []state.PartitionPosition

	mu   sync.Mutex
	plan preflight.Plan
}

// result returns the plan as far as it is known, sorted by name and without secrets.
func (p *planner) result() preflight.Plan {
	p.mu.Lock()
	defer p.mu.Unlock()
	plan := preflight.Plan{Receivers: append([]preflight.ReceiverPlan{}, p.plan.Receivers...), Sinks: append([]preflight.SinkPlan{}, p.plan.Sinks...)}
	slices.SortFunc(plan.Receivers, func(a, b preflight.ReceiverPlan) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(plan.Sinks, func(a, b preflight.SinkPlan) int { return cmp.Compare(a.Name, b.Name) })
	scrub := config.Scrubber(p.file)
	for i := range plan.Sinks {
		sink := &plan.Sinks[i]
		sink.Destination, sink.Problem = scrub(sink.Destination), scrub(record.Reveal(sink.Problem))
		for j := range sink.Tables {
			sink.Tables[j].Problem = scrub(record.Reveal(sink.Tables[j].Problem))
		}
	}
	return plan
}

func (p *planner) addReceiver(plan preflight.ReceiverPlan) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.plan.Receivers = append(p.plan.Receivers, plan)
}

// addSink plans a sink, and warns about what the plan reveals. The sink's other checks report its failures.
func (p *planner) addSink(ctx context.Context, s sinkCheck, report preflight.Report) {
	plan := preflight.SinkPlan{Name: s.name, Kind: s.file.Sinks[s.name].Kind(), Topics: []string{}, Problem: "Kafka or the destination did not respond in time"}
	p.setSink(plan)
	sample := s.intakes.of(s.file, s.name)
	plan.Topics, plan.Sampled, plan.Problem = append(plan.Topics, sample.logTopics...), len(sample.records), ""
	if err := s.fillPlan(ctx, sample, &plan); err != nil {
		plan.Problem = err.Error()
	}
	for i := range plan.Tables {
		s.warnOfTable(&plan.Tables[i], report)
	}
	for _, w := range preflight.WarningsOf(&plan) {
		report.About("table %q", w.Table).Warnf("%s", w.Text)
	}
	p.setSink(plan)
	s.warnOfLeaks(ctx, sample, report)
}

// setSink replaces the sink's earlier plan.
func (p *planner) setSink(plan preflight.SinkPlan) {
	p.mu.Lock()
	defer p.mu.Unlock()
	others := slices.DeleteFunc(p.plan.Sinks, func(other preflight.SinkPlan) bool { return other.Name == plan.Name })
	p.plan.Sinks = append(others, plan)
}

func (s sinkCheck) fillPlan(ctx context.Context, sample sample, plan *preflight.SinkPlan) error {
	sink, err := s.build(ctx)
	if err != nil {
		return err
	}
	plan.Destination = sink.Destination()
	if m := s.file.Sinks[s.name].Mapping; m != nil {
		plan.Masked = slices.Concat(slices.Sorted(maps.Keys(m.Mask)), m.Hash)
		plan.Hashed = m.Hash
		if plan.Omitted, err = mapping.OmittedFields(ctx, *m, sample.records); err != nil {
			return err
		}
	}
	if sink.Diagnostics.Checker == nil {
		return nil
	}
	s.pools.Join(sink)
	defer func() { _ = sink.Close() }() // it has written nothing
	return sink.Diagnostics.Checker.Plan(ctx, preflight.Sample{Topics: sample.topics, Records: sample.records}, plan)
}

func (s sinkCheck) warnOfTable(t *preflight.TablePlan, report preflight.Report) {
	if t.Similar != "" {
		report.About("table %q", t.Name).Warnf("does not exist, but %q does, and the names differ only in dots, underscores or case. "+
			"If you meant the existing table, correct the table setting before the first start", t.Similar)
	}
	if key := "sinks." + s.name + "." + s.file.Sinks[s.name].Kind() + ".absent"; len(t.Replaced) > 0 && !s.file.States(key) {
		report.About("index %q", t.Name).Warnf("has fields that none of the sampled records has (%s), and an upsert removes them from its document. "+
			`If another program writes those fields, set absent = "keep". Otherwise, set absent = "reset"`, preflight.List(t.Replaced))
	}
}
