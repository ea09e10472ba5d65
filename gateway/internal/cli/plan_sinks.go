package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/base/preflight"
)

// mostPlannedColumns is the number of columns or fields that a line of the plan names.
const mostPlannedColumns = 16

func sinkPlanLines(sinks []preflight.SinkPlan) (lines []string) {
	size := 0
	for _, s := range sinks {
		size += max(1, len(s.Tables))
	}
	if size > mostPlanned {
		return sinkPlanSummary(sinks)
	}
	for _, s := range sinks {
		lines = append(lines, "sink "+s.Name+" "+strings.Join(sinkActions(s), "; "))
		for _, table := range s.Tables {
			lines = append(lines, "sink "+s.Name+" "+strings.Join(tableActions(s, table), "; "))
		}
		for _, d := range preflight.DisabledIn(&s) {
			lines = append(lines, fmt.Sprintf("sink %s TURNS OFF %s of table %q", s.Name, preflight.List(d.Constraints), d.Table))
		}
	}
	return lines
}

// phrases collects the parts of a line.
type phrases []string

// add skips a phrase without a subject.
func (p *phrases) add(format, subject string) {
	if subject != "" {
		*p = append(*p, fmt.Sprintf(format, subject))
	}
}

func sinkActions(s preflight.SinkPlan) (actions phrases) {
	if len(s.Topics) > 0 || s.Problem == "" {
		actions.add("receives %s", cmp.Or(preflight.List(s.Topics), "no topics"))
	}
	actions.add("NEW: %s", preflight.List(s.NewTopics))
	actions.add("leaves out %s", nameList(s.Omitted))
	isHashed := func(field string) bool { return slices.Contains(s.Hashed, field) }
	actions.add("masks %s", nameList(slices.DeleteFunc(slices.Clone(s.Masked), isHashed)))
	actions.add("hashes %s", nameList(s.Hashed))
	if len(s.Tables) == 0 {
		actions.add("writes to %s", s.Destination)
	}
	actions.add("a file is named like %s", s.SamplePath)
	actions.add("its plan is incomplete: %s", s.Problem)
	return actions
}

func tableActions(s preflight.SinkPlan, t preflight.TablePlan) (actions phrases) {
	noun := "table"
	if s.Kind == "opensearch" {
		noun = "index"
	}
	switch {
	case t.Problem != "":
		return phrases{fmt.Sprintf("cannot write %s %q: %s", noun, t.Name, t.Problem)}
	case t.Exists:
		actions.add("writes the existing "+noun+" %q", t.Name)
		actions.add("ADDS %s", columnList(t.Added))
	case len(t.Added) == 0:
		actions.add("creates "+noun+" %q when it has a record for it", t.Name)
	default:
		actions.add("creates %s", fmt.Sprintf("%s %q with %s", noun, t.Name, columnList(t.Added)))
	}
	actions.add("WIDENS %s", columnList(t.Widened))
	if t.RestColumn == "" {
		actions.add("leaves out %s", nameList(t.Unstored))
	} else if len(t.Unstored) > 0 {
		actions.add("stores %s", nameList(t.Unstored)+" in "+t.RestColumn)
	}
	return actions
}

// sinkPlanSummary has one line for each kind of effect.
func sinkPlanSummary(sinks []preflight.SinkPlan) []string {
	var topics int
	var gained, created, altered, unchanged, omitted, disabled, paths, unknown []string
	note := func(list *[]string, name, detail string) {
		if detail != "" {
			*list = append(*list, name+" ("+detail+")")
		}
	}
	for _, s := range sinks {
		topics += len(s.Topics)
		note(&gained, s.Name, preflight.List(s.NewTopics))
		note(&omitted, s.Name, preflight.List(s.Omitted))
		note(&paths, s.Name, s.SamplePath)
		if s.Problem != "" {
			unknown = append(unknown, "sink "+s.Name)
		}
		for _, d := range preflight.DisabledIn(&s) {
			disabled = append(disabled, d.Table)
		}
		for _, t := range s.Tables {
			switch {
			case t.Problem != "":
				unknown = append(unknown, "table "+t.Name)
			case !t.Exists:
				created = append(created, t.Name)
			case len(t.Added)+len(t.Widened) == 0:
				unchanged = append(unchanged, t.Name)
			default:
				note(&altered, t.Name, preflight.List(columnNames(t.Added, t.Widened)))
			}
			if t.RestColumn == "" {
				note(&omitted, t.Name, preflight.List(t.Unstored))
			}
		}
	}
	lines := phrases{fmt.Sprintf("covers %s and %s; -o json has all details", display.Count(len(sinks), "sink"), display.Count(topics, "topic"))}
	counted := func(tables []string) string {
		if len(tables) == 0 {
			return ""
		}
		return display.Count(len(tables), "table") + ": " + preflight.List(tables)
	}
	lines.add("NEW topics for %s", preflight.List(gained))
	lines.add("writes without changing the columns of %s", counted(unchanged))
	lines.add("creates %s", counted(created))
	lines.add("ADDS or WIDENS columns in %s", counted(altered))
	lines.add("TURNS OFF foreign keys or triggers in %s", counted(disabled))
	lines.add("leaves out fields in %s", preflight.List(omitted))
	lines.add("writes files in %s", preflight.List(paths))
	lines.add("is incomplete for %s", preflight.List(unknown))
	return lines
}

func columnNames(groups ...[]preflight.ColumnPlan) (names []string) {
	for _, columns := range groups {
		for _, c := range columns {
			names = append(names, c.Name)
		}
	}
	return names
}

func columnList(columns []preflight.ColumnPlan) string {
	var all []string
	for _, c := range columns {
		all = append(all, c.Name+" "+c.Type)
	}
	return nameList(all)
}

func nameList(names []string) string {
	if more := len(names) - mostPlannedColumns; more > 1 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:mostPlannedColumns], ", "), more)
	}
	return strings.Join(names, ", ")
}
