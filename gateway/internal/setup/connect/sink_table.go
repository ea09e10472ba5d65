package connect

import (
	"slices"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
)

// maxPostgresName is the length to which PostgreSQL truncates a name.
const maxPostgresName = 63

// tableSink returns the SQL sink for a JDBC connector.
func (p *pipeline) tableSink(t jdbcTable) []sink {
	s, key := p.settings, p.primaryKey(t)
	out := sink{kind: t.kind, keys: slices.Clone(t.keys)}
	out.keys.text("table", p.qualified(t))
	appliesDeletes := t.deletes && !p.skipsDeletes && p.rewritesDeletes == nil && !slices.Contains(p.conditions, "value != nil")
	switch {
	case appliesDeletes && (!t.upserts || t.keyMode != "record_key" || p.keys.copies != nil):
		s.refuse("delete.enabled", "Forebay deletes rows only with insert.mode=upsert, and by the record's own key")
	case appliesDeletes && len(p.extracted) > 0 && p.value.hasSchema():
		s.refuse("delete.enabled", "Forebay cannot delete a row because a nested field is null")
	case t.upserts && t.keyMode == "none":
		s.refuse("insert.mode", "an upsert requires a primary key")
	case t.upserts && p.rewritesDeletes != nil:
		p.rewritesDeletes.refuse("type", "an upsert cannot rewrite a delete as a row: import the connector without that mode, and use Forebay's softDelete")
	}
	if t.upserts {
		out.keys.text("mode", "upsert")
		out.keys.list("key", key)
		if p.value.hasFields() {
			out.keys.add(tomldoc.Text("absent", "keep").Because("update only the columns that the record has"))
		}
	} else {
		out.general.add(withoutAudit())
		p.noteOperationColumn()
	}
	if appliesDeletes && !p.isUnwrapped {
		out.keys.add(tomldoc.Bool("deleteOnNil", true))
	}
	out.keys.add(tomldoc.Bool("create", t.creates))
	if t.evolves {
		out.keys.add(tomldoc.Bool("addColumns", true))
	} else {
		s.notef("A field without a column is left out and causes a warning in `forebay status`, whereas the connector failed.")
	}
	if t.creates || t.evolves {
		s.notef("Existing tables keep their columns and types. Tables and columns that Forebay creates have its own types, such as timestamptz for a timestamp and " +
			"bigint or integer for any integer, keep the case of the fields' names, and allow NULL. A new table also has the columns _topic, _partition and _offset, " +
			"and has a primary key only if the sink upserts.")
	}
	t.to.parsesJSON, t.to.dropsOffsets = true, t.kind == "postgres"
	out.mapping = p.mapping(t.to)
	return []sink{out}
}

func (p *pipeline) noteOperationColumn() {
	if p.rewritesDeletes != nil {
		p.notef("Forebay appends a delete event only to a table that has the text column _op, so add that column before the first start.")
	}
}

// qualified returns the table's name without a database.
func (p *pipeline) qualified(t jdbcTable) string {
	before, _, hasPlaceholder := strings.Cut(t.name, "{")
	parts := strings.Split(before, ".")
	if strings.Contains(t.name, "}.") && t.kind != "postgres" {
		p.refuse(t.nameKey, "a sink cannot choose the database for each record")
	}
	name := t.name
	if namesDatabase := len(parts) > 2 || (len(parts) == 2 && t.kind != "postgres"); namesDatabase {
		if parts[0] != t.database.name || len(parts) > 3 {
			p.refuse(t.nameKey, "the table %s is not in the database of connection.url", t.name)
		}
		name = strings.TrimPrefix(name, parts[0]+".")
	}
	if start := strings.LastIndex(name, ".") + 1; t.kind == "postgres" && !hasPlaceholder {
		name = name[:min(len(name), start+maxPostgresName)]
	}
	return name
}

// primaryKey adds the key's columns to the row, and returns their names. Without names, the table's own key applies.
func (p *pipeline) primaryKey(t jdbcTable) []string {
	s := p.settings
	names := s.list(t.keyFieldsKey)
	switch t.keyMode {
	case "kafka":
		if len(names) == 0 || !t.namesKafkaKey {
			names = []string{"__connect_topic", "__connect_partition", "__connect_offset"}
		}
		if len(names) != 3 {
			s.refuse(t.keyFieldsKey, "must name the columns for the topic, the partition and the offset")
			return nil
		}
		p.row.insert(names[0], value{expression: p.topic.expression, kind: textKind})
		p.row.insert(names[1], value{expression: "partition", kind: integerKind, isNarrow: true})
		p.row.insert(names[2], value{expression: "offset", kind: integerKind})
	case "record_key":
		return p.recordKey(t, names)
	case "record_value":
		if len(names) == 0 && t.upserts {
			s.refuse(t.keyFieldsKey, "the import does not support a key that consists of all fields")
		}
	}
	return names
}

// recordKey takes the primary key from the record's key, even if the value has fields of the same names.
func (p *pipeline) recordKey(t jdbcTable, listed []string) []string {
	s := p.settings
	p.usesKey()
	isStruct, names := p.hasStructKey(true), listed
	if len(listed) == 0 {
		names = p.keyFieldNames()
	}
	switch {
	case !isStruct && len(listed) != 1:
		s.refuse(t.keyFieldsKey, "must name exactly one column, because the key is a single value")
	case p.canOverrideRow(t, names):
		p.keys.overridesRow = true
	case len(names) == 0:
		s.refuse(t.keyFieldsKey, "the key's fields are not known, because no record was sampled: list them in this setting")
	case !isStruct:
		p.keyColumn(names[0], p.keyValue())
	case len(names) == 1 && p.keys.copies == nil && p.sample.key == nil:
		whole := p.keyValue().expression
		p.keyColumn(names[0], value{expression: "(type(" + whole + `) == "map" ? ` + access(whole, p.keys.originalPath(names)) + " : " + whole + ")"})
	default:
		for _, name := range names {
			p.keyColumn(name, p.keyValue(name))
		}
	}
	if p.keys.overridesRow {
		return listed
	}
	return names
}

// canOverrideRow reports whether recordKey = "override" stores exactly these fields of the key. The
// mapping's transforms also apply to them, whereas the connector's changed only the value.
func (p *pipeline) canOverrideRow(t jdbcTable, names []string) bool {
	isChanged := func(name string) bool { return !p.row.isOriginal(name) }
	isWholeKey := len(names) >= len(p.keyFieldNames())
	switch {
	case !p.mergesKey() || !isWholeKey || slices.ContainsFunc(names, isChanged):
		return false
	case t.upserts: // it refuses a key that turns out to be longer, hidden or renamed
		return true
	case len(names) == 0:
		return !p.isTouched
	}
	return p.sample.key.is(structKind)
}

// refuseSharedTables finds sinks with one table on a database server, which only the start of a node would reject.
// Sinks may share a pattern with {topic}.
func refuseSharedTables(all []*translation) {
	owners := map[string]string{}
	for _, t := range all {
		for _, s := range t.sinks {
			dsn, table := s.keys.valueOf("dsn"), s.keys.valueOf("table")
			switch owner, isTaken := owners[dsn+table]; {
			case dsn == "" || strings.Contains(table, "{topic}"):
			case isTaken:
				t.refuse("connector.class", "a table can belong to only one sink, but %s already belongs to sink %s", table, owner)
			default:
				owners[dsn+table] = s.name
			}
		}
	}
}
