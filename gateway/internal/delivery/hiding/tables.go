package hiding

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/base/hint"
	"forebay/internal/base/preflight"
	"forebay/internal/notice"
	"forebay/sinks"
)

// Comparison compares a sink's rules with its tables.
type Comparison struct {
	File     *config.Config
	Sink     string
	Settings *config.Sink
	// Written lists the rules under which the tables may have received rows. It is empty if the log
	// knows of no such rows.
	Written []Rules
}

// MayKeepKeys reports whether a sink's settings allow a destination that keeps rows by key.
func MayKeepKeys(settings *config.Sink) bool {
	deletes, _ := sinkbuild.DeleteRules(settings)
	totals, _ := sinkbuild.UpdateRules(settings)
	return deletes.OfEvents || len(totals) > 0
}

// IsNeeded is false if no table could cause a warning.
func (c Comparison) IsNeeded() bool {
	m, now := c.Settings.Mapping, RulesOf(c.Settings.Mapping)
	replacesValues := m != nil && len(m.Hash)+len(m.Mask) > 0
	return replacesValues || slices.ContainsFunc(c.Written, func(r Rules) bool { return !r.Equal(now) })
}

// Result is the outcome of a [Comparison].
type Result struct {
	// Splits has a notice for each table whose rows have other keys than its records now produce.
	Splits []notice.Notice
	// Misfits has a notice for each column that cannot store its mask or hash.
	Misfits []notice.Notice
}

// With compares the rules with the tables.
func (c Comparison) With(tables []preflight.Outline) (r Result) {
	now := RulesOf(c.Settings.Mapping)
	for i := range tables {
		table := &tables[i]
		for _, was := range c.Written {
			if column := changedColumn(table, was, now); column != "" {
				r.Splits = append(r.Splits, c.split(table, column, was.formOf(column), now.formOf(column)))
				break
			}
		}
		r.Misfits = append(r.Misfits, misfits(table, c.Settings.Mapping)...)
	}
	return r
}

// Conflicts reports whether some table may have rows to which earlier rules have given other keys.
func (c Comparison) Conflicts(was Rules, tables []preflight.Outline) bool {
	now := RulesOf(c.Settings.Mapping)
	return slices.ContainsFunc(tables, func(table preflight.Outline) bool { return changedColumn(&table, was, now) != "" })
}

// someHash has the length and the alphabet of a hash.
var someHash = strings.Repeat("9f", 32)

var hashPattern = regexp.MustCompile(`[0-9a-f]{64}`)

// FindsPlainKeys reports whether a table has a key without a hash, although the rules hash one of its
// columns. That reveals rows of which the log knows nothing, such as those of an earlier program.
func (c Comparison) FindsPlainKeys(tables []preflight.Outline) bool {
	now := RulesOf(c.Settings.Mapping)
	return slices.ContainsFunc(tables, func(table preflight.Outline) bool {
		hashesKey := slices.ContainsFunc(table.Key, func(column string) bool { return now.formOf(column).name == hashed })
		return hashesKey && table.SomeKey != "" && !hashPattern.MatchString(table.SomeKey)
	})
}

// changedColumn returns a key column whose stored values may differ from those of new records, or "".
func changedColumn(table *preflight.Outline, was, now Rules) string {
	wasRefused := table.RefusesHiddenKey && slices.ContainsFunc(table.Key, func(column string) bool { return was.formOf(column).losesValue() })
	at := slices.IndexFunc(table.Key, func(column string) bool { return was.formOf(column) != now.formOf(column) })
	if !table.HasRows || wasRefused || at < 0 {
		return ""
	}
	return table.Key[at]
}

func (c Comparison) split(table *preflight.Outline, column string, was, now form) notice.Notice {
	result, next := "new records add a second row instead of updating those rows, and deletes miss them", c.rebuilding(table)
	if now.losesValue() {
		result, next = "records can no longer identify their rows", "Restore the previous rule, or list the field in mapping.hash and then rebuild the table"
	}
	return notice.Notice{
		Code: notice.KeyRuleChanged, Subject: notice.Subject{Table: table.Name}, Next: next,
		Message: fmt.Sprintf("table %q has rows from before a change of rules: key column %q %s, so %s", table.Name, column, describeChange(was, now), result),
	}
}

// rebuilding lists the steps that rebuild a table. Only the log has the records that arrived over HTTP.
func (c Comparison) rebuilding(table *preflight.Outline) string {
	command, flags, source := "sinks backfill", []string{"--from", "oldest"}, "Kafka"
	if slices.ContainsFunc(c.File.Feeders().Of(c.Settings.Selectors()), func(from config.Source) bool { return from.HTTP != nil }) {
		command, flags, source = "sinks rewind", []string{"--to", "oldest"}, "the log"
	}
	sink := []string{c.Sink}
	const begin = "Restore the previous rule if nothing has been delivered with the new one. Otherwise, rebuild the table once the new rule is in force: "
	if table.Emptying == "" {
		return begin + "run " + hint.Command(command, sink, append(flags, "--apply", "--accept=filtered")...)
	}
	var accepts []string
	if table.IsUnchecked {
		accepts = []string{"--accept-repeats"}
	}
	return fmt.Sprintf(begin+"run %s; then %s, and empty every other table of the sink that has this warning; then run %s. "+
		"The rebuild restores only what the records in %s contain, so first check the range that the first command prints",
		hint.Command(command, sink, flags...), table.Emptying, hint.Command("sinks resume", sink, accepts...), source)
}

func misfits(table *preflight.Outline, m *sinks.Mapping) (all []notice.Notice) {
	if m == nil || (!m.HasFields() && len(m.Columns) > 0) { // only expressions fill the columns
		return nil
	}
	check := func(path, text, what string) {
		column := columnOf(m, path)
		at := slices.IndexFunc(table.Columns, func(c preflight.ColumnOutline) bool { return fold(c.Field) == column })
		if column == "" || at < 0 || table.Columns[at].Accepts(text) {
			return
		}
		c, result := table.Columns[at], "records with a value in that field will be refused"
		if m.Rest != "" {
			result = "the column will stay empty, or records will be refused"
		}
		all = append(all, notice.Notice{
			Code: notice.MaskUnfit, Subject: notice.Subject{Table: table.Name, Column: c.Name},
			Message: fmt.Sprintf("column %q of table %q has the type %s, which cannot store %s, so %s", c.Name, table.Name, c.Type, what, result),
			Next:    "Give the column a text type that is long enough, mask the field with a value that the column accepts, or list the field in mapping.exclude",
		})
	}
	for _, path := range slices.Sorted(maps.Keys(m.Mask)) {
		check(path, m.Mask[path], fmt.Sprintf("the mask of field %q", path))
	}
	for _, path := range m.Hash {
		check(path, someHash, fmt.Sprintf("the hash of field %q (64 characters)", path))
	}
	return all
}
