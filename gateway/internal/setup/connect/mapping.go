package connect

import (
	"cmp"
	"slices"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
	"forebay/internal/typed"
	"forebay/sinks"
)

// target says how a connector stores values.
type target struct {
	// knowsDebezium is true if it decodes Debezium's logical types.
	knowsDebezium bool
	// storesPlainTimes is true if it stores Connect's times as numbers, and storesFloats if it does so with decimals.
	storesPlainTimes, storesFloats bool
	// timestampType is the mapping's type for a timestamp.
	timestampType string
	// hasNoColumns is true for a sink that writes the value as one line. It only accepts the columns in meta.
	hasNoColumns bool
	// meta has the columns that only fill placeholders and keys.
	meta []sinks.Column
	// declared lists fields that need an entry among the columns.
	declared []string
	timeZone string
	// nilWhen is the condition for a record that the sink receives as a tombstone, or "".
	nilWhen string
}

// mapping returns the keys that turn a record into the pipeline's row.
func (p *pipeline) mapping(to target) (keys entries) {
	p.noteFieldDifferences(to)
	columns := slices.Concat(to.meta, p.columns(to))
	m := sinks.Mapping{When: p.when(), Columns: columns}
	p.decode(&m, to)
	if to.nilWhen != "" {
		m.Value = to.nilWhen + " ? nil : " + cmp.Or(m.Value, "value")
	}
	keys.text("fields", m.Fields)
	keys.text("unwrap", m.Unwrap)
	if p.value.format == avro && m.Fields == sinks.FieldsRegistry { // the converter also keeps the branch
		keys.text("unions", "tagged")
	}
	if p.value.usesRegistry() {
		keys.text("registry", p.value.registryName())
	} else if slices.ContainsFunc(columns, func(c sinks.Column) bool { return strings.Contains(c.Value, "decode(key)") }) {
		keys.text("registry", p.key.registryName())
	}
	keys.text("when", m.When)
	keys.text("value", m.Value)
	keys.text("each", m.Each)
	keys.add(p.transformKeys(to)...)
	if m.Fields+m.Unwrap == "" && len(columns) > 0 {
		keys.text("nils", "pass")
	}
	keys.text("timeZone", to.timeZone)
	if len(columns) > 0 {
		keys.add(columnList(columns))
	}
	return keys
}

// decode chooses how the mapping finds the row.
func (p *pipeline) decode(m *sinks.Mapping, to target) {
	switch root := access(p.value.decoded(), p.rootPath()); {
	case !p.value.hasFields():
		return
	case p.writesDocuments():
		if !to.hasNoColumns {
			m.Fields = sinks.FieldsJSON
		}
		if root != "json(value)" || to.hasNoColumns {
			m.Value = "value == nil || " + root + " == nil ? nil : toJSON(" + root + ")"
		}
		if m.Value != "" && p.skipsDeletes {
			m.Value = "toJSON(" + root + ")"
		}
		return
	case p.isUnwrapped:
		m.Unwrap = "debezium"
	case p.value.format == schemaJSON:
		m.Unwrap = "connect"
	default:
		m.Fields = sinks.FieldsRegistry
	}
	if m.Unwrap == "connect" && p.sample.isEnvelope {
		p.refuse("value.converter", "the records are Debezium's change events, which Forebay stores only unwrapped: add ExtractNewRecordState, or configure this sink yourself")
	}
	if len(p.extracted) > 0 {
		m.Each = "[" + access("row", p.extracted) + "]"
	}
}

// stored returns a field's value in the form in which the connector stores it.
func (f *field) stored(to target) (_ value, needsColumn bool) {
	isMoved := len(f.path) > 1 && f.name != f.naturalName
	switch {
	case to.storesPlainTimes && f.value.kind.isTime():
		return f.value.plain(), true
	case to.storesFloats && f.value.kind == decimalKind:
		return f.value.call("float(X)", floatKind), true
	case f.isComputed:
		return f.value, f.mask == nil || isMoved
	}
	return f.value, isMoved || (f.shape != nil && f.shape.isDecoded && !to.knowsDebezium)
}

func (p *pipeline) columns(to target) (columns []sinks.Column) {
	for _, f := range p.row.fields {
		v, needsColumn := f.stored(to)
		switch isRaw := p.writesDocuments() && !f.isComputed && f.name == f.naturalName; {
		case to.hasNoColumns && isRaw:
		case needsColumn && to.hasNoColumns:
			p.refuse("transforms", "the field %q needs a computed column, but lines of JSON have no columns", f.name)
		case needsColumn && !f.isComputed && f.shape != nil && f.shape.isDecoded && to.knowsDebezium:
			columns = append(columns, sinks.Column{Name: f.name, Value: access("row", slices.Concat(p.extracted, f.path))})
		case needsColumn:
			columns = append(columns, v.column(f.name, to))
		case slices.Contains(to.declared, f.name):
			columns = append(columns, sinks.Column{Name: f.name})
		}
	}
	return columns
}

var columnTypes = map[kind]string{textKind: "string", integerKind: "int", floatKind: "float", boolKind: "bool", dateKind: "date", clockKind: "time"}

func (v value) column(name string, to target) sinks.Column {
	c := sinks.Column{Name: name, Value: v.String(), Type: columnTypes[v.kind]}
	switch {
	case v.kind == timestampKind:
		c.Type = to.timestampType
	case v.kind == integerKind && v.isNarrow:
		c.Type = "int32"
	}
	if v.isMillis {
		c.Unit = "ms"
	}
	return c
}

func columnList(columns []sinks.Column) tomldoc.Entry {
	lines := "[\n"
	for _, c := range columns {
		var keys entries
		keys.text("name", c.Name)
		keys.text("value", c.Value)
		keys.text("type", c.Type)
		keys.text("unit", string(c.Unit))
		lines += "  " + tomldoc.Inline("", keys...).Value + ",\n"
	}
	return tomldoc.Literal("columns", lines+"]")
}

// pathOf returns a field's path as the mapping's transforms expect it.
func (p *pipeline) pathOf(f *field) string {
	if p.writesDocuments() {
		return strings.Join(f.path, ".")
	}
	return strings.Join(slices.Concat(p.extracted, f.path), ".")
}

// transformKeys returns include, exclude, mask, rename and flatten. A column replaces the field of its name.
func (p *pipeline) transformKeys(to target) (keys entries) {
	r := p.row
	var included, excluded []string
	var masks, renames entries
	for _, f := range r.included {
		included = append(included, p.pathOf(f))
	}
	for _, f := range r.removed {
		excluded = append(excluded, p.pathOf(f))
	}
	for _, f := range slices.Concat(r.renamedGroups, r.fields) {
		_, needsColumn := f.stored(to)
		switch {
		case f.path == nil:
		case len(f.path) > 1 && f.name != f.naturalName:
			excluded = append(excluded, p.pathOf(f))
		case len(f.path) == 1 && f.name != f.path[0]:
			renames.text(tomldoc.Key(p.pathOf(f)), f.name)
		}
		if f.mask != nil && !needsColumn {
			masks.add(tomldoc.Text(tomldoc.Key(p.pathOf(f)), *f.mask))
		}
	}
	if r.included != nil && len(included) == 0 {
		p.refuse("transforms", "none of the record's own fields is left")
	}
	keys.list("include", included)
	keys.list("exclude", excluded)
	keys.table("mask", masks)
	keys.table("rename", renames)
	keys.text("flatten", r.delimiter)
	return keys
}

// noteFieldDifferences reports the sampled fields that Forebay would not store as the connector does.
func (p *pipeline) noteFieldDifferences(to target) {
	for _, f := range p.row.fields {
		if f.shape != nil && f.shape.lacksPlainForm && !to.knowsDebezium && f.mask == nil && !p.writesDocuments() {
			p.refuse("value.converter", "Forebay decodes the logical type of the field %q, which the connector stores undecoded: exclude the field, or configure this sink yourself", f.name)
		}
		isRewritten := func(s *shape) bool { return s != f.shape && (s.isDecoded || (to.storesPlainTimes && s.kind.isTime())) }
		if f.shape.contains(isRewritten) && !p.writesDocuments() {
			p.notef("The times inside the field %q are written as text, whereas the connector wrote numbers.", f.name)
		}
		p.refuseNamesakes(f, to)
	}
	if p.row.sample.contains(func(s *shape) bool { return s.hasDefault }) || p.value.format == avro {
		p.notef("If an optional field has a default in its schema, Forebay stores null as NULL. Connect stores the default instead, unless replace.null.with.default is false.")
	}
	if p.value.format == avro && !p.isUnwrapped {
		p.notef("Forebay names the branch of an Avro union of several types in the member _avro_type. Confluent's converter writes a struct with one member for each branch.")
	}
	if p.value.format == protobuf {
		p.notef("Forebay writes the members of a Protobuf oneof as separate fields, and wrapper types as their values. Confluent's converter nests both by default.")
	}
}

// refuseNamesakes finds a field that the mapping would hide or replace with another one, because it ignores case and underscores.
func (p *pipeline) refuseNamesakes(f *field, to target) {
	if f.path == nil {
		return
	}
	for _, other := range slices.Concat(p.row.removed, p.row.fields) {
		_, needsColumn := other.stored(to)
		isKept := slices.Contains(p.row.fields, other)
		isHidden := other.path != nil && (!isKept || other.mask != nil) && typed.Fold(p.pathOf(other)) == typed.Fold(p.pathOf(f))
		isReplaced := isKept && needsColumn && other.path == nil && typed.Fold(other.name) == typed.Fold(f.name)
		if other != f && ((isHidden && f.mask == nil) || isReplaced) {
			p.refuse("transforms", "a mapping cannot treat %q and %q differently, because the names differ only in case and underscores", other.name, f.name)
		}
	}
}
