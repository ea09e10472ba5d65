package hazard

import (
	"context"
	"slices"

	"forebay/internal/base/preflight"
	"forebay/sinks/internal/replica"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Check reports the hazards of the tables that the sink is likely to write, for `forebay validate --connect`.
func (in Inspector) Check(ctx context.Context, tx sqlmodel.Querier, r preflight.Request, report preflight.Report) {
	if !in.applies() {
		return
	}
	names, err := in.candidates(ctx, tx, r.Gateway, r.Sink)
	if in.layout.Pattern != nil {
		names = in.ofTopics(names, r.Topics())
	}
	var tables []replica.Table
	if err == nil {
		tables, err = inspect(ctx, tx, names)
	}
	if err != nil {
		report.About("table %q", in.layout.Target.Table).Uncheckedf("cannot read the constraints, triggers and indexes: %v", err)
	}
	var mayHideTriggers []string
	for _, t := range tables {
		about := report.About("table %q", t.Name)
		findings := slices.Concat(in.findings(&t, r.Sink), in.looseKey(&t))
		// If the table has a topic, then so have all that ofTopics has kept, including its partitions.
		if in.IsCopy() && len(t.Partitions) > 0 && in.compile(in.layout.Target.Table).hasTopic(t.Name, r.Topics()) {
			findings = append(findings, overlappingPartitions())
		}
		for _, f := range findings {
			about.Warnf("%s. %s", f.Text, f.Next)
		}
		if disabled := in.disabled(&t); t.LacksPrivilege {
			about.Failf("the user has no permission to turn off %s: run %s to print the SQL statements for an administrator", preflight.List(disabled), PrepareCommand(r.Sink))
		} else if len(disabled) > 0 {
			about.OKf("replica = true turns off %s", preflight.List(disabled))
		}
		if t.MayHideTriggers && in.IsCopy() {
			mayHideTriggers = append(mayHideTriggers, t.Name)
		}
	}
	if len(mayHideTriggers) > 0 {
		report.About("triggers").Uncheckedf("the user needs the TRIGGER privilege to see those of %s: run %s to print the grants", quoted(mayHideTriggers), PrepareCommand(r.Sink))
	}
}

// disabled names the constraints that the setting replica turns off.
func (in Inspector) disabled(t *replica.Table) []string {
	if !in.layout.Target.Replica {
		return nil
	}
	disabled := inState(t, replica.Switchable)
	mayShareTransaction := in.layout.Pattern != nil
	for _, c := range t.Constraints {
		if c.Kind == replica.Deferrable && (len(disabled) > 0 || mayShareTransaction) {
			disabled = append(disabled, c)
		}
	}
	return phrases(disabled)
}

// Plan adds to a plan what the setting replica turns off, in the plan's own tables and in those that
// the topics are likely to fill.
func (in Inspector) Plan(ctx context.Context, tx sqlmodel.Querier, topics []string, into *preflight.SinkPlan) error {
	names, err := in.candidates(ctx, tx, "", into.Name)
	if err != nil {
		return err
	}
	names = in.ofTopics(names, topics)
	for _, t := range into.Tables {
		names = append(names, t.Name)
	}
	slices.Sort(names)
	tables, err := inspect(ctx, tx, slices.Compact(names))
	for _, t := range tables {
		if disabled := in.disabled(&t); len(disabled) > 0 {
			preflight.AddDisabled(into, preflight.Disabled{Table: t.Name, Constraints: disabled})
		}
	}
	return err
}
