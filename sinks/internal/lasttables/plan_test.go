package lasttables

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"

	"forebay/sinks"
	"forebay/sinks/internal/crosstest"
)

// plan is a story with the settings of its sink. A destination ignores the settings that its sink lacks.
type plan struct {
	crosstest.Story

	// addColumns is "true", "false" or "", which leaves the key unset.
	addColumns string
	// absent, version and softDelete apply to upserts.
	absent, version, softDelete string
	deleteOnNil                 bool
	precisionLoss               string
	// existing has the columns of a table that the user has created. It is nil if there is no such table.
	existing []userColumn
	// typed has the columns whose types the sink's setting types specifies.
	typed []userColumn
	// variant selects among the settings that only one kind of sink has.
	variant int
}

// userColumn is a column whose type the user has chosen.
type userColumn struct {
	name string
	// class is the type in a mapping, without its size.
	class string
	// choice selects one of the destination's types for the class.
	choice              int
	notNull, hasDefault bool
}

// typeTable has a destination's types for each class. The first is the widest, and suits a key.
type typeTable map[string][]string

func (types typeTable) of(c userColumn) string {
	choices := types[c.class]
	switch {
	case choices != nil:
		return choices[c.choice%len(choices)]
	case c.class == "json" || strings.HasSuffix(c.class, "[]"):
		return types["rest"][0]
	}
	return types["string"][0]
}

func (types typeTable) byName(columns []userColumn) map[string]string {
	named := map[string]string{}
	for _, c := range columns {
		named[c.name] = types.of(c)
	}
	return named
}

func drawPlans(kind sinkKind, from, to uint64) (plans []*plan) {
	for seed := from; seed < to; seed++ {
		for _, story := range crosstest.Stories(seed, kind.traits) {
			p := &plan{Story: story, addColumns: "true", absent: "reset", deleteOnNil: true}
			if story.Rough {
				hash := fnv.New64()
				_, _ = hash.Write([]byte(kind.name + story.Name))
				d := planner{Rand: rand.New(rand.NewPCG(seed, hash.Sum64())), plan: p, columns: kind.traits.Columns}
				d.draw()
			}
			plans = append(plans, p)
		}
	}
	return plans
}

// config returns the sink's table in the configuration file.
func (p *plan) config(own settings) string {
	shared := settings{
		"topics": quoteAll([]string{p.Name}), "refused": `"park"`, "mapping": mappingSettings(&p.Mapping).inline(),
		"backoff": `{ initial = "20ms", max = "1s" }`,
	}
	return fmt.Sprintf("[sinks.%s]\n%s%s", p.Name, shared.lines(), own.lines())
}

// tableSettings returns the settings that the SQL and Iceberg sinks share.
func (p *plan) tableSettings(table string) settings {
	s := settings{"table": quote(table)}
	if p.addColumns != "" {
		s["addColumns"] = p.addColumns
	}
	if p.Table.Upsert {
		s["mode"] = `"upsert"`
		s["deleteOnNil"] = fmt.Sprint(p.deleteOnNil)
		s.setList("key", p.Table.Key)
		s.setText("absent", p.absent)
		s.setText("version", p.version)
		s.setText("softDelete", p.softDelete)
	}
	return s
}

// planner draws the settings of a rough story.
type planner struct {
	*rand.Rand
	*plan
	columns crosstest.Columns
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// ordinaryName matches the names that every destination accepts from a user.
var ordinaryName = regexp.MustCompile(`^[a-z]{3,4}(_[a-z]+|[A-Z][a-z]+)$`)

// ordinaryFields omits the key, the version and the fields with awkward names.
func (d planner) ordinaryFields() []sinks.Column {
	return slices.DeleteFunc(slices.Clone(d.Fields), func(f sinks.Column) bool {
		return f.Name == crosstest.KeyField || !ordinaryName.MatchString(f.Name)
	})
}

func (d planner) draw() {
	d.variant = d.IntN(1 << 16)
	d.addColumns = pick(d.Rand, "true", "true", "true", "true", "false", "")
	d.precisionLoss = pick(d.Rand, "", "", "round", "refuse")
	if d.Table.Upsert {
		d.absent = pick(d.Rand, "keep", "keep", "reset", "")
		d.version = pick(d.Rand, "", crosstest.VersionField)
		d.softDelete = pick(d.Rand, "", "", crosstest.FlagField)
		d.deleteOnNil = d.softDelete != "" || d.IntN(4) > 0
	}
	d.drawMapping()
	if d.columns == crosstest.AddedColumns && d.IntN(5) < 2 {
		d.existing = d.drawTable()
		return
	}
	hasOpenColumns := d.columns == crosstest.AddedColumns || len(d.Mapping.Columns) == 0
	for _, f := range d.ordinaryFields() {
		mayBeTyped := d.Mapping.HasFields() && (hasOpenColumns || d.isListed(f.Name))
		if mayBeTyped && d.IntN(8) == 0 {
			d.typed = append(d.typed, d.drawColumn(f))
		}
	}
}

func (d planner) isListed(name string) bool {
	return slices.ContainsFunc(d.Mapping.Columns, func(c sinks.Column) bool { return c.Name == name })
}

func (d planner) drawMapping() {
	m := &d.Mapping
	m.Columns = nil
	m.Rest = pick(d.Rand, "", m.Rest)
	m.TimeZone = pick(d.Rand, "", "", "", "+05:30")
	switch {
	case m.Fields == sinks.FieldsJSON && d.IntN(8) == 0:
		d.useOnlyExpressions()
	case m.Fields == sinks.FieldsRegistry && !d.Table.Upsert && d.IntN(6) == 0:
		m.Fields = ""
		m.Schema = &sinks.SchemaColumns{Subject: d.Name + "-value", Version: 1 + d.IntN(2)}
	case d.columns == crosstest.StatedColumns:
		m.Columns = []sinks.Column{{Name: sinks.OffsetColumn}, {Name: crosstest.KeyField}}
		d.listColumns(6)
	case d.IntN(2) == 0:
		d.listColumns(2)
	}
	listsFileColumns := d.columns != crosstest.AddedColumns && len(m.Columns) > 0
	if listsFileColumns && m.Unwrap == "debezium" { // a file must distinguish the deletes
		m.Columns = append(m.Columns, sinks.Column{Name: sinks.OpColumn})
	}
}

// listColumns lists a number of eighths of the fields, with and without types and expressions.
func (d planner) listColumns(eighths int) {
	m := &d.Mapping
	for _, f := range d.ordinaryFields() {
		if d.IntN(8) >= eighths {
			continue
		}
		c := sinks.Column{Name: f.Name, Type: pick(d.Rand, "", d.statedType(f))}
		if d.IntN(3) == 0 {
			c.Name = pick(d.Rand, f.Name, "computed_"+f.Name)
			c.Value = d.expressionFor(f.Name)
		}
		m.Columns = append(m.Columns, c)
	}
	if d.IntN(4) == 0 {
		m.Columns = append(m.Columns, sinks.Column{Name: "kafka_time", Value: "timestamp", Type: "timestamp"})
	}
}

// useOnlyExpressions replaces fields with an expression for each column.
func (d planner) useOnlyExpressions() {
	m := &d.Mapping
	m.Columns = []sinks.Column{
		{Name: crosstest.KeyField, Value: "json(key)." + crosstest.KeyField, Type: d.Fields[0].Type},
		{Name: crosstest.VersionField, Value: d.expressionFor(crosstest.VersionField), Type: "int"},
	}
	for _, f := range d.ordinaryFields() {
		m.Columns = append(m.Columns, sinks.Column{Name: f.Name, Value: d.expressionFor(f.Name), Type: pick(d.Rand, "", d.statedType(f))})
	}
	m.Fields = ""
	m.Rest = ""
	d.absent = ""
}

func (d planner) expressionFor(field string) string {
	if d.Mapping.Fields == sinks.FieldsJSON {
		return "json(value)." + field
	}
	return "row." + field
}

// statedType replaces the decimals that some destinations cannot store.
func (d planner) statedType(f sinks.Column) string {
	if strings.HasPrefix(f.Type, sinks.KindDecimal) {
		return pick(d.Rand, "decimal(12,2)", "decimal(38,9)", "decimal")
	}
	return f.Type
}

var typeSize = regexp.MustCompile(`\(.*\)|32|_millis`)

func (d planner) drawColumn(f sinks.Column) userColumn {
	return userColumn{name: f.Name, class: typeSize.ReplaceAllString(f.Type, ""), choice: d.IntN(12)}
}

// drawTable returns a table that has the key, and some of the other fields in narrow columns. It
// has the columns that the settings require, unless the sink may add them.
func (d planner) drawTable() []userColumn {
	key := d.drawColumn(d.Fields[0])
	if key.class == "string" {
		key.class = "key"
	}
	key.notNull = d.Table.Upsert
	table := []userColumn{key, {name: crosstest.VersionField, class: "int", choice: d.IntN(12)}}
	isNeeded := func() bool { return d.addColumns != "true" || d.IntN(2) == 0 }
	for _, f := range d.ordinaryFields() {
		if d.IntN(5) == 0 && !d.isListed(f.Name) {
			continue
		}
		c := d.drawColumn(f)
		if d.IntN(6) == 0 && d.Mapping.HasFields() {
			c.name = strings.ToUpper(strings.ReplaceAll(c.name, "_", ""))
		}
		c.hasDefault = (c.class == "int" || c.class == "decimal") && d.IntN(4) == 0
		c.notNull = d.IntN(10) == 0 || (c.hasDefault && d.IntN(2) == 0)
		table = append(table, c)
	}
	for _, c := range d.Mapping.Columns {
		if c.Name == "kafka_time" && isNeeded() {
			table = append(table, userColumn{name: c.Name, class: "timestamp"})
		}
		if strings.HasPrefix(c.Name, "computed_") && isNeeded() {
			table = append(table, userColumn{name: c.Name, class: "string"})
		}
	}
	if d.Mapping.Rest != "" && isNeeded() {
		table = append(table, userColumn{name: d.Mapping.Rest, class: "rest"})
	}
	if d.softDelete != "" && isNeeded() {
		table = append(table, userColumn{name: d.softDelete, class: "bool"})
	}
	if d.IntN(2) == 0 && d.Mapping.HasFields() {
		table = append(table, userColumn{name: sinks.OffsetColumn, class: "int"}, userColumn{name: sinks.OpColumn, class: "string"})
	}
	return table
}
