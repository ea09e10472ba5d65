package hazard

import (
	"fmt"
	"slices"

	"forebay/internal/base/hint"
	"forebay/internal/base/preflight"
	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks/internal/replica"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Inspector applies the rules to the tables of one sink. It has no state.
type Inspector struct {
	layout *sqlmodel.Layout
	// isAudited is true if the continuous audit reads the tables.
	isAudited bool
}

// NewInspector returns the inspector of a sink.
func NewInspector(l *sqlmodel.Layout, isAudited bool) Inspector { return Inspector{l, isAudited} }

// PrepareCommand returns the command for a sink, as messages quote it.
func PrepareCommand(sink string) string { return "`forebay sinks prepare " + hint.Word(sink) + "`" }

// IsCopy reports whether the tables are meant to equal those of a source database.
func (in Inspector) IsCopy() bool {
	return in.layout.Target.Replica || (in.layout.HasChanges && in.upserts())
}

func (in Inspector) upserts() bool { return in.layout.Target.Mode == sqlmodel.Upsert }

func (in Inspector) deletes() bool {
	return in.layout.Target.DeleteOnNil || (in.layout.HasChanges && in.upserts())
}

// applies reports whether any rule could apply to the sink's tables.
func (in Inspector) applies() bool {
	_, hasCatalog := in.layout.Dialect.(replica.Dialect)
	mindsRowSecurity := in.layout.Traits.Server && (in.isAudited || in.deletes())
	return hasCatalog && (in.IsCopy() || mindsRowSecurity)
}

// inState returns the constraints that have a given state.
func inState(t *replica.Table, state replica.State) []replica.Constraint {
	return slices.DeleteFunc(slices.Clone(t.Constraints), func(c replica.Constraint) bool { return c.State != state })
}

func phrases(constraints []replica.Constraint) (all []string) {
	for _, c := range constraints {
		all = append(all, fmt.Sprintf("%s %q", c.Kind, c.Name))
	}
	return all
}

func quoted(names []string) string {
	all := make([]string, len(names))
	for i, name := range names {
		all[i] = fmt.Sprintf("%q", name)
	}
	return preflight.List(all)
}

func namesOf(indexes []replica.Index) (names []string) {
	for _, x := range indexes {
		names = append(names, x.Name)
	}
	return names
}

// keyOf returns the key's columns, or nil if only an event can show them. The table then has no
// primary key, and candidates lists the indexes that the event's key may match.
func (in Inspector) keyOf(t *replica.Table) (key []string, candidates []replica.Index) {
	if len(in.layout.Target.Key) > 0 {
		return in.layout.Target.Key, nil
	}
	for _, x := range t.Unique {
		if x.CanBeKey && x.Primary {
			return x.Columns, nil
		}
		if x.CanBeKey {
			candidates = append(candidates, x)
		}
	}
	if at := slices.IndexFunc(candidates, func(x replica.Index) bool { return planning.IsKeyIndex(x.Name) }); at >= 0 {
		return candidates[at].Columns, nil
	}
	if len(candidates) == 1 {
		return candidates[0].Columns, nil
	}
	return nil, candidates
}

// hasColumn matches a name from the settings as a field would match a column.
func hasColumn(columns []string, name string) bool {
	if slices.Contains(columns, name) {
		return true
	}
	return slices.ContainsFunc(columns, func(column string) bool { return typed.Fold(column) == typed.Fold(name) })
}

// covers reports whether an index includes the whole key, so that two keys cannot conflict in it.
func (in Inspector) covers(x replica.Index, key []string) bool {
	has := slices.Contains[[]string]
	if len(in.layout.Target.Key) > 0 {
		has = hasColumn
	}
	return key != nil && !slices.ContainsFunc(key, func(name string) bool { return !has(x.Columns, name) })
}

// secondaryIndexes returns the unique indexes in which rows with different keys can conflict.
// undecided lists the further ones of which all but the key's are such indexes.
func (in Inspector) secondaryIndexes(t *replica.Table) (secondary, undecided []replica.Index) {
	if !in.IsCopy() || !in.upserts() {
		return nil, nil
	}
	key, undecided := in.keyOf(t)
	for _, x := range t.Unique {
		mayBeKey := key == nil && x.CanBeKey
		if !x.Primary && !mayBeKey && !in.covers(x, key) {
			secondary = append(secondary, x)
		}
	}
	return secondary, undecided
}

// isHindered reports whether row-level security affects the sink's deletes or its audit.
func (in Inspector) isHindered(t *replica.Table) bool {
	return (t.FiltersDeletes && in.deletes()) || (t.HasRowSecurity && in.isAudited)
}

// findings returns the hazards that the definition alone shows.
func (in Inspector) findings(t *replica.Table, sink string) []planning.Finding {
	return slices.Concat(in.activeConstraints(t, sink), in.uniqueIndexes(t, sink), in.rowSecurity(t, sink))
}

func (in Inspector) activeConstraints(t *replica.Table, sink string) []planning.Finding {
	if !in.IsCopy() {
		return nil
	}
	var active []replica.Constraint
	var steps []string
	add := func(state replica.State, step string) {
		if found := inState(t, state); len(found) > 0 {
			active, steps = append(active, found...), append(steps, step)
		}
	}
	if !in.layout.Target.Replica {
		add(replica.Switchable, "set replica = true")
	}
	add(replica.Droppable, "drop the triggers with the SQL that "+PrepareCommand(sink)+" prints")
	add(replica.Forced, "change those with ENABLE ALWAYS or ENABLE REPLICA to a plain ENABLE")
	if len(active) == 0 {
		return nil
	}
	return []planning.Finding{{
		Code: notice.ConstraintsActive,
		Text: "has " + preflight.List(phrases(active)) + ", which can refuse, delete or change copied rows",
		Next: "To keep the copy equal to its source, " + preflight.List(steps),
	}}
}

func (in Inspector) uniqueIndexes(t *replica.Table, sink string) []planning.Finding {
	secondary, undecided := in.secondaryIndexes(t)
	if len(secondary)+len(undecided) == 0 {
		return nil
	}
	next := "Run " + PrepareCommand(sink) + " to print the SQL that makes them ordinary indexes"
	if len(undecided) > 0 {
		next = "Give the table a primary key, and then run " + PrepareCommand(sink) + " to print the SQL that makes the others ordinary indexes"
	}
	return []planning.Finding{{
		Code: notice.UniqueIndex, Next: next,
		Text: "has unique indexes that can refuse a valid change when a value moves from one row to another: " + quoted(namesOf(slices.Concat(secondary, undecided))),
	}}
}

func (in Inspector) rowSecurity(t *replica.Table, sink string) []planning.Finding {
	if !in.isHindered(t) {
		return nil
	}
	var effects []string
	if t.FiltersDeletes && in.deletes() {
		effects = append(effects, "a delete silently skips the rows that the policies hide")
	}
	if in.isAudited {
		effects = append(effects, "the audit cannot read the table")
	}
	return []planning.Finding{{
		Code: notice.RowSecurity,
		Text: "has row-level security that applies to the sink's user, so " + preflight.List(effects),
		Next: "Run " + PrepareCommand(sink) + " to print the SQL that exempts the user",
	}}
}

// looseKey returns the hazard of a key that ignores case. It is real only if the source does not.
func (in Inspector) looseKey(t *replica.Table) []planning.Finding {
	key, _ := in.keyOf(t)
	at := slices.IndexFunc(t.Unique, func(x replica.Index) bool {
		return x.CanBeKey && len(x.Loose) > 0 && len(x.Columns) == len(key) && in.covers(x, key)
	})
	if at < 0 || !in.IsCopy() || !in.upserts() {
		return nil
	}
	return []planning.Finding{{
		Code: notice.KeyCollation,
		Text: "ignores differences such as case in key column " + quoted(t.Unique[at].Loose) + `, so it merges the rows of keys such as "aB" and "Ab"`,
		Next: "Unless the source compares its keys in the same way, give the column a binary collation, and then copy the table again",
	}}
}

// cascades returns the hazard of cascading foreign keys. It is real only if the source does not log them.
func (in Inspector) cascades(t *replica.Table) []planning.Finding {
	cascading := slices.DeleteFunc(slices.Clone(t.Constraints), func(c replica.Constraint) bool { return !c.Cascades })
	if len(cascading) == 0 || !in.IsCopy() {
		return nil
	}
	return []planning.Finding{{
		Code: notice.UnloggedCascades,
		Text: "has the cascading " + preflight.List(phrases(cascading)) + ", but MariaDB and MySQL before 9.6 do not log the rows that a cascade changes, so the copy misses those changes",
		Next: "Make the application change the child rows itself, or repair the copy regularly with `forebay audit --source DSN`. " +
			`If the source runs MySQL 9.6 or later, set acknowledge = ["unloggedCascades"] in the sink`,
	}}
}

// overlappingPartitions returns the hazard of a partitioned table whose rows arrive in two topics. By
// default, Debezium takes a snapshot of both the table and its partitions, but streams only the latter.
func overlappingPartitions() planning.Finding {
	return planning.Finding{
		Code: notice.PartitionsOverlap,
		Text: "receives events both under its own name and under those of its partitions. Their topics are not ordered, " +
			"so a snapshot can overwrite newer rows and restore deleted ones",
		Next: "Set publish.via.partition.root=true in the connector, and add the partitions to its table.exclude.list. " +
			"Then repair the copy with `forebay audit --source DSN`, and set acknowledge = [\"partitionsOverlap\"] in the sink",
	}
}

// omitsCascades reports whether a Debezium connector reads a log that may lack cascades. Events do not
// carry the server's version.
func omitsCascades(connector string) bool { return connector == "mysql" || connector == "mariadb" }

// distinguishesKeys reports whether the source of a Debezium connector probably has keys that the copy
// would merge. That is unlikely if the source ignores case by default, or if the copy may have the
// source's own schema.
func (in Inspector) distinguishesKeys(connector string) bool {
	ignoresCase := connector == "mysql" || connector == "mariadb" || connector == "sqlserver"
	isSameEngine := sqlmodel.SameName(connector, in.layout.Traits.Where)
	return connector != "" && !ignoresCase && !isSameEngine
}
