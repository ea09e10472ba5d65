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
		conflicts := func(was Rules) bool { return changedColumn(table, was, now) != "" }
		if at := slices.IndexFunc(c.Written, func(was Rules) bool { return !was.isAssumed() && conflicts(was) }); at >= 0 {
			r.Splits = append(r.Splits, c.split(table, c.Written[at], now))
		} else if slices.ContainsFunc(c.Written, conflicts) {
			r.Splits = append(r.Splits, c.possibleSplit(table))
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

// Infer deduces earlier rules from one stored key of each table, unless the log knows those rules. That
// reveals the plain keys of an earlier program, and the hashed keys of a mapping that is only [Assumed].
func (c Comparison) Infer(tables []preflight.Outline) []Rules {
	if slices.ContainsFunc(c.Written, func(r Rules) bool { return !r.isAssumed() }) {
		return nil
	}
	now := RulesOf(c.Settings.Mapping)
	for _, table := range tables {
		hashesKey := slices.ContainsFunc(table.Key, func(column string) bool { return now.formOf(column).name == hashed })
		hidesKey := slices.ContainsFunc(table.Key, func(column string) bool { return now.formOf(column) != plain })
		switch hasHash := hashPattern.MatchString(table.SomeKey); {
		case hashesKey && table.SomeKey != "" && !hasHash:
			return []Rules{{}}
		case !hidesKey && hasHash && len(c.Written) > 0:
			return []Rules{Assumed(&sinks.Mapping{Hash: table.Key})}
		}
	}
	return nil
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

const splitResult = "new records add a second row instead of updating those rows, and deletes miss them"

func (c Comparison) possibleSplit(table *preflight.Outline) notice.Notice {
	return notice.Notice{
		Code: notice.KeyRuleChanged, Subject: notice.Subject{Table: table.Name},
		Message: fmt.Sprintf("table %q has rows from before an adoption or an upgrade, and the log has no record of how their keys were hashed. "+
			"If hashKey or the hashing of a key column has changed since then, %s", table.Name, splitResult),
		Next: "If neither has changed, run " + hint.Command("sinks dismiss", []string{c.Sink}, "--code", string(notice.KeyRuleChanged)) + ". " + c.rebuilding(table),
	}
}

func (c Comparison) split(table *preflight.Outline, earlier, present Rules) notice.Notice {
	column := changedColumn(table, earlier, present)
	was, now := earlier.formOf(column), present.formOf(column)
	result, next := splitResult, c.rebuilding(table)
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
