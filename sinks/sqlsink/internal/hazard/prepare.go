package hazard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/base/preflight"
	"forebay/sinks/internal/replica"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// cutoverMark begins each line of the cutover's statements, after the "-- " of its comment. Other
// comments quote their names, so none of their lines can begin with it.
const cutoverMark = "> "

// Script is the output of `forebay sinks prepare`, except for the privileges on tables.
type Script struct {
	replica.Preparation
	// Tables lists the tables that the script covers.
	Tables []string
}

// Prepare returns the changes that remove the hazards from all existing tables that the sink can write.
func (in Inspector) Prepare(ctx context.Context, tx sqlmodel.Querier, r preflight.Request) (s Script, err error) {
	if _, ok := in.layout.Dialect.(replica.Dialect); !ok {
		return s, fmt.Errorf("preparing tables in %s is not supported", in.layout.Traits.Where)
	}
	var manual []replica.Change
	names, err := in.candidates(ctx, tx, r.Gateway, r.Sink)
	if errors.Is(err, errOwnersUnknown) {
		manual = []replica.Change{{Comment: fmt.Sprintf("No tables are covered yet, so run this command again afterwards. The reason is:\n%q", err)}}
	} else if err != nil {
		return s, err
	}
	tables, err := inspect(ctx, tx, names)
	if err != nil {
		return s, err
	}
	var all []replica.Obstacles
	for i := range tables {
		t := &tables[i]
		o := replica.Obstacles{Table: t, BypassesRowSecurity: in.isHindered(t)}
		if in.IsCopy() {
			o.Triggers, o.FindsTriggers = inState(t, replica.Droppable), t.MayHideTriggers
		}
		o.Indexes, _ = in.secondaryIndexes(t)
		all, manual = append(all, o), append(manual, in.manualSteps(t)...)
		s.Tables = append(s.Tables, t.Name)
	}
	s.Preparation, err = catalogOf(tx).Prepare(ctx, all)
	s.Changes = append(s.Changes, manual...)
	return s, err
}

// manualSteps describes the hazards whose repair needs a decision from the operator.
func (in Inspector) manualSteps(t *replica.Table) (steps []replica.Change) {
	add := func(format string, args ...any) {
		steps = append(steps, replica.Change{Comment: fmt.Sprintf("Table %q ", t.Name) + fmt.Sprintf(format, args...)})
	}
	if _, undecided := in.secondaryIndexes(t); len(undecided) > 0 {
		add("keeps the unique indexes %s, because any of them may be its key.\nAdd a primary key, and run this command again.", quoted(namesOf(undecided)))
	}
	if forced := inState(t, replica.Forced); len(forced) > 0 && in.IsCopy() {
		add("keeps %s, because ENABLE ALWAYS and ENABLE REPLICA are meant for replicas.", preflight.List(phrases(forced)))
	}
	if switchable := inState(t, replica.Switchable); len(switchable) > 0 && in.IsCopy() && !in.layout.Target.Replica {
		add("has %s.\nSet replica = true, and run this command again.", preflight.List(phrases(switchable)))
	}
	return steps
}

// Write passes each step of the script to add.
func (s *Script) Write(sink string, add func(comment, sql string)) {
	heading := fmt.Sprintf("This script covers %s of sink %q.", preflight.Count(len(s.Tables), "existing table"), sink)
	for _, name := range s.Tables {
		heading += fmt.Sprintf("\n  %q", name)
	}
	add(heading, "")
	var begin, end []string
	switch {
	case slices.ContainsFunc(s.Changes, func(c replica.Change) bool { return len(c.SQL) > 0 }):
		add("Run it as an administrator. Keep the file, because a later run cannot know what this one has changed.", "")
		begin, end = s.Begin, s.End
	case len(s.Changes) == 0:
		add("There is nothing to do.", "")
	}
	for _, c := range slices.Concat([]replica.Change{{SQL: begin}}, s.Changes, []replica.Change{{SQL: end}}) {
		if c.Comment != "" {
			add(c.Comment, "")
		}
		for _, statement := range c.SQL {
			add("", statement)
		}
	}
	if cutover := s.cutover(); cutover != "" {
		add("Before an application writes to these tables, let the sink catch up, stop it, and run the statements below.\n"+
			"To extract them from this file, use: sed -n 's/^-- "+cutoverMark+"//p' FILE\n"+
			cutoverMark+strings.ReplaceAll(cutover, "\n", "\n"+cutoverMark), "")
	}
}

// cutover returns the statements that undo the changes and advance the sequences, or "".
func (s *Script) cutover() string {
	var lines []string
	for _, c := range slices.Backward(s.Changes) {
		if c.Undo != "" {
			lines = append(lines, c.Undo)
		}
	}
	lines = append(lines, terminated(s.Advance)...)
	if len(lines) == 0 {
		return ""
	}
	return strings.Join(slices.Concat(terminated(s.Begin), lines, terminated(s.End)), "\n")
}

func terminated(statements []string) (lines []string) {
	for _, statement := range statements {
		lines = append(lines, statement+";")
	}
	return lines
}
