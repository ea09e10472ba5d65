package sqlmodel

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
)

// Mode says what a record does to the table.
type Mode string

// The modes.
const (
	// Insert adds a row.
	Insert Mode = "insert"
	// Upsert adds a row, or replaces the other columns of the row with the same key.
	Upsert Mode = "upsert"
	// Accumulate adds a row, or updates the row with the same key using the Update expressions.
	Accumulate Mode = "accumulate"
)

// Absent says what an upsert does to a column whose field is missing from the record. See
// [Target.Absent].
type Absent string

// The values of Absent.
const (
	// Keep leaves the column unchanged.
	Keep Absent = "keep"
	// Reset sets the column to its default, or to NULL if it has none.
	Reset Absent = "reset"
)

// Target holds the settings that all SQL sinks share. Each kind of SQL sink embeds it in its own
// settings.
type Target struct {
	// Table names the destination table. Each {…} in it is an expression in the mapping's language.
	Table string `toml:"table"`
	Mode  Mode   `toml:"mode"`
	// Key names the columns that identify a row, for Upsert and Accumulate. The table must have a
	// primary key or a unique index on exactly these columns. If the mapping uses fields, the
	// default is the table's primary key.
	Key []string `toml:"key"`
	// Update holds an SQL expression for each accumulated column. A bare name means the existing
	// row, and excluded.name the new one. Other columns keep their first value.
	Update map[string]string `toml:"update"`
	// Types declares the SQL types of columns. The types of other columns come from the mapping.
	Types map[string]string `toml:"types"`
	// Create lets the sink create missing tables.
	Create bool `toml:"create"`
	// AddColumns adds the mapping's columns to a table that lacks them. If the mapping uses fields,
	// it also adds columns for new fields, and widens columns that are too narrow.
	AddColumns bool `toml:"addColumns"`
	// AddColumnsStated is true if the configuration file sets addColumns. An explicit false means
	// that fields without a column are omitted on purpose.
	AddColumnsStated bool `toml:"-" json:"-" stated:"addColumns"`
	// RewriteTables lets AddColumns start a change that rewrites a large table on a server.
	RewriteTables bool `toml:"rewriteTables,omitempty" since:"0.6"`
	// DeleteOnNil makes a record with a nil value delete the row with its key, in Upsert mode.
	DeleteOnNil bool `toml:"deleteOnNil"`
	// SoftDelete names a boolean column, in Upsert mode. A delete then sets that column and keeps
	// the row, and any other record clears the column.
	SoftDelete string `toml:"softDelete,omitempty" since:"0.6"`
	// Version names a column, in Upsert mode. A row then never replaces a stored row that has a
	// greater value in that column.
	Version string `toml:"version,omitempty" since:"0.4"`
	// IgnoreDuplicates keeps the stored row if its key already exists, in Upsert mode.
	IgnoreDuplicates bool `toml:"ignoreDuplicates,omitempty" since:"0.4"`
	// Absent says what happens to a column of the stored row if the record lacks its field, in
	// Upsert mode. If Absent is "", the sink resets the column and warns.
	Absent Absent `toml:"absent,omitempty" since:"0.5"`
	// Preserve names columns that are set only when a row is inserted, in Upsert mode.
	Preserve []string `toml:"preserve,omitempty" since:"0.5"`
	// IgnoreEventKey confirms that the table's key is correct even though the change events have a
	// different key, in Upsert mode.
	IgnoreEventKey bool `toml:"ignoreEventKey,omitempty" since:"0.5"`
	// PrecisionLoss says what happens to a value of an event with a schema that has more fractional
	// seconds, decimal places or float width than its column: "round" or "refuse". With "" the sink
	// widens the column under AddColumns, and otherwise rounds the value and warns.
	PrecisionLoss string `toml:"precisionLoss,omitempty" since:"0.6"`
	// SeparateSpellings names the fields whose spellings are meant to have a column each.
	SeparateSpellings []string `toml:"separateSpellings,omitempty" since:"0.6"`
	// Replica turns off foreign keys and triggers for the sink's own transactions.
	Replica bool `toml:"replica,omitempty" since:"0.7"`
	// Truncates says what a truncate event does, in Upsert mode: "apply" or "refuse". "" means "refuse".
	Truncates string `toml:"truncates,omitempty" since:"0.7"`
	// MergeTables confirms that the change events of several source tables belong in one table.
	MergeTables bool `toml:"mergeTables,omitempty" since:"0.7"`
}

// Defaults returns a Target in which each setting has its default value.
func Defaults() Target { return Target{Mode: Insert, Create: true} }

// Validate reports each invalid setting that can be detected without a dialect.
func (t *Target) Validate(setup sinks.Setup, report setting.Report) {
	setting.Required(report, "table", t.Table, `"pages"`)
	setting.OneOf(report, "mode", t.Mode, Insert, Upsert, Accumulate)
	needsKey := t.Mode == Upsert || t.Mode == Accumulate
	if needsKey && len(t.Key) == 0 && !setup.Mapping.HasFields() {
		report("key", `%v with mode = %q, such as ["page"]`, setting.ErrRequired, t.Mode)
	}
	if t.Mode == Insert && len(t.Key) > 0 {
		report("key", `has no effect with mode = "insert": remove it, or choose another mode`)
	}
	if t.Mode == Accumulate && len(t.Update) == 0 {
		report("update", `%v with mode = "accumulate", such as { score = "score + excluded.score" }`, setting.ErrRequired)
	}
	if t.Mode != Accumulate && len(t.Update) > 0 {
		report("update", `requires mode = "accumulate"`)
	}
	if t.Mode != Upsert && t.DeleteOnNil {
		report("deleteOnNil", `requires mode = "upsert"`)
	}
	if t.RewriteTables && !t.AddColumns {
		report("rewriteTables", "requires addColumns = true, because the sink does not alter its tables otherwise")
	}
	t.validateConflicts(report)
	t.validateSoftDelete(nil, report)
	bykey.ValidateDeletes(t.SoftDelete, t.DeleteOnNil, &setup.Mapping, report)
	t.validateKept(setup.Mapping.HasFields(), report)
	t.validatePrecisionLoss(setup.Mapping.HasEvents(), report)
	t.validateTruncates(&setup.Mapping, report)
	if len(setup.Mapping.Columns) > 0 && !setup.Mapping.HasFields() && setup.Mapping.Schema == nil {
		t.validateColumns(setup.Mapping.Columns, report)
	}
}

// validateConflicts checks the settings that decide which of two rows with the same key is kept.
func (t *Target) validateConflicts(report setting.Report) {
	if t.Version != "" {
		t.validateVersion(report)
	}
	if t.IgnoreEventKey && t.Mode != Upsert {
		report("ignoreEventKey", `requires mode = "upsert"`)
	}
	if t.IgnoreDuplicates && t.Mode != Upsert {
		report("ignoreDuplicates", `requires mode = "upsert"`)
	}
}

func (t *Target) validateVersion(report setting.Report) {
	switch {
	case t.Mode != Upsert:
		report("version", `requires mode = "upsert"`)
	case t.IgnoreDuplicates:
		report("version", "cannot be combined with ignoreDuplicates, because version keeps the newest row and ignoreDuplicates keeps the first: remove one of the two settings")
	case slices.ContainsFunc(t.Key, func(name string) bool { return SameName(name, t.Version) }):
		report("version", "cannot be column %q, which is part of the key", t.Version)
	}
}

// validateKept checks the settings that decide which stored values an upsert leaves unchanged.
func (t *Target) validateKept(fields bool, report setting.Report) {
	if t.Absent != "" {
		t.validateAbsent(fields, report)
	}
	for i, name := range t.Preserve {
		key := fmt.Sprintf("preserve[%d]", i)
		if t.Mode != Upsert {
			report(key, `requires mode = "upsert"`)
		} else if name == "" || SameName(name, t.Version) {
			report(key, "%q cannot be preserved: expected the name of a column other than the version column", name)
		}
	}
}

func (t *Target) validateAbsent(fields bool, report setting.Report) {
	switch {
	case t.Mode != Upsert:
		report("absent", `requires mode = "upsert"`)
	case !fields:
		report("absent", "requires fields or unwrap in the mapping; without them, an upsert sets only the mapping's columns")
	default:
		setting.OneOf(report, "absent", t.Absent, Keep, Reset)
	}
}

// validateColumns reports each setting that names a column which the mapping lacks.
func (t *Target) validateColumns(columns []sinks.Column, report setting.Report) {
	mapped := map[string]bool{}
	for _, column := range columns {
		mapped[column.Name] = true
	}
	check := func(key, column string) {
		if !mapped[column] {
			report(key, "%q is not a column of the mapping", column)
		}
	}
	for i, column := range t.Key {
		check(fmt.Sprintf("key[%d]", i), column)
	}
	if t.Version != "" {
		check("version", t.Version)
	}
	for i, column := range t.Preserve {
		check(fmt.Sprintf("preserve[%d]", i), column)
	}
	for _, column := range sorted(t.Update) {
		check("update."+column, column)
	}
	for _, column := range sorted(t.Types) {
		check("types."+column, column)
	}
}

// NamedColumns implements a part of [sinks.ColumnSettings].
func (t *Target) NamedColumns() []string {
	named := slices.Concat(t.Key, t.Preserve, sorted(t.Update), sorted(t.Types))
	if t.Version != "" {
		named = append(named, t.Version)
	}
	return named
}

// TakeColumnsOf copies from other the settings that change with the mapping. It leaves Key
// unchanged, because Key identifies the rows that are already in the table.
func (t *Target) TakeColumnsOf(other *Target) {
	t.Types = other.Types
	t.Update = other.Update
	t.AddColumns = other.AddColumns
	t.AddColumnsStated = other.AddColumnsStated
	t.IgnoreEventKey = other.IgnoreEventKey
	t.Absent = other.Absent
	t.Preserve = other.Preserve
	t.SoftDelete = other.SoftDelete
	t.RewriteTables = other.RewriteTables
	t.PrecisionLoss = other.PrecisionLoss
	t.SeparateSpellings = other.SeparateSpellings
	t.Truncates = other.Truncates
	t.MergeTables = other.MergeTables
}

// Ordered explains why batches must be applied one at a time, or returns "" if they may overlap.
func (t *Target) Ordered() string {
	if t.Mode == Insert {
		return ""
	}
	return fmt.Sprintf(`with mode = %q, a batch changes rows that earlier batches wrote, so batches can overlap only with mode = "insert"`, t.Mode)
}

// DeleteRules implements [sinks.DeleteSettings].
func (t *Target) DeleteRules() sinks.DeleteRules {
	return sinks.DeleteRules{OnNil: t.DeleteOnNil, OfEvents: t.Mode == Upsert, SoftDelete: t.SoftDelete, ByArrival: t.UpsertsByArrival()}
}

// UpsertsByArrival reports whether a key's older record undoes a newer one if it arrives later.
func (t *Target) UpsertsByArrival() bool {
	lacksVersions := t.Version == "" || t.DeleteOnNil
	return t.Mode == Upsert && lacksVersions && !t.IgnoreDuplicates
}

func sorted(m map[string]string) []string { return slices.Sorted(maps.Keys(m)) }

// The values of [Target.PrecisionLoss].
const (
	PrecisionRound  = "round"
	PrecisionRefuse = "refuse"
)

func (t *Target) validatePrecisionLoss(hasSchemas bool, report setting.Report) {
	if t.PrecisionLoss == "" {
		return
	}
	if !hasSchemas {
		report("precisionLoss", `applies only to records with a schema, which require unwrap or fields = "registry" in the mapping: remove this setting`)
	} else {
		setting.OneOf(report, "precisionLoss", t.PrecisionLoss, PrecisionRound, PrecisionRefuse)
	}
}

// The values of [Target.Truncates].
const (
	TruncatesApply  = "apply"
	TruncatesRefuse = "refuse"
)

// A truncate event has no row and no key, so a condition on those would silently filter it out.
var (
	readsRowOrKey = regexp.MustCompile(`(^|[^.\w"'])(row|key)\b`)
	namesTruncate = regexp.MustCompile(`["']t["']`)
)

func (t *Target) validateTruncates(m *sinks.Mapping, report setting.Report) {
	switch {
	case t.Truncates == "":
		return
	case m.Unwrap != "debezium":
		report("truncates", `requires unwrap = "debezium" in the mapping, because other records cannot describe a truncate`)
	case t.Mode != Upsert:
		report("truncates", `requires mode = "upsert"`)
	case t.Truncates == TruncatesApply && readsRowOrKey.MatchString(m.When) && !namesTruncate.MatchString(m.When):
		report("truncates", `cannot apply the events that mapping.when filters out because they have no row and no key: begin the condition with op == "t" ||`)
	default:
		setting.OneOf(report, "truncates", t.Truncates, TruncatesApply, TruncatesRefuse)
	}
}

// UpdateRules implements [sinks.UpdateSettings].
func (t *Target) UpdateRules() map[string]string { return t.Update }

// Sinks that consume different topics, in one gateway or in several, may share a Target.Table that
// contains {topic}. Each of them has its own key in the target column of the internal tables. The
// first sink uses Target.Table as its key, like any other sink. The others prefix it with
// SharePrefix, a Digest and a colon, which add ShareBytes bytes. No table can have such a name.
const (
	SharePrefix = "forebay_"
	ShareBytes  = len(SharePrefix) + 16 + len(":")
)

// TopicPattern implements [sinks.PatternSettings].
func (t *Target) TopicPattern() string {
	if !strings.Contains(t.Table, "{topic}") || ShareBytes+len(t.Table) > maxTarget {
		return ""
	}
	return t.Table
}
