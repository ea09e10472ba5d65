package connect

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
)

const defaultCommitMillis = 300_000

// iceberg returns a sink for each listed table, or one for the tables that a field names.
func (p *pipeline) iceberg() (all []sink) {
	s, tables := p.under("iceberg.tables."), p.list("iceberg.tables")
	p.skipsDeletes = true
	p.noteIcebergDifferences(s)
	route := p.routeValue(s)
	if s.flag("dynamic-enabled", false) {
		for _, key := range p.under("iceberg.table.").keys() {
			if keySet("*.id-columns").has(key) && p.upserts() {
				p.refuse("iceberg.table."+key, "all tables that a field names share one sink, which has one key. If it equals the table's identifier fields, it is not needed%s", p.howToIgnore("iceberg.table."+key))
			}
		}
		s.required("route-field")
		p.require(route + " != nil")
		parts := "split(lower(" + route + `), ".", 2)`
		s.notef("A record is refused if the table that it names is in a nested namespace, or is missing and may not be created. The connector skipped records for missing tables.")
		s.notef("The sink records its progress in a table in the namespace forebay. If it may not create that namespace, or if the namespace needs a location, as in Glue, " +
			"set the sink's ledger to a new table in an existing namespace before the first start.")
		// A slash refuses the record, whereas a dot would become an underscore.
		return []sink{p.icebergSink("{"+parts+"[0]}.{replace("+parts+`[1], ".", "/")}`, s)}
	}
	if len(tables) == 0 {
		p.refuse("iceberg.tables", "is required")
	}
	common := slices.Clone(p.conditions)
	for _, table := range tables {
		own := p.under("iceberg.table." + table + ".")
		if p.conditions = slices.Clone(common); route != "" {
			p.require(route + " != nil && " + route + " matches " + quote(whole(own.compile("route-regex", own.required("route-regex"))).String()))
		}
		out := p.icebergSink(table, own)
		if len(tables) > 1 {
			out.suffix = table
		}
		all = append(all, out)
	}
	return all
}

// controlGroup returns the group from which Tabular's connector resumes. It only copies those offsets to its consumers' group.
func controlGroup(s settings) string {
	group := cmp.Or(s.text("iceberg.control.group-id"), "cg-control-"+s.of.Name)
	s.notef("Tabular's connector stores its offsets in a group without members, so Forebay cannot detect that it is still running. Check that it has stopped before you start Forebay.")
	return group
}

// routeValue returns the expression for the field that selects a table, or "".
func (p *pipeline) routeValue(s settings) string {
	if s.text("route-field") == "" {
		return ""
	}
	if p.writesDocuments() || p.rewritesDeletes != nil {
		p.require("value != nil")
	} else if !p.isUnwrapped {
		p.require(`op != "d"`)
	}
	return "string(" + p.nestedField(s, "route-field").String() + ")"
}

// nestedField returns the field that a setting names, with dots between the parts of its path.
func (p *pipeline) nestedField(s settings, key string) value {
	name, rest, isNested := strings.Cut(s.text(key), ".")
	switch f := p.row.find(s, key, name); {
	case f != nil && !isNested:
		return f.value
	case f != nil && f.members[rest] != "":
		return value{expression: f.members[rest]}
	case f != nil && !f.isComputed:
		return p.originalValue(slices.Concat(f.path, strings.Split(rest, ".")), nil)
	}
	s.refuse(key, "the records have no such field after the transforms")
	return value{expression: "nil"}
}

// partitionField matches an item of a list whose items may have commas in parentheses.
var partitionField = regexp.MustCompile(`[^,(\s]+(\s*\([^)]*\))?`)

// widthLast matches bucket(COLUMN, N) and truncate(COLUMN, N).
var widthLast = regexp.MustCompile(`^(bucket|truncate)\s*\(\s*([^,]+?)\s*,\s*(\d+)\s*\)$`)

// icebergSink takes the settings of the one table, if it is listed.
func (p *pipeline) icebergSink(table string, own settings) sink {
	s := p.under("iceberg.tables.")
	out := sink{kind: "iceberg", keys: p.catalog(p.under("iceberg.catalog."))}
	out.general.add(gatherFor(p.number("iceberg.control.commit.interval-ms", defaultCommitMillis)))
	out.keys.text("table", table)
	creates := s.flag("auto-create-enabled", false)
	out.keys.add(tomldoc.Bool("create", creates), tomldoc.Bool("addColumns", s.flag("evolve-schema-enabled", false)))
	if creates {
		var fields []string
		for _, item := range partitionField.FindAllString(cmp.Or(own.text("partition-by"), s.text("default-partition-by")), -1) {
			fields = append(fields, widthLast.ReplaceAllString(item, "$1($3, $2)"))
		}
		out.keys.list("partitionBy", fields)
		var properties entries
		for _, name := range s.under("auto-create-props.").keys() {
			properties.text(tomldoc.Key(name), s.text("auto-create-props."+name))
		}
		out.keys.table("properties", properties)
	}
	for _, prefix := range []string{"iceberg.tables.", "iceberg.table."} { // Apache's and Tabular's
		if codec := prefix + "write-props.write.parquet.compression-codec"; p.has(codec) {
			out.keys.text("compression", strings.Replace(p.choice(codec, "zstd", "snappy", "gzip", "uncompressed"), "uncompressed", "none", 1))
		}
	}
	if to := (target{timestampType: "timestamp"}); p.upserts() {
		p.upsertInto(&out, own, to)
	} else {
		out.general.add(withoutAudit())
		out.mapping = p.mapping(to)
	}
	return out
}

func (p *pipeline) noteIcebergDifferences(s settings) {
	if !p.value.hasFields() {
		p.refuse("value.converter", "the connector requires a converter that gives fields")
	}
	if !p.upserts() {
		p.noteOperationColumn()
	}
	for _, key := range []string{upsertModeKey, cdcFieldKey} {
		if slices.Contains(p.given, key) && !p.family.keys.has(key) {
			s.notef("Apache's connector ignores %s and appends every record, and so will Forebay. If you run a build that does upsert, set the sink's mode and key yourself.", key)
		}
	}
	s.notef("A value that does not fit its Iceberg column is refused or kept in a further column, whereas the connector forced it into the column's type.")
	if s.flag("auto-create-enabled", false) || s.flag("evolve-schema-enabled", false) {
		s.notef("Existing Iceberg columns keep their types. For new ones, Forebay chooses its own: without a schema, decimal(38,18) for fractions and timestamptz for times in text; " +
			"and for a nested field of JSON, text with JSON. A new table also has the columns _topic, _kafka_partition and _offset.")
	}
	if p.isUnwrapped && !p.upserts() && s.flag("evolve-schema-enabled", false) {
		s.notef("Forebay adds the columns _op and _offset to an Iceberg table of change events.")
	}
}
